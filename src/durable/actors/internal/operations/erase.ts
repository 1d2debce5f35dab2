/** A purge at the owner of its actor. The actor stays paused until the last commit, so no message meets a part of it. */
import * as Effect from "effect/Effect"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../time/Durations.js"
import { TaskItem } from "../activation/TaskItem.js"
import type { Events } from "../events/Events.js"
import type { KeptStates } from "../kept-states/KeptStates.js"
import type { Keys } from "../keys/Keys.js"
import type { Order } from "../order/Order.js"
import { type Epoch, removal } from "../partition/Epoch.js"
import { purgesKey } from "../partition/Pauses.js"
import { deadLetterRow, markRow, shelfRow } from "../rows/records.js"
import { actorKey, type Address, keptKey, shelfKey } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import { readable } from "../stores/listings.js"
import { afterAllKeys, type Page } from "../stores/types.js"
import type { Sources } from "./reports.js"

export interface Eraser extends Sources {
  readonly events: Events
  readonly keptStates: KeptStates
  readonly keys: Keys
  readonly order: Order
}

const retryMillis = 5_000

/** Takes one step at the actor. Returns why it could not, or else whether the activation has ended. */
const round = ({ events, host }: Eraser, epoch: Epoch, { id, type }: Address): Effect.Effect<string | boolean> =>
  epoch.wait((done) => {
    const actor = host.wake(epoch, type, id)
    actor?.offer(
      new TaskItem(epoch, {
        edit: (draft) => draft.part(events).erase(),
        onEnd: (problem) => {
          if (problem === undefined && actor.canSleep) host.stop(actor)
          done(problem ?? !actor.isOpen)
        }
      })
    )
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
      yield* Effect.forEach(rows, ([key, value]) => visit(key, value), { concurrency: range.limit })
      yield* epoch.commit({})
      after = hasMore ? rows.at(-1)![0] : undefined
    }
  })

const removeAll = (epoch: Epoch, table: Table, prefix: string, matches: (value: Uint8Array) => boolean) =>
  eachRow(epoch, table, prefix, (key, value) =>
    Effect.sync(() => {
      if (readable(() => matches(value))[0]) epoch.step({ writes: [removal(table, key)] })
    }))

export const erase = (eraser: Eraser, epoch: Epoch, actor: Address): void => {
  const { env: { reads, store, tasks }, partition, pauses } = epoch
  const { history, jobs } = eraser
  const key = actorKey(actor.type, actor.id)
  const cancelJobs = (): void => {
    for (const job of jobs.all(epoch)) {
      if (job.actorKey === key) epoch.step({ writes: jobs.removalOf(job), onCommitted: jobs.cancel(job) })
    }
    jobs.letters.get(epoch)?.erase(key)
  }
  const work = Effect.gen(function*() {
    yield* epoch.commit({ writes: [{ table: "counters", key: purgesKey, value: markRow.encode({}) }] })
    pauses.hasPurges = true
    let result: string | boolean
    do {
      result = yield* round(eraser, epoch, actor)
      if (typeof result !== "string") continue
      tasks.warn("purge", `the purge of ${nameOf(actor.type, actor.id)} waits: ${result}`)
      yield* Durations.sleep(retryMillis)
    } while (result === false || (yield* store.get([{ table: "actors", partition, key }]))[0] !== undefined)
    if (!epoch.isOpen) return
    const keys = eraser.keys.tables.of(epoch)
    for (const prefix of keys.prefixesOf(key)) yield* eachRow(epoch, "keys", prefix, keys.eraseAnswer.bind(keys, key))
    yield* removeAll(epoch, "actors", keptKey(key, ""), () => true)
    yield* removeAll(epoch, "actors", shelfKey(""), (value) => shelfRow.decode(value) === key)
    eraser.keptStates.censuses.of(epoch).invalidate()
    yield* removeAll(epoch, "dead_letters", "", (value) => {
      const { id, type } = deadLetterRow.decode(value)
      return type === actor.type && id === actor.id
    })
  })
  cancelJobs()
  reads.insist(epoch, work, () => {
    cancelJobs() // a dead letter may have been retried
    eraser.order.forget(epoch, key)
    history.forget(key)
    eraser.failures.forget(partition, key)
    epoch.step({ writes: [pauses.set(actor, false)] })
  })
}
