/**
 * The export of a store. It ends the epoch of each partition, reads the rows, and checks that no later epoch has begun.
 * Nobody can have written in between, so the rows are those of one moment. Only then does it write `End`.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { isImporter } from "../../../../protocols/durable-actors/Imports.js"
import type { ActorStoreService } from "../types.js"
import { areEqual, claim, type Failure, idle, inUse, pagesOf, viewOf } from "./access.js"
import { ActorArchiveError } from "./error.js"
import { type Frame, makeEncoder } from "./format.js"

export const exportOf = (store: ActorStoreService): Stream.Stream<Uint8Array, Failure> =>
  Stream.unwrap(Effect.gen(function*() {
    const before = yield* idle(store)
    if (before.some(({ owner }) => isImporter(owner))) {
      const detail = "an import into this store has not been completed; run the import again"
      return yield* new ActorArchiveError({ reason: "Incomplete", detail })
    }
    if (Option.isNone(yield* Stream.runHead(pagesOf(store)))) {
      const detail = "no node has used this store, so it has nothing to export; check its folder, database and schema"
      return yield* new ActorArchiveError({ reason: "Unused", detail })
    }
    const fenced = yield* claim(store, before, "")
    const end = Effect.flatMap(
      viewOf(store),
      ({ partitions }) => areEqual(fenced, partitions) ? Effect.succeed<Frame>({ _tag: "End" }) : inUse
    )
    return Stream.make<[Frame]>({ _tag: "Epochs", epochs: fenced.map(({ epoch }) => epoch) }).pipe(
      Stream.concat(pagesOf(store)),
      Stream.concat(Stream.fromEffect(end)),
      Stream.map(makeEncoder())
    )
  }))
