import { Effect, Layer } from "effect"
import { Storage } from "synod/storage/Storage"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "./nodesSupport.js"

const open = Effect.flatMap(Storage, (storage) => storage.open({ cluster: "c", node: "a" }))

it("a kill can lose a frame that a slow disk has not acknowledged", async () => {
  const kept = new Set()
  const program = Effect.gen(function*() {
    const a = yield* (yield* Nodes.make()).start("a", Layer.empty)
    yield* a.setDiskFaults({ delay: { min: 150, max: 150 } })
    yield* a.run(Effect.map(open, (journal) => journal.unsafeAppend([Uint8Array.of(1)], () => {})))
    yield* Effect.delay(a.restart(), 100)
    kept.add((yield* a.run(open)).recovered.frames.length)
  })
  for (let seed = 1; seed <= 12; seed++) await simulate(program, seed)
  expect(kept).toEqual(new Set([0, 1]))
})
