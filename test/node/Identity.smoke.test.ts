import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { cut } from "synod/node/internal/Fragments"
import { Identity } from "synod/node/internal/identity/Identity"
import { contains, isOfUnknownOrigin, markOf } from "synod/node/internal/identity/rules"
import * as Storage from "synod/storage/Storage"
import { temporary } from "../storage/support.js"

it.live("a folder stays the same disk through a checkpoint of an earlier release, and another one does not", () =>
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

it.live("a replacement that crashes before it has written its identity is foreign only if it has records", () =>
  Effect.gen(function*() {
    const layout = Uint8Array.of(1)
    const isForeignWith = Effect.fnUntraced(function*(records: Uint8Array) {
      const storage = Storage.layerFile({ directory: yield* temporary, segmentBytes: 4_096 })
      const withJournal = (use) =>
        Effect.flatMap(Storage.Storage, ({ open }) => Effect.flatMap(open({ node: "a", cluster: "c" }), use))
          .pipe(Effect.scoped, Effect.provide(storage))
      yield* withJournal((journal) => journal.append(cut(records, 0, records.length, layout)))
      const { disk, position } = yield* withJournal((journal) => Effect.succeed(new Identity(journal, 1, [])))
      const own = { ...disk, position, isWaiting: false, declared: [] }
      return isOfUnknownOrigin(own, markOf({ ...own, id: disk.id + 1 }))
    })
    expect([yield* isForeignWith(Uint8Array.of()), yield* isForeignWith(Uint8Array.of(7))]).toEqual([false, true])
  }))
