/** Sorts of more data than the memory holds. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Prng from "../../../../src/core/Prng.js"
import * as Network from "../../../../src/network/Network.js"
import * as Datasets from "../../../../src/services/algorithms/Datasets.js"
import type { Job } from "../../../../src/services/algorithms/DistributedSort.js"
import { DistributedSort } from "../../../../src/services/algorithms/DistributedSort.js"
import { inSoak } from "../../../scale.js"

/** Sorts over nodes that have `memory` bytes each. */
const sort = (input: Uint8Array, memory: number, job: Pick<Job, "algorithm" | "kind">) =>
  Effect.gen(function*() {
    const datasets = Datasets.memory([["in", input]])
    const nodes = ["a", "b", "c"]
    const [first] = yield* Effect.forEach(
      nodes,
      (node) => Layer.build(DistributedSort.layer({ node, nodes, datasets, memory, interval: 20, patience: 2_000 }))
    )
    yield* Context.get(first!, DistributedSort).run({ ...job, input: "in", output: "out" })
    return yield* datasets.read("out", 0, input.length)
  }).pipe(Effect.scoped, Effect.provide(Network.layerMemory()))

const random = Prng.make(5)
const count = 20_000
const numbers = (at: (i: number) => number): Float64Array => Float64Array.from({ length: count }, (_, i) => at(i))
const inputs: { readonly [order: string]: Float64Array } = {
  "in no order": numbers(() => random.below(1_000_000) - 500_000),
  "in order": numbers((i) => i),
  "in reverse order": numbers((i) => -i),
  "all equal": numbers(() => 7),
  "of few values": numbers((i) => [Number.NaN, -0, 0, 1, -Infinity][i % 5]!),
  "in order but for the ends": numbers((i) => i % 1_000 === 999 ? -i : i)
}

describe("sorting with less memory than elements", () => {
  // with 53 kB for each node one merge is enough, and 4 kB need several merges in succession
  for (const memory of [...inSoak(53_000), 4_400]) {
    for (const [order, input] of Object.entries(inputs)) {
      it.live(`numbers ${order}, with ${memory} bytes a node`, () =>
        Effect.map(
          sort(new Uint8Array(input.buffer), memory, { kind: "float64" }),
          (output) => assert.deepStrictEqual(output, new Uint8Array(input.slice().sort().buffer))
        ))
    }

    it.live(`equal records keep their order, with ${memory * 5} bytes a node`, () =>
      Effect.gen(function*() {
        const records = new Uint8Array(count * 16)
        const view = new DataView(records.buffer)
        for (let i = 0; i < count; i++) view.setUint32(i * 16, random.below(9))
        for (let i = 0; i < count; i++) view.setUint32(i * 16 + 12, i)
        for (const algorithm of ["sample", "merge"] as const) {
          const output = yield* sort(records, memory * 5, { kind: "record16:8", algorithm })
          const sorted = new DataView(output.slice().buffer)
          const places = Array.from(
            { length: count },
            (_, i) => sorted.getUint32(i * 16) * count + sorted.getUint32(i * 16 + 12)
          )
          assert.deepStrictEqual(
            places,
            places.toSorted((a, b) => a - b)
          )
          assert.strictEqual(new Set(places).size, count)
        }
      }))
  }
})
