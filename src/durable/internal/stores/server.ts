/** Serves a store to the nodes that have no replica. The server keeps nothing about them. `remote` has the protocol. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../core/NodeId.js"
import * as Causes from "../../../edition/Causes.js"
import { encodeSync } from "../../../network/Codec.js"
import type { Endpoint, NetworkJoinError } from "../../../network/Network.js"
import { overheadBytes } from "../../../protocols/durable-actors/Rows.js"
import { contentLimitOf } from "../../../services/internal/replica/limits.js"
import {
  type Answer,
  type Call,
  channel,
  codec,
  type Message,
  rangeFromWire,
  usageCodec,
  usageRow
} from "./messages.js"
import { fitting } from "./portions.js"
import type { ActorStoreError, ActorStoreService, Page } from "./types.js"

/** Serves a store on its own network and under its own node name, until the Scope closes. */
export const serve = (store: ActorStoreService): Effect.Effect<void, NetworkJoinError, Scope.Scope> =>
  Effect.gen(function*() {
    const lifetime = yield* Random.nextIntBetween(0, 2 ** 48)
    const fork = yield* FiberSet.makeRuntime()
    const joined = yield* Effect.makeLatch()
    const reply = (to: NodeId, id: number, answer: Answer) => endpoint.send(to, { _tag: "Reply", id, lifetime, answer })
    const endpoint: Endpoint<Message> = yield* store.network.join<Message>({
      node: store.node,
      channel,
      codec,
      receive: (from, message) => {
        if (message._tag !== "Request") return
        fork(Effect.matchCause(Effect.flatMap(joined.await, () => answerOf(store, lifetime, message.call)), {
          onSuccess: (answer) => reply(from, message.id, answer),
          onFailure: (cause) => reply(from, message.id, { _tag: "Failure", detail: detailOf(cause) })
        }))
      },
      onDrop: (to, message, reason) => {
        if (reason !== "oversized" || message._tag !== "Reply" || message.answer._tag === "Failure") return
        reply(to, message.id, { _tag: "Failure", detail: "the answer exceeds maxFrameBytes of the network; raise it" })
      }
    })
    yield* joined.open
  })

const detailOf = (cause: Cause.Cause<ActorStoreError>): string =>
  Causes.onlyError(cause)?.detail ??
    (Cause.isInterruptedOnly(cause) ? "the node has stopped" : String(Cause.squash(cause)))

const answerOf = (store: ActorStoreService, lifetime: number, call: Call): Effect.Effect<Answer, ActorStoreError> => {
  const { maxCommitBytes, network, partitions } = store
  switch (call._tag) {
    case "Describe": // only a node that reaches its store knows the number of partitions
      return Effect.as(store.commit([]), { _tag: "Describe", partitions, maxCommitBytes })
    case "Coordinate":
      return Effect.map(store.coordinate(call.writes, call.claims), (view) => ({ _tag: "Coordinate", ...view }))
    case "Commit":
      return Effect.map(store.commit(call.batches), (verdicts) => ({ _tag: "Commit", verdicts }))
    case "Get":
    case "Scan": {
      if (call._tag === "Get" && call.keys[0]?.partition === usageRow.partition) return usageOf(store)
      const room = Math.min(call.maxBytes, contentLimitOf(network).bytes)
      return Effect.flatMap(
        call.upToDate === lifetime ? Effect.void : Effect.asVoid(store.coordinate([], [])),
        (): Effect.Effect<Answer, ActorStoreError> =>
          call._tag === "Get"
            ? Effect.map(store.get(call.keys), (values) => ({
              _tag: "Get",
              values: fitting(values, room, (value) => value?.length ?? 0)
            }))
            : Effect.map(store.scan(call.ranges.map(rangeFromWire)), (pages) => ({
              _tag: "Scan",
              pages: fittingPages(pages, room)
            }))
      )
    }
  }
}

const usageOf = ({ usage = Effect.succeed(undefined) }: ActorStoreService): Effect.Effect<Answer, ActorStoreError> =>
  Effect.map(usage, (found) => ({ _tag: "Get", values: [found && encodeSync(usageCodec, found)] }))

const rowBytes = ([key, value]: Page["rows"][number]): number => key.length + value.length

const fittingPages = (pages: ReadonlyArray<Page>, room: number): ReadonlyArray<Page> =>
  fitting(pages, room, ({ rows }) => rows.reduce((sum, row) => sum + overheadBytes + rowBytes(row), 0)).map((page) => {
    const rows = fitting(page.rows, room - overheadBytes, rowBytes) // only a page that is alone can be too large
    return { rows, hasMore: page.hasMore || rows.length < page.rows.length }
  })
