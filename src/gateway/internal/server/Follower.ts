/** An open stream of a client: its position in a feed, and its right to read it. */
import * as Effect from "effect/Effect"
import type { Reader } from "../feeds/readers.js"
import type { Update } from "../feeds/types.js"
import type { Access, Attempt } from "./Access.js"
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

export class Follower<F extends Followed = Followed> {
  /** When its access must be checked again. */
  dueAt: number
  private reader: Reader<unknown>
  /** The count of its doubt when the last successful `confirm` began. */
  private confirmed = 0

  constructor(
    readonly feed: F,
    private readonly readerOf: (after?: number) => Reader<unknown>,
    /** Turns the errors of a read into failures that a client may see. */
    private readonly hide: <A>(read: Effect.Effect<A, unknown>) => Effect.Effect<A, Failure>,
    private readonly access: Access,
    private readonly session: Session,
    private readonly attempts: ReadonlyArray<Attempt>,
    readonly doubt: Doubt
  ) {
    this.dueAt = session.dueAt()
    this.reader = readerOf()
  }

  /** True from a recheck of its actor until a check that has begun after it succeeds. */
  get isInDoubt(): boolean {
    return this.doubt.count > this.confirmed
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
    this.reader = this.readerOf(update._tag === "Events" ? update.after : undefined)
  }

  /** Checks its access now, and fails if that has ended. */
  confirm(): Effect.Effect<void, Failure> {
    const { access, attempts, doubt: { count }, session } = this
    return Effect.map(access.confirm(session, attempts), () => void (this.confirmed = count))
  }

  /** Waits until `dueAt`, and fails if access has ended. */
  review(): Effect.Effect<void, Failure> {
    const { access, attempts, session } = this
    return Effect.map(access.review(session, attempts, this.dueAt), () => void (this.dueAt = session.dueAt()))
  }
}
