import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Prng from "../../../../src/core/Prng.js"
import * as Network from "../../../../src/network/Network.js"
import type { KindName } from "../../../../src/protocols/sort/Kinds.js"
import * as Datasets from "../../../../src/services/algorithms/Datasets.js"
import type { Options } from "../../../../src/services/algorithms/DistributedSort.js"
import { DistributedSort } from "../../../../src/services/algorithms/DistributedSort.js"
import { inSoak } from "../../../scale.js"

const random = Prng.make(11)
const doubles = Float64Array.from(
  { length: 20_000 },
  (_, i) => i % 50 === 0 ? [Number.NaN, -0, 0, 7][(i / 50) % 4]! : random.below(1_000_000) - 500_000
)
const bytesOf = (array: { readonly buffer: ArrayBufferLike }): Uint8Array => new Uint8Array(array.buffer)
const sorted = bytesOf(doubles.slice().sort())

const nodes = ["a", "b", "c", "d"]
/** Starts nodes in this process, each in its own Scope. The first node gets the job. */
const start = (count: number, options: Pick<Options, "datasets"> & Partial<Options>) =>
  Effect.gen(function*() {
    const lives: Array<Scope.Closeable> = []
    const sorts: Array<Context.Service.Shape<typeof DistributedSort>> = []
    for (const node of nodes.slice(0, count)) {
      const life = yield* Scope.make()
      yield* Effect.addFinalizer((exit) => Scope.close(life, exit))
      const layer = DistributedSort.layer({
        node,
        nodes: nodes.slice(0, count),
        interval: 20,
        patience: 2_000,
        ...options
      })
      const context = yield* Scope.provide(Layer.build(layer), life)
      lives.push(life)
      sorts.push(Context.get(context, DistributedSort))
    }
    return { lives, sort: sorts[0]! }
  })

const over = Effect.provide(Network.layerMemory())

