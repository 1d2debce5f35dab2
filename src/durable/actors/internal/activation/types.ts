/** An activation and the items of its mailbox, as they see each other, and as features see both. */
import type * as Cause from "effect/Cause"
import type * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Holder } from "../../../../services/internal/heldLocks.js"
import type { Delivery } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { PreparedStep } from "../rows/transactions.js"
import type { Draft, Handled } from "../step/Draft.js"
import type { Call, Input } from "../step/Input.js"
import type { Ending } from "../step/prepared.js"
import type { Refused, Result } from "../step/Result.js"
import type { Subject } from "../step/Subject.js"
import type { Status } from "./Lifecycle.js"

/** Why an item cannot begin now. */
export type Admission =
  /** The whole mailbox waits until `until` calls its argument. The item is then admitted anew. */
  | {
    readonly _tag: "Wait"
    readonly reason: string
    readonly until: (resume: () => void) => AnyFiber | undefined | void
  }
  | {
    readonly _tag: "Refuse"
    readonly reason: records.Refusal
    readonly detail: string
    readonly ground?: records.Ground
  }
  /** The item has been dealt with, and the mailbox continues with the next one. */
  | { readonly _tag: "Taken" }

export const taken: Admission = { _tag: "Taken" }

export const waitFor = (reason: string, until: Extract<Admission, { _tag: "Wait" }>["until"]): Admission => (
  { _tag: "Wait", reason, until }
)

export const refuse = (reason: records.Refusal, detail: string): Admission => ({ _tag: "Refuse", reason, detail })

/** The right to execute a call with an idempotency key. Other calls with that key wait until it is released. */
export interface CallKey {
  readonly isDerived: boolean
  /** The row of the key, if that leaves a mark. */
  readonly lastingRow?: string | undefined
  readonly identity: Input["identity"]
  /** Makes a step store the key. `decoded` is given before a handler can change the message. */
  readonly begin: (draft: Draft, decoded: Tagged | undefined) => void
  /** Call it if the call ends without a step. */
  readonly release: () => void
}

export interface WaitingCall extends Call {
  /** Undefined for a part of a transaction, which answers its coordinator itself. */
  readonly delivery: Delivery | undefined
  key: CallKey | undefined
  /** The running steps that wait for this call, by which a deadlock is found. */
  blocked: ReadonlyArray<string> | undefined
  /** The lease of the virtual actor that calls. */
  readonly holder: Holder | undefined
}

/**
 * An entry of a mailbox. The core does not ask of which kind it is: each kind brings its own part of the step, and decides
 * what becomes of it after a refusal or a crash. `Item` has the usual answers.
 */
export interface MailboxItem extends Handled {
  /** The message itself, if the runtime has made it at this node. */
  readonly decoded?: Tagged
  readonly call: WaitingCall | undefined
  /** The number of its attempts that have crashed at this activation. */
  readonly crashes: number
  /** True if it is an operator's, and so passes all waiting items. */
  readonly isUrgent?: boolean
  /** True if it runs without waking its actor: see `ProbeItem.ts`. */
  readonly isProbe?: boolean
  /** True if it is not stored and ends with its host, so that it cannot crash the next one. */
  readonly isTransient?: boolean
  /** The monotonic time at which it was first at the head of the mailbox. */
  firstTurnAt: number | undefined
  /** Set when it has left its actor, which happens once. */
  hasEnded: boolean
  /** Returns why the item itself cannot begin, if there is a reason. */
  admit?(actor: Actor): Admission | undefined
  /** Its attempt has crashed. */
  onCrash(actor: Actor, cause: Cause.Cause<unknown>): void
  /** The node has refused its step. */
  onRefusal(actor: Actor, refusal: Refused): void
  /** It will not be tried again soon. Returns false if it has to come again, because its dead letter cannot be stored. */
  giveUp(actor: Actor, cause: string, pauseMillis?: number): boolean
  /** It has left its actor without a step. Tells whoever has offered it. */
  onDeclined(reason: records.Refusal, detail: string, ground?: records.Ground): void
}

