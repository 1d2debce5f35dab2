/**
 * An open stream of a client: its position in a feed, and its right to read it.
 *
 * A view or an event leaves only if the premises of the latest check still held after it was read, or if `authorize` has
 * allowed the stream again since then.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Durations from "../../../../time/Durations.js"
import type { Reader } from "../feeds/readers.js"
import type { Update } from "../feeds/types.js"
import type { Rights } from "./Access.js"
import type { Doubt } from "./Doubts.js"
import type { Grounds } from "./Premises.js"
import type { Failure, Session } from "./types.js"

/** A feed, or the seat of a client in a room. */
export interface Followed {
  /** Undefined until it knows its actor. */
  readonly revision: unknown
  /** Why it has ended. */
  readonly problem: unknown
  /** Calls a function once, when it moves or ends. */
  listen(listener: () => void): void
  unlisten(listener: () => void): void
}

/** What the first check of a stream has found, and how to repeat it. */
export interface Admission {
  readonly session: Session
  readonly doubt: Doubt
  readonly grounds: Grounds
  readonly rights: Rights
  readonly check: Effect.Effect<Rights, Failure>
}

export class Follower<F extends Followed = Followed> {
  /** When its access must be checked again. */
  dueAt: number
  readonly doubt: Doubt
  private rights: Rights
  private reader: Reader<unknown>
  /** What `poll` has taken from the reader, and has left to `next`. */
  private held: ReadonlyArray<Update> | undefined = undefined
  /** The count of its doubt when the last successful check began. */
  private confirmed = 0
  private lock: Semaphore.Semaphore | undefined = undefined

  constructor(
    readonly feed: F,
    private readonly readerOf: (rights: Rights, after?: number) => Reader<unknown>,
    /** Turns the errors of a read into failures that a client may see. */
    private readonly hide: <A>(read: Effect.Effect<A, unknown>) => Effect.Effect<A, Failure>,
    private readonly now: () => number,
    private readonly admission: Admission
  ) {
    this.dueAt = admission.session.dueAt()
    this.doubt = admission.doubt
    this.rights = admission.rights
    this.reader = readerOf(this.rights)
  }

  /** True from a recheck or a broken premise until a check that has begun after it succeeds. */
  get isInDoubt(): boolean {
    return this.doubt.count > this.confirmed
  }

  /** The rights can change while `next` waits for an update. */
  maySend(update: Update): boolean {
    const { eventsAfter = 0, hasEvents } = this.rights
    return update._tag !== "Events" || hasEvents && update.after >= eventsAfter
  }

  /** See `Reader.poll`. Only `next` can tell why a feed has ended, and can wait for a check. */
  poll(): ReadonlyArray<Update> | undefined {
    const updates = this.feed.problem === undefined ? this.reader.poll() : undefined
    const first = updates?.[0]
    // presence is not ordered with the steps of its actor, and its updates cannot be read again
    if (first?._tag !== "Events") return updates
    if (!this.isInDoubt && this.admission.grounds.areCurrent && this.maySend(first)) return updates
    this.held = updates
    return undefined
  }

  /** Returns the next updates, which may be none. */
  next(): Effect.Effect<ReadonlyArray<Update>, Failure> {
    const { held } = this
    this.held = undefined
    const read = held === undefined ? this.hide(Effect.suspend(this.reader.next)) : Effect.succeed(held)
    return Effect.tap(read, (updates) => updates.length === 0 ? Effect.void : this.clear(held === undefined))
  }

  /** Goes back before an update that was not sent. A watcher gets a fresh view. */
  rewind(update: Update): void {
    this.reader = this.readerOf(this.rights, update._tag === "Events" ? update.after : undefined)
  }

  /** Settles the doubts that have been raised so far, and fails if access has ended. */
  confirm(): Effect.Effect<void, Failure> {
    const { count } = this.doubt
    return this.isInDoubt ? this.inTurn(() => count > this.confirmed ? this.check() : Effect.void) : Effect.void
  }

  /** Waits until `dueAt`, and fails if access has ended. */
  review(): Effect.Effect<void, Failure> {
    const wait = Durations.sleep(Math.max(1, Math.ceil(this.dueAt - this.now())))
    return Effect.map(Effect.flatMap(wait, () => this.inTurn(() => this.check())), () => {
      this.dueAt = this.admission.session.dueAt()
    })
  }

  /**
   * Waits until the updates that have just been read may leave. A check that is running may be older than they are, so its
   * premises are verified too. Later doubts concern later updates, so a busy actor cannot hold the stream up for good.
   */
  private clear(isAheadOfFeed: boolean): Effect.Effect<void, Failure> {
    return this.confirm().pipe(
      Effect.flatMap(() => this.admission.grounds.verify(isAheadOfFeed)),
      Effect.flatMap(() => this.confirm())
    )
  }

  private inTurn(check: () => Effect.Effect<void, Failure>): Effect.Effect<void, Failure> {
    return (this.lock ??= Semaphore.makeUnsafe(1)).withPermits(1)(Effect.suspend(check))
  }

  /** A watcher who gains or loses the events continues with a fresh view. */
  private check(): Effect.Effect<void, Failure> {
    const { count } = this.doubt
    return Effect.map(this.admission.check, (rights) => {
      if (rights.hasEvents !== this.rights.hasEvents) this.reader = this.readerOf(rights)
      this.rights = rights
      this.confirmed = count
    })
  }
}
