/** The work to which a receipt belongs, and whether the store says that it can still run. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { type AnyFiber, serviceOf } from "../../../actor/internal/fiber.js"
import { Attempt } from "../../actors/internal/jobs/Attempt.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { actorRow, collectionRow, deadLetterRow, jobRow, type Value } from "../../actors/internal/rows/records.js"
import { actorKey, generationPrefix, partitionOf, shelfKey, shelfPrefix } from "../../actors/internal/rows/rowKeys.js"
import { sortKeyOf } from "../../actors/internal/rows/sortKeys.js"
import { entryOf, typeOf } from "../../actors/internal/schemas/ActorType.js"
import type { Kind } from "../../actors/internal/schemas/manifests.js"
import { CurrentOrigin, type Origin } from "../../actors/internal/step/Origin.js"
import { readable, type Row, rowsOf } from "../../actors/internal/stores/listings.js"
import type { ActorStoreError } from "../../actors/internal/stores/types.js"
import type { Type } from "../../actors/internal/types.js"
import { cancellations } from "../../tasks/internal/cancellations.js"
import { compensations, hasEnded, keys, type State } from "../../workflows/internal/execution/data.js"
import { Execution } from "../../workflows/internal/execution/declaration.js"
import { isSuccess } from "../../workflows/internal/exits.js"
import { type Item, Queue } from "../../workflows/internal/queues/declaration.js"
import { CurrentItem } from "../../workflows/internal/queues/Work.js"
import { type Scene, sceneOf } from "../../workflows/internal/run/Run.js"

/** Receipts store this as JSON. No two pieces of work have the same one, also if an id is used again. */
export type Work =
  | { readonly kind: "job"; readonly key: string }
  | { readonly kind: "execution"; readonly id: string; readonly incarnation: string }
  | { readonly kind: "item"; readonly queue: string; readonly key: string; readonly position: number }

type Read<A> = Effect.Effect<A, ActorStoreError>

/** One attempt at some work. */
export interface Running {
  readonly env: Environment
  /** Stands for the attempt. */
  readonly attempt: object
  /** Gives undefined if the work has ended. */
  readonly work: Read<Work | undefined>
  /** Tells the parts of one execution apart. */
  readonly part: ReadonlyArray<string | number>
  /** Throws if a retry might take another part for this one. */
  readonly assertOwnPart?: () => void
  /** Reads in the open transaction whether a cancellation of the work has committed. */
  readonly isCancelled?: ((isNested: boolean) => Effect.Effect<boolean, unknown>) | undefined
  /** Gives false if the work has ended. A host that was paused may still be running such an attempt. */
  readonly isCurrent: Read<boolean>
}

type Stored = Pick<Environment, "formats" | "store">

const decoded = <A>({ formats }: Stored, { declared }: Type<never>, kind: Kind, value: Value) => {
  const type = typeOf(declared)
  return Effect.map(formats.fetch(type, value), (format) => type.read(kind, value, format) as A) // its Schema has decoded it
}

const rowOf = ({ store }: Stored, { name }: Type<never>, id: string) => {
  const key = actorKey(name, id)
  return { table: "actors", partition: partitionOf(key, store.partitions), key } as const
}

/** Makes a read see each step that was answered before. */
const fresh = <A>({ store }: Environment, read: Read<A>): Read<A> =>
  Effect.andThen(Effect.suspend(() => store.coordinate([], [])), read)

/** Reads the state of an actor from the store, without waking it. */
export const stateOf = Effect.fnUntraced(function*<A>(env: Stored, type: Type<never>, id: string) {
  const [row] = yield* env.store.get([rowOf(env, type, id)])
  const state = row && actorRow.decode(row).state
  return state && (yield* decoded<A>(env, type, "state", state))
})

/** Returns an item that has not ended. */
const itemOf = Effect.fnUntraced(function*(env: Environment, queue: string, key: string) {
  const address = rowOf(env, Queue, queue)
  const [row] = yield* env.store.get([address])
  const head = row && actorRow.decode(row).collections?.find(({ name }) => name === "items")
  if (head === undefined) return undefined
  const [value] = yield* env.store.get([{
    ...address,
    key: generationPrefix(head.generation) + sortKeyOf(key, "a key")
  }])
  if (value === undefined) return undefined
  const map = yield* decoded(env, Queue, "collection", { ...collectionRow.decode(value), tag: "items" })
  const item = entryOf(map)[1] as Item // its Schema has decoded it
  return item.status === "done" || item.status === "failed" ? undefined : item
})

const ofItem = (attempt: typeof CurrentItem.Service): Running => {
  const { item: { key, lease }, queue: { id: queue, node: { env } } } = attempt
  // positions and leases come from one counter, so a later item with the same id has a position after this lease
  const work = Effect.map(
    fresh(env, itemOf(env, queue, key)),
    (item): Work | undefined =>
      item !== undefined && item.position < lease ? { kind: "item", queue, key, position: item.position } : undefined
  )
  return { env, attempt, work, part: [], isCurrent: Effect.map(work, (found) => found !== undefined) }
}

