/** A host that takes a partition reads its waiting work from the store. */
import { Effect } from "effect"
import { ActorStore } from "synod"
import { expect } from "vitest"
import { call, notes, puppet, range, story, work } from "./stage.js"

let isLossy = false

const Foreman = puppet("Foreman", {
  begin: (self) => range(20).forEach((i) => self.run(work(`finish ${i}`))),
  finish: (_, text) => isLossy ? text : Effect.never
})

story("a partition of many pages loads from a store that fails each fifth read", function*(stage) {
  isLossy = false
  const first = yield* stage.host("a", [Foreman])
  yield* first.run(call(Foreman, "ann", "begin"))
  yield* first.kill
  isLossy = true
  const second = yield* stage.host("b", [Foreman])
  yield* Effect.sleep("20 seconds")
  expect((yield* second.run(notes(Foreman, "ann"))).map(Number).sort((a, b) => a - b)).toEqual(range(20))
}, {
  partitions: 1,
  wrap: (store) => {
    let calls = 0
    const scan = (ranges) =>
      Effect.suspend(() =>
        isLossy && ++calls % 5 === 0
          ? new ActorStore.ActorStoreError({ detail: "lost" })
          : store.scan(ranges.map((range) => ({ ...range, limit: 1 })))
      )
    return { ...store, scan }
  }
})
