/**
 * Keeps a job from creating another actor in each attempt, as one does that makes up a random id.
 *
 * A called actor compares only the calls that it gets. So the notes of a job name the first actor of each type that an attempt has
 * called. If an attempt has not called such an actor again, and an earlier one has changed it, no call may create another actor of
 * that type. Only such an attempt reads the store.
 */
import * as Effect from "effect/Effect"
import * as Durations from "../../../../edition/time/Durations.js"
import { Refused } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import { addressOf, countsKey, partitionOf } from "../rows/rowKeys.js"
import { cached } from "../schemas/manifests.js"
import { isTaskType } from "../schemas/taskNames.js"
import type { Callee } from "../step/Origin.js"
import { type CountedCall, newActorDetail } from "../step/Repetitions.js"
import type { Job } from "./Job.js"

/** The notes keep these actors among the `formats`, whose commit they share. Their name is this prefix and their key. */
const prefix = "\0"

export const isOfCallee = ([name]: Job["formats"][number]): boolean => name.startsWith(prefix)

/** An attempt notes no actor once its job has this many. */
const maxNoted = 16

export class FirstCallees {
  /** By type, the key of the first actor that this attempt has called. */
  private readonly own = new Map<string, string>()
  /** Those of the earlier attempts that this one has not called. Its call opens the latch. */
  private readonly uncalled = new Map<string, Effect.Latch>()
  private readonly hasRoom: boolean

  constructor(private readonly env: Environment, formats: Job["formats"]) {
    for (const [name] of formats.filter(isOfCallee)) {
      this.uncalled.set(name.slice(prefix.length), Effect.unsafeMakeLatch())
    }
    this.hasRoom = this.uncalled.size < maxNoted
  }

  /** Notes a call with an automatic key. Returns what the notes of the job must have before it leaves. */
  note({ key, type }: Callee): Job["formats"] {
    this.uncalled.get(key)?.unsafeOpen()
    this.uncalled.delete(key)
    if (!this.hasRoom || isTaskType(this.env, type.name)) return []
    return [[prefix + cached(this.own, type.name, () => key), "", 0]]
  }

  /** Makes a call with `exchange`, which gets the reason why it must have no effect. A concurrent one waits for the repetitions. */
  guard<A, E>(call: CountedCall, exchange: (obstacle?: string) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (this.uncalled.size === 0) return exchange()
    return Effect.flatMap(this.skippedBy(call), (skipped) => {
      if (skipped.length === 0) return exchange()
      const obstacle = newActorDetail(skipped[0]!, call.callee.key)
      return Effect.catchAll(exchange(obstacle), (error) => {
        if (!(error instanceof Refused && error.detail === obstacle)) return Effect.fail(error)
        const calls = Effect.forEach(skipped, (key) => this.uncalled.get(key)?.await ?? Effect.void)
        const patience = Durations.sleep(call.isAlone ? 0 : call.timeout)
        return Effect.zipRight(
          Effect.raceFirst(Effect.interruptible(calls), Effect.interruptible(patience)),
          Effect.suspend(() => skipped.some((key) => this.uncalled.has(key)) ? Effect.fail(error) : exchange())
        )
      })
    })
  }

  /** Returns the actors of the callee's type that only earlier attempts have changed. It returns none if the callee exists. */
  private skippedBy({ callee, work }: CountedCall): Effect.Effect<ReadonlyArray<string>> {
    const { type } = addressOf(callee.key)
    const keys = [...this.uncalled.keys()].filter((key) => addressOf(key).type === type)
    const store = keys.length === 0 ? undefined : this.env.tasks.mode.outside(this.env.reads.patient)
    if (store === undefined) return Effect.succeed([])
    const counts = keys.map((key) =>
      ({ table: "keys", partition: partitionOf(key, store.partitions), key: countsKey(key, work) }) as const
    )
    return Effect.orDie(Effect.gen(function*() {
      if (store.readsLatest !== true) yield* store.coordinate([], [])
      const [actor, ...rows] = yield* store.get([
        { table: "actors", partition: callee.partition, key: callee.key },
        ...counts
      ])
      return actor === undefined ? keys.filter((_, i) => rows[i] !== undefined) : []
    }))
  }
}
