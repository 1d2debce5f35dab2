/**
 * The points at which a model check takes control of a real node, to replay a counterexample on it. The check decides when
 * each message arrives and when each step commits, so the node asks it first at these points. In production there are no
 * controls.
 *
 * A method that begins with `hold` returns true if the check keeps the work back. The check then calls `release` later, or never.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Delivery } from "../../../../protocols/durable-actors/Types.js"
import type * as records from "../rows/records.js"

/** What an epoch has held is void once the epoch has closed. */
export interface HeldBy {
  readonly isOpen: boolean
}

type Release = () => void

export interface ControlsService {
  /** Replaces the clock by which reminders are set and fire. */
  timeOfDay(): number
  /** Wraps each fiber that an epoch starts, such as the timeout of a handler or a delay of the supervision. */
  run<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E>

  /** A request has arrived at the owner of its partition. */
  holdDelivery(epoch: HeldBy, delivery: Delivery<Uint8Array>, release: Release): boolean
  /** A reminder is due. `release` takes its present row, because `onWake` may have changed that in the meantime. */
  holdReminder(epoch: HeldBy, key: string, release: (row: records.ReminderRow) => void): boolean
  /** False if `onWake` must not run now. */
  allowsWake(): boolean
  /** `onWake` has failed, and is to run again. */
  holdWake(epoch: HeldBy, actorKey: string, release: Release): boolean
  /** An attempt of a job is about to start. It gives its concurrency slot back, as if its actor had a host of its own. */
  holdAttempt(epoch: HeldBy, jobKey: string, release: Release): boolean
  /** The last attempt of a job has failed. */
  holdGiveUp(epoch: HeldBy, jobKey: string, release: Release): boolean
  /** Returns the time at which an attempt of a job counts as failed, for its Schedule. `count` includes this failure. */
  timeOfFailure(earlier: records.Failures | undefined, count: number): number
  /** Returns how often a reminder, a send or a transaction counts as having failed before. The check leaves out equal attempts. */
  earlierFailures(): number

  /** Replaces the wait of a read for the earlier commits of its partition. */
  beforeRead(): Effect.Effect<void>
  /** Returns a wait between the handler of a step and its commit, if there is to be one. */
  beforeCommit(): Effect.Effect<void> | undefined
  /** A step with a write or an answer is about to be queued for the store. */
  holdStep(release: Release): boolean
  /** True if the commits of a partition must not reach the store. */
  isStalled(partition: number): boolean
  /** True if an activation belongs to a former owner that has not learnt of its end. It then goes on, and is never stopped. */
  isStranded(actor: object): boolean

  /** Replaces the wait of a call for the earlier steps and sends of its actor. `wait` returns that wait, without a deadline. */
  gate<E>(partition: number, wait: () => Effect.Effect<void, E>): Effect.Effect<void, E>
  /** Replaces a call of this node. `send` makes the real call, without a deadline. */
  call<E>(body: Uint8Array, send: () => Effect.Effect<records.Outcome, E>): Effect.Effect<records.Outcome, E>
}

export class Controls extends Context.Service<Controls, ControlsService>()("synod/DurableActors/Controls") {}
