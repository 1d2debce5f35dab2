/**
 * Keeps a job, an activity or the worker of a queue from creating another actor in each attempt, as one does that makes up a random id.
 *
 * A called actor compares only the calls that it gets. So the work stores the first actor of each type that an attempt has called. If
 * an attempt has not called such an actor again, and an earlier one has changed it, no call may create another actor of that type.
 * The same holds for the actors of transactions with the same types. Only such an attempt reads the store.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { Refused } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type { FirstCallee } from "../rows/callRecords.js"
import { countsKey, partitionOf } from "../rows/rowKeys.js"
import { isTaskType } from "../schemas/taskNames.js"
import type { Callee } from "./Callee.js"
import { type CountedCall, newActorDetail } from "./Repetitions.js"

export type Stored = ReadonlyArray<FirstCallee> | undefined

/** The types behind workflows. Their messages have the ids of executions and items, or are meant to count each time. */
export const engineTypes: ReadonlySet<string> = new Set(["WorkflowExecution", "WorkflowQueue", "WorkflowRateLimit"])

/** Work stores no further callee once it has this many. */
const maxStored = 16

const entryOf = ({ key, parts, subject = "", type }: Callee): FirstCallee => (
  { kind: parts?.map((part) => part.type.name).sort().join("\0") ?? type.name, key, subject }
)

const idOf = ({ key, subject }: FirstCallee): string => key + subject

/** Returns the stored callees with a further one. It returns the same list if that has it. */
export const withCallee = (
  stored: Stored,
  added: FirstCallee | undefined
): Stored =>
  added === undefined || (stored?.length ?? 0) >= maxStored || stored?.some((one) => idOf(one) === idOf(added))
    ? stored
    : [...stored ?? [], added]

/** The first callees, as one attempt sees them. */
export class FirstCallees {
  /** Those of this attempt, by their kinds. */
  private readonly own = new Map<string, FirstCallee>()
  /** Those of the earlier attempts that this one has not called. Its call opens the latch. */
  private readonly uncalled = new Map<string, FirstCallee & { readonly latch: Microtask.Latch }>()

  constructor(private readonly env: Environment, stored: Stored = []) {
    for (const one of stored) this.uncalled.set(idOf(one), { ...one, latch: new Microtask.Latch() })
  }

  /** Notes a call with an automatic key. Returns the callee that must be stored before it leaves. A model stores none. */
  note(callee: Callee): FirstCallee | undefined {
    const { env } = this
    const { name } = callee.type
    if (engineTypes.has(name) || isTaskType(env, name) || env.tasks.mode.outside(true) === undefined) return undefined
    const entry = entryOf(callee)
    this.uncalled.get(idOf(entry))?.latch.openUnsafe()
    this.uncalled.delete(idOf(entry))
    return this.own.getOrInsertComputed(entry.kind, () => entry)
  }

  /** Makes a call with `exchange`, which gets the reason why it must have no effect. A concurrent one waits for the repetitions. */
  guard<A, E>(call: CountedCall, exchange: (obstacle?: string) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (this.uncalled.size === 0) return exchange()
    return Effect.flatMap(this.skippedBy(call), ({ created, skipped }) => {
      if (created === undefined || skipped.length === 0) return exchange()
      const obstacle = newActorDetail(call.callee.parts === undefined ? skipped[0]!.key : undefined, created)
      return Effect.catch(exchange(obstacle), (error) => {
        if (!(error instanceof Refused && error.detail === obstacle)) return Effect.fail(error)
        const calls = Effect.forEach(skipped, ({ latch }) => latch.await)
        const patience = Durations.sleep(call.isAlone ? 0 : call.timeout)
        const isRefused = () => skipped.some((one) => this.uncalled.has(idOf(one)))
        return Effect.andThen(
          Effect.raceFirst(Effect.interruptible(calls), Effect.interruptible(patience)),
          Effect.suspend(() => isRefused() ? Effect.fail(error) : exchange())
        )
      })
    })
  }

  /** Returns the callees of this call's kind that only earlier attempts have changed, and an actor that the call would create. */
  private skippedBy({ callee, work }: CountedCall) {
    const { env: { reads: { patient: store } }, uncalled } = this
    const { kind } = entryOf(callee)
    const others = [...uncalled.values()].filter((one) => one.kind === kind)
    const actors = callee.parts ?? [callee]
    return Effect.orDie(Effect.gen(function*() {
      if (others.length === 0) return { created: undefined, skipped: others }
      if (store.readsLatest !== true) yield* store.coordinate([], [])
      const rows = yield* store.get([
        ...others.map(({ key, subject }) =>
          ({
            table: "keys",
            partition: partitionOf(key, store.partitions),
            key: countsKey(key, work + subject)
          }) as const
        ),
        ...actors.map(({ key, partition }) => ({ table: "actors", partition, key }) as const)
      ])
      return {
        created: actors.find((_, i) => rows[others.length + i] === undefined)?.key,
        skipped: others.filter((_, i) => rows[i] !== undefined)
      }
    }))
  }
}
