import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Identity } from "synod/node/internal/identity/Identity"
import { contains, markOf } from "synod/node/internal/identity/rules"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../storage/support.js"

it.scopedLive("a folder stays the same disk through a checkpoint of an earlier release, and another one does not", () =>
  Effect.gen(function*() {
    let lifetimes = 0
    const run = (directory: string) =>
      Effect.gen(function*() {
        const journal = yield* (yield* Storage.Storage).open({ node: "a", cluster: "c" })
        const identity = new Identity(journal, ++lifetimes, [])
        yield* journal.append(identity.frame())
        yield* journal.checkpoint(Uint8Array.of(0), identity.position)
        return { ...identity.disk, position: identity.position }
      }).pipe(Effect.scoped, Effect.provide(Storage.layerFile({ directory, segmentBytes: 4_096 })))
    const [own, other] = [yield* temporary, yield* temporary]
    const mark = markOf(yield* run(own))
    yield* run(other)
    expect([contains(yield* run(own), mark), contains(yield* run(other), mark)]).toEqual([true, false])
  }))
