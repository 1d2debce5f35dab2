import * as Effect from "effect/Effect"
import * as Network from "synod/network/Network"
import * as Datasets from "synod/services/algorithms/Datasets"
import * as DistributedSort from "synod/services/DistributedSort"
import { expect, it } from "vitest"

it("a node still sorts after more jobs than it can have requests in progress", () => {
  const datasets = Datasets.memory([["input", new Uint8Array(16)], ["odd", new Uint8Array(1)]])
  const sort = (input: string) => DistributedSort.run({ kind: "float64", input, output: "output" })
  return Effect.gen(function*() {
    // a job that fails is the fastest
    for (let job = 0; job < 65_536; job++) yield* Effect.exit(sort("odd"))
    yield* Effect.sleep(1)
    expect((yield* sort("input")).elements).toBe(2)
  }).pipe(
    Effect.provide(DistributedSort.layer({ node: "a", nodes: ["a"], datasets })),
    Effect.provide(Network.layerMemory()),
    Effect.runPromise
  )
}, 60_000)
