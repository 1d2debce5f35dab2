/**
 * The capacity of mailboxes, and the policies for full ones.
 *
 * @since 0.1.0
 */

/**
 * What happens to a message that arrives at a full mailbox. Each lost message becomes a dead letter with the reason
 * `overflow`. A lost ask fails with `MailboxFull`.
 *
 * - `suspend`: the sender of `tell` waits until there is room or the actor has terminated. Senders enter in the order
 *   of their arrival. An actor never waits for its own mailbox, and a cycle of full mailboxes is the defect `AskCycle`.
 * - `drop-newest`: the new message is lost. `unsafeTell` returns `dropped`.
 * - `drop-oldest`: the oldest message in the mailbox is lost. `unsafeTell` returns `enqueued`.
 * - `fail`: the same as `drop-newest`. The name states that the sender handles the rejection.
 *
 * @since 0.1.0
 * @category models
 */
export type Overflow = "suspend" | "drop-newest" | "drop-oldest" | "fail"

/**
 * The capacity of a mailbox in messages, and its overflow policy. Stashed messages count. Timer ticks, termination
 * notifications and results of `pipe` do not count and are never lost to a full mailbox.
 *
 * @since 0.1.0
 * @category models
 */
export interface Mailbox {
  readonly capacity: number
  readonly overflow: Overflow
}

/**
 * Returns a mailbox for at most `capacity` messages. The policy defaults to `suspend`. Throws a `RangeError` if
 * `capacity` is not a positive integer.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorSystem, Mailbox } from "synod"
 *
 * class Position extends Actor.Message("Position", { x: Schema.Number, y: Schema.Number }) {}
 * const Tracker = Actor.make("Tracker", { messages: [Position], initial: () => 0 }).on({
 *   Position: (count) => count + 1
 * })
 *
 * // only the latest positions matter
 * ActorSystem.spawn(Tracker, { mailbox: Mailbox.bounded(100, "drop-oldest") })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const bounded = (capacity: number, overflow: Overflow = "suspend"): Mailbox => {
  if (!Number.isSafeInteger(capacity) || capacity < 1) {
    throw new RangeError(`the capacity of a mailbox must be a positive integer, got ${capacity}`)
  }
  return { capacity, overflow }
}

/**
 * A mailbox without a limit. It can use up the memory of the process.
 *
 * @since 0.1.0
 * @category constructors
 */
export const unbounded: Mailbox = { capacity: Number.POSITIVE_INFINITY, overflow: "fail" }

/**
 * The default mailbox of `spawn`: 1,024 messages with the policy `suspend`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const standard: Mailbox = bounded(1_024, "suspend")
