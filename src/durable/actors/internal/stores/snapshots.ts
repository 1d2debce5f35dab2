/** The limits of the snapshots of one node. An open snapshot keeps old rows in memory or on disk. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { ActorStoreError, type ActorStoreService, type Snapshot } from "./types.js"

export const maxSnapshots = 4

/** A snapshot ends between one and two such times after its last read. */
export const idleMillis = 60_000

export const tooManySnapshots = new ActorStoreError({
  detail: `${maxSnapshots} backups run at this node; wait until one has ended`
})

export const snapshotEnded = new ActorStoreError({
  detail: "the snapshot has ended, because nobody has read it for a minute or its node has restarted; " +
    "take the backup again"
})

/** `idle` ends when nobody reads the returned snapshot any longer. */
export const watched = ({ scan, view }: Snapshot): Snapshot & { readonly idle: Effect.Effect<void> } => {
  let isUsed = true
  return {
    view,
    scan: (ranges) =>
      Effect.suspend(() => {
        isUsed = true
        return scan(ranges)
      }),
    idle: Effect.gen(function*() {
      while (isUsed) {
        isUsed = false
        yield* Durations.sleep(idleMillis)
      }
    })
  }
}

/** Limits the number of snapshots, and ends those that are idle. An attempt that fails keeps nothing. */
export const bounded = (take: ActorStoreService["snapshot"]): ActorStoreService["snapshot"] => {
  let count = 0
  return (level) =>
    Effect.gen(function*() {
      const scope = yield* Effect.acquireRelease(Scope.make(), (one) => Scope.close(one, Exit.void))
      const close = Effect.uninterruptible(Scope.close(scope, Exit.void))
      let open: Snapshot | undefined
      const place = Effect.acquireRelease(
        Effect.suspend(() => count < maxSnapshots ? Effect.succeed(count++) : Effect.fail(tooManySnapshots)),
        () =>
          Effect.sync(() => {
            count--
            open = undefined
          })
      )
      open = yield* Effect.onError(Scope.provide(Effect.andThen(place, take(level)), scope), () => close)
      const snapshot = watched({ view: open.view, scan: (ranges) => open?.scan(ranges) ?? Effect.fail(snapshotEnded) })
      yield* Microtask.forkScoped(Effect.interruptible(Effect.andThen(snapshot.idle, close)))
      return snapshot
    })
}
