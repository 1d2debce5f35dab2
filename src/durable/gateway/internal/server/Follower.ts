/** An open stream of a client: its position in a feed, and its right to read it. */
import * as Effect from "effect/Effect"
import * as Durations from "../../../../edition/time/Durations.js"
import type { Reader } from "../feeds/readers.js"
import type { Update } from "../feeds/types.js"
import type { Access, Claim } from "./Access.js"
import type { Doubt } from "./Doubts.js"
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

/** What the first check of a stream has found. */
export interface Admission {
  readonly session: Session
  readonly claim: Claim
  readonly doubt: Doubt
  readonly hasEvents: boolean
}

export class Follower<F extends Followed = Followed> {
  /** When its access must be checked again. */
  dueAt: number
  readonly doubt: Doubt
  private readonly session: Session
  private readonly claim: Claim
  /** Whether its user may read the events of the actor. */
  private hasEvents: boolean
  private reader: Reader<unknown>
  /** The count of its doubt when the last successful `confirm` began. */
  private confirmed = 0
  /** The number of checks that have begun, and the number of the one that has decided `hasEvents`. */
  private checks = 0
  private decisive = 0

  constructor(
    readonly feed: F,
    private readonly readerOf: (hasEvents: boolean, after?: number) => Reader<unknown>,
    /** Turns the errors of a read into failures that a client may see. */
    private readonly hide: <A>(read: Effect.Effect<A, unknown>) => Effect.Effect<A, Failure>,
    private readonly access: Access,
    { claim, doubt, hasEvents, session }: Admission
  ) {
    this.dueAt = session.dueAt()
    this.doubt = doubt
    this.session = session
    this.claim = claim
    this.hasEvents = hasEvents
    this.reader = readerOf(hasEvents)
  }

  /** True from a recheck of its actor until a check that has begun after it succeeds. */
  get isInDoubt(): boolean {
    return this.doubt.count > this.confirmed
  }

  /** Access can change while `next` waits for an update. */
  maySend(update: Update): boolean {
    return !this.isInDoubt && (update._tag !== "Events" || this.hasEvents)
  }

  /** See `Reader.poll`. Only `next` can tell why a feed has ended. */
  poll(): ReadonlyArray<Update> | undefined {
    return this.feed.problem === undefined ? this.reader.poll() : undefined
  }

  /** Returns the next updates, which may be none. */
  next(): Effect.Effect<ReadonlyArray<Update>, Failure> {
    return this.hide(Effect.suspend(this.reader.next))
  }

  /** Goes back before an update that was not sent. A watcher gets a fresh view. */
  rewind(update: Update): void {
    this.reader = this.readerOf(this.hasEvents, update._tag === "Events" ? update.after : undefined)
  }

  /** Checks its access now, and fails if that has ended. */
  confirm(): Effect.Effect<void, Failure> {
    const { count } = this.doubt
    return Effect.map(this.check(), () => {
      this.confirmed = count
    })
  }

  /** Waits until `dueAt`, and fails if access has ended. */
  review(): Effect.Effect<void, Failure> {
    const wait = Durations.sleep(Math.max(1, Math.ceil(this.dueAt - this.access.clocks.now())))
    return Effect.map(Effect.flatMap(wait, () => this.check()), () => {
      this.dueAt = this.session.dueAt()
    })
  }

  /** A watcher who gains or loses the events continues with a fresh view. Of two checks, the one that began later counts. */
  private check(): Effect.Effect<void, Failure> {
    const number = ++this.checks
    return Effect.map(this.access.confirm(this.session, this.claim), (hasEvents) => {
      if (number < this.decisive) return
      this.decisive = number
      if (hasEvents === this.hasEvents) return
      this.hasEvents = hasEvents
      this.reader = this.readerOf(hasEvents)
    })
  }
}
