/**
 * The entries of a mailbox that are not plain user messages. Users cannot create them, because the runtime checks their
 * class, not only their tag.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Address, Terminated } from "../DeathWatch.js"
import { Answered } from "../declare/internal/Answered.js"
import type { Deadlines } from "./Deadlines.js"
import { isRequest } from "./DeclaredFailures.js"
import type { Ring } from "./Ring.js"
import type { Tagged } from "./types.js"

export { Answered }

const none = Symbol("synod/later")

/** Returns the next state without an answer. */
export const later = <S>(next: S): Answered<never, S> => new Answered(none as never, next)

export const isLater = (answered: Answered<unknown, unknown>): boolean => answered.value === none

/**
 * Returns whether a handler's result is an Effect or an `Answered`. `Answered` has the type id of an Effect, so that
 * the hot path needs only one test.
 */
export const isSpecial = (result: object): boolean => Effect.TypeId in result

export const askTag = "synod/Ask"
export const noteTag = "synod/Note"

/** An asked actor, on this node or on another. */
export interface Target {
  readonly address: Address
  readonly status: number
  readonly asking: Ask | undefined
  readonly extras: TargetExtras | undefined
}

/** The parts of `Extras` that asks and the search for cycles read. */
interface TargetExtras {
  readonly owed: Map<Tagged, Ring<Ask>>
  readonly lapsed: WeakSet<Tagged>
  readonly receivers: ReadonlySet<Target> | undefined
  readonly attended: Target | undefined
  readonly starter: object | undefined
}

/** A request that waits for its answer. Meanwhile it is in the deadline list of its timeout. */
export class Ask implements Tagged {
  readonly _tag = askTag
  pending = true
  /** Whether a handler has begun with it, or it has left for another node. */
  mayHaveRun = false
  /** The actor in which the asker runs. */
  owner: Target | undefined = undefined
  stashed = false
  /** Whether `self.reply` has answered it. Another answer is then a dead letter. */
  answered = false
  /** Whether another actor answers it. */
  isForwarded = false
  /**
   * `held` while it takes a place in a mailbox or stash that it gives up when its asker leaves, and `vacated` afterwards,
   * until it is removed from there. See `Capacity.ts`.
   */
  place: "held" | "vacated" | undefined = undefined
  isObserved = false
  before: Ask | undefined = undefined
  after: Ask | undefined = undefined
  constructor(
    /** The asked actor. A router replaces itself with the routee that it chose. */
    public target: Target,
    readonly message: Tagged,
    public resume: (exit: Exit.Exit<unknown, unknown>) => void,
    /** The waiting fiber, if it can be interrupted. */
    readonly asker: { readonly isInterrupted: () => boolean } | undefined,
    readonly deadlines: Deadlines<Ask>,
    readonly deadline: number
  ) {}

  /** Returns whether the asker still waits for the answer. */
  isWanted(): boolean {
    return this.pending && !(this.asker !== undefined && this.asker.isInterrupted())
  }

  /** Ends the ask. Returns false if it had already ended. */
  end(exit: Exit.Exit<unknown, unknown>): boolean {
    if (!this.pending) return false
    this.pending = false
    this.deadlines.remove(this)
    this.resume(exit)
    return true
  }
}

/**
 * A message whose sender needs to know whether it was handled. A request ends with its answer. Any other message ends
 * when its handler has returned without stashing it.
 */
export class Delivery extends Ask {
  /** Whether its handler has begun, and has not stashed it. */
  isStarted = false

  /** Called when its handler has returned a state. */
  handled(): void {
    if (this.isStarted && !isRequest(this.message)) this.end(Exit.void)
  }
}

/** Marks the prototypes of requests whose answer is a stream. See `streams.ts`. */
export const streamMark = Symbol.for("synod/StreamRequest")

/** Whether the handler of this entry has an asker, which can receive a failure and can stop waiting. */
export const isAsked = (entry: Tagged | undefined): entry is Ask =>
  entry instanceof Ask && (!(entry instanceof Delivery) || isRequest(entry.message))

/**
 * A message from the runtime: a timer tick, the termination of a watched actor, or the result of `pipe`. `open` returns
 * the user's message, or undefined if it is outdated.
 */
export class Note implements Tagged {
  readonly _tag = noteTag
  /** The user's message, after `open` was called. */
  message: Tagged | undefined = undefined
  constructor(readonly open: () => Tagged | undefined, readonly handled?: () => void) {}
}

/** The note of a timer. It is stashed as a whole, so that its timer can still be cancelled. */
export class Tick extends Note {
  isStashed = false
}

export type Watcher = (terminated: Terminated) => void
