/** An open stream of a client. The sockets use `next` and `review`, which need neither a Stream nor a waiting fiber. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Update } from "../feeds/types.js"
import type { Access, Attempt } from "./Access.js"
import type { Failure, Session, Subscription } from "./types.js"

export class Follower implements Subscription {
  /** When its access must be checked again. */
  dueAt: number
  /** Returns the next updates, which may be none. */
  next: Effect.Effect<ReadonlyArray<Update>, Failure>

  constructor(
    private readonly readerOf: (after?: number) => Follower["next"],
    private readonly access: Access,
    private readonly session: Session,
    private readonly attempts: ReadonlyArray<Attempt>
  ) {
    this.dueAt = session.dueAt()
    this.next = readerOf()
  }

  /** Goes back before an update that was not sent. A watcher gets a fresh view. */
  rewind(update: Update): void {
    this.next = this.readerOf(update._tag === "Events" ? update.after : undefined)
  }

  get updates(): Stream.Stream<Update, Failure> {
    return Stream.mapConcat(Stream.repeatEffect(this.next), (updates) => updates)
  }

  get guard(): Effect.Effect<never, Failure> {
    return Effect.forever(Effect.suspend(() => this.review()))
  }

  /** Waits until `dueAt`, and fails if access has ended. */
  review(): Effect.Effect<void, Failure> {
    const { access, attempts, session } = this
    return Effect.map(access.review(session, attempts, this.dueAt), () => void (this.dueAt = session.dueAt()))
  }
}
