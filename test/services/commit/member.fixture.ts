/**
 * A node in its own process, which kills itself at a given moment: before it writes its next record, after it has
 * written it, or when it receives a message of a given kind. Node a begins a transaction, and sends the commit only to
 * b.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import process from "node:process"
import type { NetworkService } from "synod/network/Network"
import * as Network from "synod/network/Network"
import type { StorageService } from "synod/storage/Storage"
import * as Storage from "synod/storage/Storage"
import type { Cluster, Ground, Name } from "./members.js"
import { member, work } from "./members.js"

const [cluster, node, moment] = process.argv.slice(2) as [string, Name, string]

let isReady = false
const die = (when: string): void => {
  if (isReady && when === moment) process.kill(process.pid, "SIGKILL")
}

/** A decision is identified by its outcome. */
const kindOf = (message: unknown): string => {
  const { _tag, decision } = message as { readonly _tag: string; readonly decision?: string } // every message has a tag
  return _tag === "Decision" && decision !== undefined ? decision : _tag
}

const network = (inner: NetworkService): NetworkService => ({
  ...inner,
  join: (options) =>
    Effect.map(
      inner.join({
        ...options,
        receive: (from, message) => {
          die(kindOf(message))
          options.receive(from, message)
        }
      }),
      (endpoint) => ({
        ...endpoint,
        send: (to, message) => {
          if (node !== "a" || to !== "c" || kindOf(message) !== "commit") endpoint.send(to, message)
        }
      })
    )
})

const storage = (inner: StorageService): StorageService => ({
  open: (options) =>
    Effect.map(inner.open(options), (journal) =>
      options.journal?.startsWith("store") === true ? journal : {
        ...journal,
        unsafeAppend: (frame, onDurable) => {
          if (frame.length > 3) return journal.unsafeAppend(frame, onDurable) // the identity of the disk
          die("writing")
          const isNext = isReady // but not a record of the start
          return journal.unsafeAppend(frame, (error) => {
            if (isNext) die("written")
            onDurable(error)
          })
        }
      })
})

let connected: Effect.Effect<unknown> = Effect.void

const wrap = (ground: Ground): Ground => {
  const inner = Context.get(ground, Network.Network)
  // nodes connect to each other, and a vote is lost if its receiver is not connected yet
  connected = Effect.repeat(inner.stats, {
    until: ({ connections }) => connections === 4,
    schedule: Schedule.spaced(10)
  })
  return Context.make(Network.Network, network(inner)).pipe(
    Context.add(Storage.Storage, storage(Context.get(ground, Storage.Storage)))
  )
}

const program = Effect.gen(function*() {
  const { commit } = yield* member(JSON.parse(cluster) as Cluster, node, wrap)
  if (node === "a") yield* connected
  isReady = true
  if (node === "a") yield* commit.run(work, { prepareTimeout: "10 seconds" })
  yield* Effect.never
})

await Effect.runPromise(Effect.scoped(program))
