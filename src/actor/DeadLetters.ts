/**
 * Dead letters: messages that were sent and will not be handled.
 *
 * @example
 * ```ts
 * import { Effect, Stream } from "effect"
 * import { ActorSystem } from "synod"
 *
 * const logged = Effect.flatMap(ActorSystem.ActorSystem, ({ deadLetters }) =>
 *   Stream.runForEach(deadLetters, ({ message, reason, to }) => Effect.logWarning(`${to.path}: ${reason}`, message)))
 * ```
 *
 * @since 0.1.0
 */
import type { Address } from "./DeathWatch.js"

/**
 * Why a message was not handled.
 *
 * - `terminated`: the receiver has terminated.
 * - `overflow`: its mailbox was full, or the buffer for its node.
 * - `poison`: its handler crashed on this message.
 * - `undecodable`: the receiver has no handler for it, it could not be encoded or decoded, or it is too large for
 *   the network.
 * - `unreachable`: its node cannot be reached.
 * - `stash-lost`: it was in the stash when the actor terminated.
 * - `answered-twice`: the request had already been answered.
 *
 * @since 0.1.0
 * @category models
 */
export type DeadLetterReason =
  | "terminated"
  | "overflow"
  | "poison"
  | "undecodable"
  | "unreachable"
  | "stash-lost"
  | "answered-twice"

/**
 * A message that will not be handled. Each such message is reported once.
 *
 * @since 0.1.0
 * @category models
 */
export interface DeadLetter {
  readonly to: Address
  /** The message. If it came from another node and was not decoded, this is an object with its `_tag` and `bytes`. */
  readonly message: unknown
  readonly reason: DeadLetterReason
}
