/**
 * What an actor system tells about its actors: events, counters and a tree.
 *
 * @internal
 */
import type * as Cause from "effect/Cause"
import type { Address } from "../DeathWatch.js"

/**
 * A start, restart, resumption or termination of an actor. Each crash gives exactly one event with a cause, and one log
 * line.
 *
 * @category models
 */
export interface LifecycleEvent {
  readonly _tag: "Started" | "Restarted" | "Resumed" | "Stopped" | "Failed"
  readonly address: Address
  /** Counts the starts of the actor: 1 after `spawn`, and one more after each restart. */
  readonly life: number
  readonly cause?: Cause.Cause<unknown> | undefined
}

/**
 * Counters from the start of the system, and the current number of ready actors.
 *
 * @category models
 */
export interface Stats {
  readonly spawned: number
  readonly ended: number
  /** A group that exceeds its restart limit counts as a crash, in addition to the crashes of its children. */
  readonly crashes: number
  readonly deadLetters: number
  /** Dead letters that could not be encoded or decoded, or for which the actor has no handler. */
  readonly undecodable: number
  /** Actors that have messages and wait for their turn. */
  readonly ready: number
}

/**
 * A snapshot of one actor and its children.
 *
 * @category models
 */
export interface TreeNode {
  readonly address: Address
  readonly life: number
  /**
   * `waiting` for messages; `ready`, with messages, for its turn; `working` on an Effect; `restarting`; or `stopping`.
   */
  readonly does: "waiting" | "ready" | "working" | "restarting" | "stopping"
  /** Number of messages in its mailbox. */
  readonly waiting: number
  /** In start order. */
  readonly children: ReadonlyArray<TreeNode>
}
