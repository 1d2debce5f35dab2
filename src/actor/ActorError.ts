/**
 * The errors of actors.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef } from "synod"
 *
 * class Price extends Actor.Request("Price", { payload: { item: Schema.String }, success: Schema.Int }) {}
 *
 * const priceOf = (item: string, shop: ActorRef.ActorRef<Price>) =>
 *   ActorRef.ask(shop, new Price({ item })).pipe(
 *     Effect.catchTags({
 *       MailboxFull: () => Effect.succeed("busy"), // the request was not handled
 *       AskTimeout: () => Effect.succeed("slow"), // it may still be handled
 *       ActorTerminated: ({ reason }) => Effect.succeed(`closed: ${reason._tag}`)
 *     })
 *   )
 * ```
 *
 * @since 0.1.0
 */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Inspectable from "effect/Inspectable"
import type { Address, Reason } from "./DeathWatch.js"

/**
 * The actor terminated before it answered, or crashed while it handled this request. It may have handled a part of the
 * request.
 *
 * @since 0.1.0
 * @category errors
 */
export class ActorTerminated extends Data.TaggedError("ActorTerminated")<{
  readonly address: Address
  readonly reason: Reason
}> {
  override get message(): string {
    const { address: { path }, reason } = this
    return reason._tag === "Failed"
      ? `${path} failed before it answered: ${String(Cause.squash(reason.cause))}`
      : `${path} ended before it answered (${reason._tag})`
  }
}

/**
 * The actor did not answer within the timeout. A later answer is dropped.
 *
 * @since 0.1.0
 * @category errors
 */
export class AskTimeout extends Data.TaggedError("AskTimeout")<{
  readonly address: Address
  readonly millis: number
}> {
  override get message(): string {
    return `${this.address.path} did not answer within ${this.millis} ms`
  }
}

/**
 * The mailbox was full. The actor did not receive the request and will not handle it.
 *
 * @since 0.1.0
 * @category errors
 */
export class MailboxFull extends Data.TaggedError("MailboxFull")<{
  readonly address: Address
  readonly capacity: number
}> {
  override get message(): string {
    return `the mailbox of ${this.address.path} is full (${this.capacity} messages)`
  }
}

/**
 * The message was not stashed, because the mailbox and the stash together contain as many messages as the mailbox
 * allows.
 *
 * @since 0.1.0
 * @category errors
 */
export class StashFull extends Data.TaggedError("StashFull")<{
  readonly address: Address
  readonly capacity: number
}> {
  override get message(): string {
    return `${this.address.path} cannot stash: its mailbox and stash hold ${this.capacity} messages`
  }
}

/**
 * An actor could not be started. Its name is free again, and its fiber and children have ended.
 *
 * @since 0.1.0
 * @category errors
 */
export class SpawnError extends Data.TaggedError("SpawnError")<{
  readonly path: string
  /** `SystemClosing` is also the reason when the parent takes no further message, or is restarting. */
  readonly reason: "NameTaken" | "StartFailed" | "SystemClosing" | "InvalidName"
  /** The defect of `initial`, if it had one. */
  readonly cause?: Cause.Cause<unknown>
}> {
  override get message(): string {
    const defect = this.cause && Cause.squash(this.cause)
    const text = defect instanceof Error ? defect.message || defect.name : Inspectable.toStringUnknown(defect, 0)
    return `cannot start ${this.path}: ${this.reason}: ${defect === undefined ? spawnProblems[this.reason] : text}`
  }
}

const spawnProblems: Record<SpawnError["reason"], string> = {
  NameTaken: "another actor has this name. Choose another name, or wait until that actor has terminated",
  InvalidName: "a name must not be empty, and must not contain a slash",
  SystemClosing: "the actor system is closing, or the parent is stopping, has terminated or is restarting",
  StartFailed: "its `initial` has not returned a state"
}

/**
 * The defect of an ask or a tell that could never end, because its receiver waits, directly or through other actors, for
 * the sender. Each actor of the cycle waits for an answer, for room in a mailbox, or for a `spawn`. `chain` begins and ends
 * with the actor that came last. A cycle is detected only if each actor waits in the fiber of its own handler.
 *
 * @since 0.1.0
 * @category errors
 */
export class AskCycle extends Data.TaggedError("AskCycle")<{ readonly chain: ReadonlyArray<Address> }> {
  override get message(): string {
    return `actors wait for each other: ${this.chain.map((address) => address.path).join(" -> ")}. ` +
      "Let one of them ask or tell in `self.pipe`, or give a full mailbox more room or a policy that drops messages"
  }
}