/** A call or a send, as it arrives from its sender. */
export interface Arrival extends MailboxItem {
  readonly message: records.Value
  readonly delivery: Delivery
  readonly body: records.BodyOf<"Message">
}

export interface MailboxView {
  readonly length: number
  /** The number of waiting calls. */
  readonly calls: number
  /** Returns the next items. */
  peek(count: number): ReadonlyArray<MailboxItem>
  /** Removes the items that match, and returns them. Each must then be declined. */
  extract(matches: (item: MailboxItem) => boolean): ReadonlyArray<MailboxItem>
}

/** An activation that has ended, and whose finalizers have not. `since` is a monotonic time. */
export interface Stopping {
  readonly actor: Subject
  readonly since: number
  /** True if an operator has let the actor wake without waiting for them. */
  readonly isAbandoned: boolean
}

/** The hooks through which an item that fails asks the features. They are a part of `Feature`. */
export interface FailureHooks {
  /** The supervision has no attempt left. Returns true if the feature has ended the item. Otherwise it becomes a dead letter. */
  onExhausted?(actor: Actor, item: MailboxItem, cause: string): boolean
  /**
   * The step makes its message a dead letter. May return its key, unless it replaces the one with the key `earlier`. If this
   * throws, the message is declined instead.
   */
  onDeadLetter?(draft: Draft, letter: records.DeadLetterRow, earlier?: string): string | undefined
}

/** An actor that is in memory at its owner. */
export interface Actor extends Subject {
  readonly services: { readonly features: ReadonlyArray<FailureHooks> }
  /** The actor as logs and errors name it. */
  readonly name: string
  readonly status: Status
  /** The item that holds the mailbox, from its first turn through all its waits and attempts. */
  readonly current: MailboxItem | undefined
  /** The monotonic time since which that item or the load of the actor holds the mailbox. */
  readonly busySince: number | undefined
  /** True if no message is queued or running and every step is committed. Unloading the actor then loses nothing. */
  readonly canSleep: boolean
  /** True if `onWake` has had its turn in this activation. */
  isAwake: boolean
  /** Why this node cannot run the actor. Its messages are then declined with `refusal`. */
  readonly problem: string | undefined
  readonly refusal: records.Refusal
  readonly mailbox: MailboxView
  readonly memory: {
    /** Set while its last step is prepared, and neither applied nor dropped. */
    readonly prepared: object | undefined
    /** The row after the last step, which may not be durable yet, and the sequence number of that step. */
    readonly row: records.ActorRow
    readonly ticket: number
    outboxFullSince: number | undefined
    readonly retriesRestUntil: number
  }
  offer(item: MailboxItem): void
  /** Lets `onWake` run, unless it has. The runtime also loads actors for its own work, which does not count as a wake. */
  wake(): void
  /** Calls a function as soon as the row has been read. The actor does not sleep before that. */
  whenLoaded(f: () => void): void
  /** Makes the actor refuse all messages until its next activation. */
  fail(problem: string, cause?: Cause.Cause<unknown>): void
  /** Ends an item whose step has been submitted, or that needs none. */
  finish(item: MailboxItem): void
  /** Ends an item without a step. A caller gets the refusal. A stored message stays where it is, and comes again. */
  decline(item: MailboxItem, reason: records.Refusal, detail: string, ground?: records.Ground): void
  /** Takes a step for an item that runs no handler and leaves the state as it is. `edit` fills the draft. */
  commit(item: MailboxItem, edit: (draft: Draft) => void): Result
  /** Applies the step that the actor has prepared, or drops it. The actor must be loaded. Its mailbox then continues. */
  endPrepared(step: PreparedStep | undefined, ending: Ending): void
  /** Holds the mailbox until `delay` ends. If that returns true, the item is tried again. An operator can interrupt it. */
  retryAfter(item: MailboxItem, delay: Effect.Effect<boolean>, otherwise: () => void): void
  /** Makes an item the next one after a while, during which the mailbox continues. Only one item can wait in this way. */
  retryLater(item: MailboxItem, millis: number): void
}
