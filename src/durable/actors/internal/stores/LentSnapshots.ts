/** The snapshots that a server holds for other nodes. Each has a name that its reader has drawn, so requests may repeat. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { snapshotEnded, watched } from "./snapshots.js"
import type { ActorStoreError, ActorStoreService, Snapshot, SnapshotLevel } from "./types.js"

interface Lent {
  readonly taken: Deferred.Deferred<Snapshot, ActorStoreError>
  readonly close: () => void
}

/** A late copy of a request must not give a name another moment. So a server remembers this many names that have ended. */
const maxEnded = 1_024

export class LentSnapshots {
  private readonly lent = new Map<string, Lent>()
  private readonly ended = new Set<string>()

  constructor(
    private readonly store: ActorStoreService,
    private readonly fork: (effect: Effect.Effect<unknown>) => unknown
  ) {}

  open(name: string, level: SnapshotLevel): Effect.Effect<Snapshot, ActorStoreError> {
    return Effect.flatMap(Deferred.make<Snapshot, ActorStoreError>(), (taken) => {
      if (this.lent.has(name) || this.ended.has(name)) return this.get(name)
      const closed = new Microtask.Latch()
      this.lent.set(name, { taken, close: () => closed.openUnsafe() })
      const hold = Effect.matchCauseEffect(Effect.map(this.store.snapshot(level), watched), {
        onFailure: (cause) => Deferred.failCause(taken, cause),
        onSuccess: (snapshot) => Effect.tap(Deferred.succeed(taken, snapshot), Effect.race(snapshot.idle, closed.await))
      })
      this.fork(Effect.map(Effect.scoped(hold), () => this.close(name)))
      return Microtask.awaitDeferred(taken)
    })
  }

  get(name: string): Effect.Effect<Snapshot, ActorStoreError> {
    const one = this.lent.get(name)
    return one === undefined ? Effect.fail(snapshotEnded) : Microtask.awaitDeferred(one.taken)
  }

  close(name: string): void {
    const { ended, lent } = this
    lent.get(name)?.close()
    lent.delete(name)
    ended.add(name)
    if (ended.size > maxEnded) ended.delete(ended.values().next().value!)
  }
}