describe("DistributedSort", () => {
  for (const count of [1, ...inSoak(2), 3]) {
    for (const algorithm of ["sample", "merge"] as const) {
      it.live(`${algorithm} over ${count} nodes sorts the input`, () =>
        Effect.gen(function*() {
          const datasets = Datasets.memory([["in", bytesOf(doubles)]])
          const { sort } = yield* start(count, { datasets })
          const report = yield* sort.run({ kind: "float64", input: "in", output: "out", algorithm })
          assert.deepStrictEqual(yield* datasets.read("out", 0, sorted.length), sorted)
          assert.deepInclude(report, { elements: 20_000, attempts: 1 })
          if (algorithm === "sample") assert.isAtMost(Math.max(...report.counts), (1.25 * 20_000) / count)
        }).pipe(over))
    }
  }

  it.live("sorts datasets that are empty or small, or have only equal elements", () =>
    Effect.gen(function*() {
      const inputs = [[], [3], [2, 1], Array.from({ length: 3_000 }, () => 5)]
      const datasets = Datasets.memory(inputs.map((input, i) => [`${i}`, bytesOf(Float64Array.from(input))]))
      const { sort } = yield* start(4, { datasets })
      for (const [i, input] of inputs.entries()) {
        const { counts } = yield* sort.run({ kind: "float64", input: `${i}`, output: "out" })
        const expected = bytesOf(Float64Array.from(input).sort())
        assert.deepStrictEqual(yield* datasets.read("out", 0, yield* datasets.size("out")), expected)
        if (input.length > 4) assert.isAtMost(Math.max(...counts), (2 * input.length) / 4)
      }
    }).pipe(over))

  it.live("a node that crashes in the middle is replaced", () =>
    Effect.gen(function*() {
      const memory = Datasets.memory([["in", bytesOf(doubles)]])
      const reached = yield* Latch.make(false)
      const stopped = yield* Latch.make(false)
      // b is stopped while it reads its split
      const datasets: Datasets.Datasets = {
        ...memory,
        read: (name, at, length) =>
          length > 1_000 && at > 0
            ? Effect.andThen(reached.open, stopped.whenOpen(memory.read(name, at, length)))
            : memory.read(name, at, length)
      }
      const { lives, sort } = yield* start(3, { datasets, patience: 25 })
      const job = yield* Effect.forkChild(sort.run({ kind: "float64", input: "in", output: "out" }))
      yield* reached.await
      yield* Scope.close(lives[1]!, Exit.void)
      yield* stopped.open
      const { attempts, counts } = yield* Fiber.join(job)
      assert.isAtLeast(attempts, 2)
      assert.strictEqual(counts.length, 2)
      assert.deepStrictEqual(yield* memory.read("out", 0, sorted.length), sorted)
    }).pipe(over))

  it.live("data that do not fit into memory are sorted in files, and equal records keep their order", () =>
    Effect.gen(function*() {
      const records = new Uint8Array(3_000 * 100)
      for (let i = 0; i < 3_000; i++) {
        records[i * 100] = random.below(20)
        new DataView(records.buffer).setUint32(i * 100 + 50, i)
      }
      const datasets = Datasets.memory([["in", records]])
      const { sort } = yield* start(2, { datasets, memory: 100_000 })
      yield* sort.run({ kind: "record100", input: "in", output: "out" })
      const view = new DataView((yield* datasets.read("out", 0, records.length)).slice().buffer)
      const places = Array.from(
        { length: 3_000 },
        (_, i) => view.getUint8(i * 100) * 10_000 + view.getUint32(i * 100 + 50)
      )
      assert.deepStrictEqual(places, places.toSorted((a, b) => a - b))
      assert.strictEqual(new Set(places).size, 3_000)
    }).pipe(over))

  it.live("a failed job reports the reason, and leaves no output", () =>
    Effect.gen(function*() {
      const datasets = Datasets.memory([["odd", new Uint8Array(12)], ["in", bytesOf(doubles)]])
      let written = "in"
      const full: Datasets.Datasets = {
        ...datasets,
        write: (name) => Effect.fail(new Datasets.DatasetError({ name: written = name, code: "ENOSPC" }))
      }
      const { sort } = yield* start(2, { datasets: full })
      const run = (kind: KindName, input: string) => Effect.flip(sort.run({ kind, input, output: "out" }))
      assert.include((yield* run("float64", "gone")).message, "ENOENT")
      assert.include((yield* run("float64", "odd")).message, "not a multiple of the size of float64")
      assert.include((yield* run("float64", "in")).message, "ENOSPC")
      assert.strictEqual((yield* Effect.flip(datasets.size("out"))).code, "ENOENT")
      assert.strictEqual((yield* Effect.flip(datasets.size(written))).code, "ENOENT")
    }).pipe(over))

  it.live("datasets that throw fail the job", () =>
    Effect.gen(function*() {
      const datasets = Datasets.memory([["in", bytesOf(doubles)]])
      const thrown = Effect.sync(() => {
        throw new Error("a driver broke")
      })
      const { sort } = yield* start(2, { datasets: { ...datasets, write: () => thrown } })
      const failure = yield* Effect.flip(sort.run({ kind: "float64", input: "in", output: "out" }))
      assert.include(failure.message, "a driver broke")
    }).pipe(over))

  it.live("memory for too few elements is refused before anything is written", () =>
    Effect.gen(function*() {
      const datasets = Datasets.memory([["in", new Uint8Array(8 * 4_000)]])
      const { sort } = yield* start(2, {
        datasets: { ...datasets, allocate: () => Effect.die("allocated") },
        memory: 1
      })
      const failure = yield* Effect.flip(sort.run({ kind: "float64", input: "in", output: "out" }))
      assert.include(failure.message, "1 bytes of memory are too few for 32000 bytes on 2 nodes")
    }).pipe(over))

  it.live("a stream is sorted", () =>
    Effect.gen(function*() {
      const { sort } = yield* start(2, { datasets: Datasets.memory() })
      const chunks = Array.from({ length: 100 }, (_, i) => bytesOf(doubles).subarray(i * 1_600, (i + 1) * 1_600))
      const out = yield* Stream.runCollect(sort.stream("float64", Stream.fromIterable(chunks)))
      assert.deepStrictEqual(new Uint8Array(Buffer.concat([...out])), sorted)
    }).pipe(over))

  it.live("two programs whose nodes have the same name may sort streams in one folder", () =>
    Effect.gen(function*() {
      const datasets = Datasets.memory()
      const sums = yield* Effect.forEach([1, 2], (factor) =>
        Effect.gen(function*() {
          const { sort } = yield* start(1, { datasets })
          const input = doubles.filter((value) => value > 0).map((value) => value * factor)
          const out = yield* Stream.runCollect(sort.stream("float64", Stream.make(bytesOf(input))))
          return [new Uint8Array(Buffer.concat([...out])), bytesOf(input.slice().sort())]
        }).pipe(over), { concurrency: 2 })
      for (const [found, expected] of sums) assert.deepStrictEqual(found, expected)
    }))
})
