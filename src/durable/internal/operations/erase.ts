/** A purge at the owner of its actor. The actor stays paused until the last commit, so no message meets a part of it. */
import * as Effect from "effect/Effect"
import * as Callers from "../../../edition/Callers.js"
import type { Table } from "../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../time/Durations.js"
import type { Activation } from "../hosting/Activation.js"
import { keyPrefixesOf } from "../keys/Keys.js"
import { readable } from "../rows/listings.js"
import { deadLetterRow, markRow } from "../rows/records.js"
import { actorKey, keptKey } from "../rows/rowKeys.js"
import { type Epoch, removal } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import { afterAllKeys, type Page } from "../stores/types.js"
import { type Address, purgesKey } from "./Pauses.js"
import type { Sources } from "./reports.js"

export interface Eraser extends Pick<Sources, "history" | "jobs" | "partitions"> {
  wake(epoch: Epoch, type: string, id: string): Activation | undefined
  stop(actor: Activation): void
}

const retryMillis = 5_000

/** Takes one step at the actor. Returns why it could not, or else whether the activation has ended. */
const round = (host: Eraser, epoch: Epoch, { id, type }: Address): Effect.Effect<string | boolean> =>
  Callers.callback((resume) => {
    const actor = host.wake(epoch, type, id)
    const onClose = () => resume(Effect.interrupt)
    if (!epoch.isOpen) return onClose()
    epoch.onClose.add(onClose)
    actor?.offer({
      _tag: "Task",
      message: undefined,
      edit: (draft) => draft.erase(),
      onEnd: (problem) => {
        epoch.onClose.delete(onClose)
        if (problem !== undefined) return resume(Effect.succeed(problem))
        if (actor.canSleep) host.stop(actor)
        resume(Effect.succeed(!actor.isOpen))
      }
    })
  })

/** Visits rows page by page, and waits for the commit of each page. */
const eachRow = (
  epoch: Epoch,
  table: Table,
  prefix: string,
  visit: (key: string, value: Uint8Array) => Effect.Effect<void>
) =>
  Effect.gen(function*() {
    const range = { table, partition: epoch.partition, before: prefix + afterAllKeys, limit: 256 }
    for (let after: string | undefined = prefix; after !== undefined;) {
      const { hasMore, rows }: Page = (yield* epoch.env.store.scan([{ ...range, after }]))[0]!
      yield* Effect.forEach(rows, ([key, value]) => visit(key, value), { concurrency: range.limit, discard: true })
      yield* epoch.commit({})
      after = hasMore ? rows.at(-1)![0] : undefined
    }
  })

const removeAll = (epoch: Epoch, table: Table, prefix: string, matches: (value: Uint8Array) => boolean) =>
  eachRow(epoch, table, prefix, (key, value) =>
    Effect.sync(() => {
      if (readable(() => matches(value))[0]) epoch.step({ writes: [removal(table, key)] })
    }))

export const erase = (host: Eraser, epoch: Epoch, actor: Address): void => {
  const { env: { reads, store, tasks }, partition, pauses } = epoch
  const { history, jobs } = host
  const key = actorKey(actor.type, actor.id)
  const cancelJobs = (): void => {
    for (const job of jobs.all(epoch)) {
      if (job.actorKey === key) epoch.step({ writes: jobs.removalOf(job), onCommitted: jobs.cancel(job) })
    }
  }
  const work = Effect.gen(function*() {
    yield* epoch.commit({ writes: [{ table: "counters", key: purgesKey, value: markRow.encode({}) }] })
    pauses.hasPurges = true
    let result: string | boolean
    do {
      result = yield* round(host, epoch, actor)
      if (typeof result !== "string") continue
      tasks.warn("purge", `the purge of ${nameOf(actor.type, actor.id)} waits: ${result}`)
      yield* Durations.sleep(retryMillis)
    } while (result === false || (yield* store.get([{ table: "actors", partition, key }]))[0] !== undefined)
    if (!epoch.isOpen) return
    const { keys } = host.partitions.get(partition)!
    for (const prefix of keyPrefixesOf(key)) yield* eachRow(epoch, "keys", prefix, keys.eraseAnswer.bind(keys, key))
    yield* removeAll(epoch, "actors", keptKey(key, ""), () => true)
    yield* removeAll(epoch, "dead_letters", "", (value) => {
      const { id, type } = deadLetterRow.decode(value)
      return type === actor.type && id === actor.id
    })
  })
  cancelJobs()
  reads.insist(epoch, work, () => {
    cancelJobs() // a dead letter may have been retried
    history.forget(key)
    epoch.step({ writes: [pauses.set(actor, false)] })
  })
}
