/** A map in LMDB that is closed while it commits. */
import { expect, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { openLmdb } from "synod/services/consensus/internal/replica/disk/lmdb/map"
import { temporary } from "../../../../storage/support.js"

it.live("changes that wait for a commit start no other one after the map was closed", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    yield* Effect.acquireRelease(
      Effect.sync(() => vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })),
      () => Effect.sync(() => vi.useRealTimers())
    )
    const closed = yield* Effect.scoped(Effect.tap(openLmdb(folder), (map) => Effect.sync(() => {
      map.write(() => map.set("committed", "1"))
      vi.runOnlyPendingTimers()
      map.write(() => map.set("waiting", "2"))
    })))
    expect(() => vi.runOnlyPendingTimers()).not.toThrow()
    expect(yield* Effect.flip(closed.flush)).toMatchObject({ _tag: "StorageFailed" })
    const again = yield* openLmdb(folder)
    expect([again.get("committed"), again.get("waiting")]).toEqual(["1", undefined])
  }))
