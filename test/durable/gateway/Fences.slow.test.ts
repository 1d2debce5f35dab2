import { Effect } from "effect"
import { DurableActors } from "synod"
import { call, targetOf } from "synod/durable/actors/internal/calls/calls"
import { originOfOrdered } from "synod/durable/actors/internal/rows/origins"
import { expect } from "vitest"
import { outcomeOf, puppet, range, request, story } from "../actors/stage.js"

story("a partition keeps its newest 2,048 fences, also through a crash", function*({ host, keys }) {
  const Pad = puppet("Pad")
  const a = yield* host("a", [Pad])
  const send = (order) =>
    Effect.flatMap(
      DurableActors.DurableActors,
      (node) =>
        outcomeOf(call(targetOf(node, Pad, "x"), request("pass"), "ask", {}, { outsideOrigin: originOfOrdered(order) }))
    )
  yield* a.run(send("oldest.5.fence"))
  yield* a.run(Effect.forEach(range(2_048), (i) => send(`c${i}.5.fence`), { concurrency: 256 }))
  yield* Effect.all([a.kill, a.restart(), Effect.sleep(5_000)])
  expect((yield* keys("counters")).filter((key) => key.startsWith("~fence/"))).toHaveLength(2_048)
  expect(yield* a.run(Effect.forEach(["oldest.4", "c0.4", "c0.6"], send))).toEqual(["", "Unreachable", ""])
}, { partitions: 1 })
