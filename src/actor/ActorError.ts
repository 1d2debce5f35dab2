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
 *     // a request that has not run is safe to send again
 *     Effect.retry({ while: (error) => !error.mayHaveRun, times: 3 })
 *   )
 * ```
 *
 * @since 0.1.0
 */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Inspectable from "effect/Inspectable"
import type { Address, Reason, Terminated } from "./DeathWatch.js"

/** What each error of an ask says about its request. */
interface Unanswered {
  readonly address: Address
  /**
   * False if it is certain that no handler has begun with the request, and that none will. The request is then safe to
   * send again. A request that was stashed or forwarded has begun.
   *
   * @since 0.10.0
   */
  readonly mayHaveRun: boolean
}

/** The argument of such an error's constructor. `mayHaveRun` defaults to true. */
type Given<Fields> = Fields & { readonly address: Address; readonly mayHaveRun?: boolean | undefined }

const fateOf = ({ mayHaveRun }: Unanswered): string =>
  mayHaveRun ? "The request may have run" : "The request has not run"

/**
 * The actor stopped, crashed or was restarted before it answered. A supervised actor may still be running.
 *
 * @since 0.1.0
 * @category errors
 */
export class ActorTerminated extends Data.TaggedError("ActorTerminated")<Unanswered & { readonly reason: Reason }> {
  constructor({ address, mayHaveRun = true, reason }: Given<{ readonly reason: Reason }>) {
    super({ address, reason, mayHaveRun })
  }

  override get message(): string {
    const { address: { path }, reason } = this
    if (reason._tag === "Failed") {
      return `${path} failed before it answered: ${String(Cause.squash(reason.cause))}. ` +
        `${fateOf(this)}. If the actor is supervised, it may still be running`
    }
    const what = reason._tag === "Stopped" ? "was stopped or restarted" : "ended"
    return `${path} ${what} before it answered (${reason._tag}). ${fateOf(this)}`
  }
}

/**
 * The actor did not answer within the timeout. A later answer is dropped.
 *
 * @since 0.1.0
 * @category errors
 */
export class AskTimeout extends Data.TaggedError("AskTimeout")<Unanswered & { readonly millis: number }> {
  constructor({ address, mayHaveRun = true, millis }: Given<{ readonly millis: number }>) {
    super({ address, millis, mayHaveRun })
  }

  override get message(): string {
    return `${this.address.path} did not answer within ${this.millis} ms. ${fateOf(this)}`
  }
}

/**
 * The mailbox was full, and the actor will not handle the request. Another actor may have begun with it, and forwarded it.
 *
 * @since 0.1.0
 * @category errors
 */
export class MailboxFull extends Data.TaggedError("MailboxFull")<Unanswered & { readonly capacity: number }> {
  constructor({ address, capacity, mayHaveRun = true }: Given<{ readonly capacity: number }>) {
    super({ address, capacity, mayHaveRun })
  }

  override get message(): string {
    return `the mailbox of ${this.address.path} is full (${this.capacity} messages). ${fateOf(this)}`
  }
}

/**
 * An actor has terminated without having been stopped, or a group or a pool has given up. `cause` is the error of the
 * crash. In a tree, that may be the `ActorFailed` of a group further down.
 *
 * @since 0.10.0
 * @category errors
 */
export class ActorFailed extends Data.TaggedError("ActorFailed")<Terminated & { readonly cause: unknown }> {
  constructor({ address, reason }: Terminated) {
    super({ address, reason, cause: reason._tag === "Failed" ? Cause.squash(reason.cause) : undefined })
  }

  override get message(): string {
    const { address: { path }, cause, reason } = this
    if (reason._tag !== "Failed") return `${path} has ended (${reason._tag})`
    return `${path} has failed: ${cause instanceof Error ? cause.message : Inspectable.toStringUnknown(cause, 0)}`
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
 * the sender. Each actor of the cycle waits for an answer, for room in a mailbox, or for a `spawn`. It is also the
 * defect of an `await` or a `join` of an actor whose termination waits for the caller. `chain` begins and ends
 * with the actor that came last. A cycle is detected only if each actor waits in the fiber of its own handler.
 *
 * @since 0.1.0
 * @category errors
 */
export class AskCycle extends Data.TaggedError("AskCycle")<{ readonly chain: ReadonlyArray<Address> }> {
  override get message(): string {
    return `actors wait for each other: ${this.chain.map((address) => address.path).join(" -> ")}. ` +
      "Let one of them wait in `self.pipe` or use `self.watch`, or give a full mailbox more room or a policy that drops messages"
  }
}
