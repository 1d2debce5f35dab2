import { Effect, Stream } from "effect"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { call, puppet, range, story, together } from "./stage.js"

story("a query in a handler sees the earlier steps of its actor, although their commits are slow", function*({ host }) {
  const Pad = puppet(
    "Pad",
    {
      count: () =>
        Effect.map(Stream.runCollect(DurableActors.find(Pad, "size")), ([one]) => `${one?.state.length ?? 0}`)
    },
    { indexes: { size: (notes) => notes.length } }
  )
  const a = yield* host("a", [Pad])
  expect((yield* a.run(together(range(3), () => call(Pad, "x", "count")))).toSorted()).toEqual(["0", "1", "2"])
})
