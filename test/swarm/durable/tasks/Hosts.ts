/**
 * Decides whether the host of an attempt is unhealthy, which suspends the laws of exclusion and order. Two things must hold:
 * the store has given the attempt's partition to a later epoch, and a fault has hit that process. A handover alone excuses nothing.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { deadLetterRow } from "../../../../src/durable/actors/internal/rows/records.js"
import { ActorStore } from "../../../../src/durable/actors/internal/stores/types.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"

/** Where and when an attempt has begun. */
export interface Place {
  readonly process: Process
  readonly partition: number
  readonly epoch: number
  readonly since: number
}

export class Hosts {
  /** The latest time at which a process was paused, or a call of its store had failed or was slow. */
  private readonly troubledAt = new Map<Process, number>()
  private readonly calls = new Set<{ readonly process: Process; readonly since: number }>()
  /** The idempotency keys of the jobs that a host has tried to store as dead letters. */
  private readonly givenUp = new Set<string>()
  /** Whether a host has lost touch with an attempt at a former owner. It does not log each further case. */
  private hasLostLease = false

  constructor(private readonly stage: Stage, private readonly cluster: Cluster, private readonly store: SharedStore) {
    cluster.onLog = (text) => this.hasLostLease ||= text.includes("the former owner that ran it is silent")
  }

  /** The store of a process, whose failures are noted. */
  storeOf(process: Process): Layer.Layer<ActorStore, never, ActorStore> {
    const { calls, stage: { now, setting: { tempo } }, troubledAt } = this
    const watched = <A, E>(call: Effect.Effect<A, E>) =>
      Effect.suspend(() => {
        const own = { process, since: now() }
        calls.add(own)
        return Effect.onExit(call, (exit) =>
          Effect.sync(() => {
            calls.delete(own)
            const hasFailed = Exit.isFailure(exit) && !Exit.hasInterrupts(exit)
            if (hasFailed || now() - own.since > tempo) troubledAt.set(process, now())
          }))
      })
    return Layer.effect(
      ActorStore,
      Effect.map(ActorStore, (store) => ({
        ...store,
        commit: (batches) => {
          for (const { table, value } of batches.flatMap(({ writes }) => writes)) {
            if (table === "dead_letters" && value !== undefined) this.givenUp.add(deadLetterRow.decode(value).origin)
          }
          return watched(store.commit(batches))
        },
        coordinate: (...given) => watched(store.coordinate(...given))
      }))
    )
  }

  /** Call it twice in each tempo. */
  sample(): void {
    const { calls, cluster, stage: { now, setting: { hosts, tempo } }, troubledAt } = this
    for (const { process } of hosts.map((host) => cluster.machine(host))) {
      if (process?.state === "paused") troubledAt.set(process, now())
    }
    for (const { process, since } of calls) if (now() - since > tempo) troubledAt.set(process, now())
  }

  mayHaveGivenUp(key: string): boolean {
    return this.givenUp.has(key)
  }

  hasMoved({ epoch, partition }: Place): boolean {
    return this.store.epochs[partition] !== epoch
  }

  /** Whether a handover may have cut an attempt off. The next owner then does not wait for its finalizers. */
  isOverdue(place: Place): boolean {
    const { now, setting: { options: { handoverTimeout } } } = this.stage
    return this.hasMoved(place) && now() - place.since >= handoverTimeout
  }

  /** Returns the fault that excuses an attempt, if there is one. */
  excuseOf(place: Place): "a lost host" | "a lost lease" | undefined {
    const { stage: { setting: { options: { lostAfter } } }, store } = this
    const { partition, process, since } = place
    if (!this.hasMoved(place)) return undefined
    // the regular samples end with the faults, but a slow call may outlast those
    this.sample()
    const overflow = store.overflows.findLast((one) => one.process === process && one.partition === partition)
    const troubledAt = Math.max(this.troubledAt.get(process) ?? -Infinity, overflow?.at ?? -Infinity)
    if (troubledAt >= since - lostAfter) return "a lost host"
    return this.hasLostLease ? "a lost lease" : undefined
  }
}