/** A retry around several activities runs a successful one again, and that is another change. */
const earlierSuccesses = ({ run, within }: Scene): number => {
  if (within === undefined) return 0
  let count = 0
  for (let attempt = 1; attempt < within.attempt; attempt++) {
    const result = run.history.results.get(keys.activity(within.name, attempt))
    if (result !== undefined && isSuccess(result.exit)) count++
  }
  return count
}

const ofActivity = (scene: Scene, origin: Origin | undefined): Running => {
  const { run, within } = scene
  const { history, setup: { actorId: id, incarnation, link, origin: { epoch: { env } } } } = run
  const name = within?.name ?? compensations
  // the compensations of an execution from Synod 0.9.0 or earlier share their names
  const isOwnPart = within === undefined && history.hasPresentRules && !history.hasGuessedRetries
  return {
    env,
    attempt: within ?? run,
    // a compensation outlives a run that is abandoned, because it cannot be interrupted
    work: Effect.succeed(within === undefined && run.isAbandoned ? undefined : { kind: "execution", id, incarnation }),
    part: [name, history.renewals.get(name) ?? 0, isOwnPart ? origin!.part : earlierSuccesses(scene)],
    assertOwnPart: () => run.assertOwnName(within?.use, within),
    // a later run may have recorded a failure of this activity
    isCurrent: Effect.map(
      fresh(env, stateOf<State>(env, Execution, id)),
      (state) => state?.incarnation === incarnation && state.run === link.run && !hasEnded(state.status)
    )
  }
}

const ofJob = (attempt: Attempt): Running => {
  const { epoch: { env, partition }, key, row } = attempt.job
  const stored = Effect.suspend(() => env.store.get([{ table: "jobs", partition, key }]))
  return {
    env,
    attempt,
    work: Effect.succeed({ kind: "job", key: row.key }),
    part: [],
    isCancelled: cancellations.get(attempt),
    isCurrent: Effect.map(fresh(env, stored), ([value]) => value !== undefined)
  }
}

/** Returns undefined outside of a job, an activity, a compensation and a queue's worker. */
export const runningIn = (fiber: AnyFiber): Running | undefined => {
  const item = serviceOf(fiber, CurrentItem)
  if (item !== undefined) return ofItem(item)
  const scene = sceneOf(fiber)
  const origin = serviceOf(fiber, CurrentOrigin)
  if (scene !== undefined) {
    const { run, within } = scene
    return within !== undefined || run.isEnding || run.isAbandoned ? ofActivity(scene, origin) : undefined
  }
  return origin?.job instanceof Attempt ? ofJob(origin.job) : undefined
}

/**
 * Returns those of these keys that belong to a job, to a task that waits as a row, or to a dead letter, which an operator may retry.
 * A job moves between the tables, so the first one is read again.
 */
const openJobs = Effect.fnUntraced(function*({ store }: Environment, jobKeys: ReadonlySet<string>) {
  const keysIn = (rows: Stream.Stream<Row, ActorStoreError>, keyOf: (row: Row) => string) =>
    Stream.flattenIterable(Stream.map(
      Stream.chunks(rows),
      (batch) => batch.flatMap((row) => readable(() => keyOf(row))).filter((key) => jobKeys.has(key))
    ))
  const letters = keysIn(rowsOf(store, "dead_letters"), ([, , value]) => deadLetterRow.decode(value).origin)
  const jobs = keysIn(rowsOf(store, "jobs"), ([, , value]) => jobRow.decode(value).key)
  const shelved = keysIn(rowsOf(store, "actors", shelfPrefix), ([, key]) => key.slice(shelfKey("").length))
  const open = new Set<string>()
  for (const found of jobKeys.size === 0 ? [] : [letters, jobs, shelved, letters]) {
    yield* Stream.runForEach(found, (key) => Effect.sync(() => open.add(key)))
  }
  return open
})

/** An operator can restart an execution that has failed, and retry its compensations. */
const canContinue = ({ needsAttention, status }: State): boolean =>
  !hasEnded(status) || status === "failed" || needsAttention === true

/** Returns those of these texts of `Work` that can never run again. It leaves out the kinds that it does not know. */
export const endedAmong = Effect.fnUntraced(function*(env: Environment, texts: ReadonlySet<string>) {
  const all = [...texts].flatMap((text) => readable(() => ({ text, work: JSON.parse(text) as Work })))
  const jobs = yield* openJobs(env, new Set(all.flatMap(({ work }) => work.kind === "job" ? work.key : [])))
  const hasWorkEnded = (work: Work): Read<boolean> => {
    switch (work.kind) {
      case "job":
        return Effect.succeed(!jobs.has(work.key))
      case "execution":
        return Effect.map(
          stateOf<State>(env, Execution, work.id),
          (state) => state?.incarnation !== work.incarnation || !canContinue(state)
        )
      case "item":
        return Effect.map(itemOf(env, work.queue, work.key), (item) => item?.position !== work.position)
      default:
        return Effect.succeed(false)
    }
  }
  // the store answers concurrent reads together
  const verdicts = yield* fresh(env, Effect.forEach(all, ({ work }) => hasWorkEnded(work), { concurrency: 16 }))
  return all.filter((_, index) => verdicts[index]).map(({ text }) => text)
})
