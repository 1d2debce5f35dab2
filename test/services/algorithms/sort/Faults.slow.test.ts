/** Sorts on simulated nodes that restart or lose their links. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { Reader } from "synod/network/Bytes"
import * as Datasets from "synod/services/algorithms/Datasets"
import * as DistributedSort from "synod/services/DistributedSort"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { ScratchFiles } from "../../../../src/services/algorithms/internal/sort/scratchFile.js"
import { it } from "../../../simulated.js"

const names = ["a", "b", "c"]
const numbers = (first: number) => Float64Array.from({ length: 60 }, (_, i) => first + (i * 7) % 60)

/** `readMillis` delays the read of a whole split at c. */
const start = (readMillis = 0) =>
  Effect.gen(function*() {
    const datasets = Datasets.memory([100, 200].map((first) => [`${first}`, new Uint8Array(numbers(first).buffer)]))
    const slow: Datasets.Datasets = {
      ...datasets,
      read: (name, at, length) => Effect.delay(datasets.read(name, at, length), length === 160 ? readMillis : 0)
    }
    const cluster = yield* Nodes.make()
    const [a, b, c] = yield* Effect.forEach(
      names,
      (node) =>
        cluster.start(node, DistributedSort.layer({ node, nodes: names, datasets: node === "c" ? slow : datasets }))
    )
    const sort = (first: number) =>
      Effect.gen(function*() {
        const job = DistributedSort.run({ kind: "float64", input: `${first}`, output: `sorted ${first}` })
        const { attempts } = yield* Effect.timeout(a!.run(job), "2 minutes")
        const bytes = yield* datasets.read(`sorted ${first}`, 0, 480)
        expect(new Float64Array(bytes.slice().buffer)).toEqual(numbers(first).sort())
        return attempts
      })
    return { a: a!, b: b!, c: c!, cluster, datasets, sort }
  })

it.sim(
  "the job of a restarted coordinator is not taken for its earlier one",
  { seeds: 4 },
  Effect.gen(function*() {
    const { a, b, c, cluster, sort } = yield* start()
    yield* cluster.cut([b, c], a, { oneWay: true })
    yield* Effect.forkChild(Effect.ignore(sort(100)))
    yield* Effect.sleep(100)
    yield* a.restart()
    yield* cluster.heal
    yield* sort(200)
  })
)

it.sim(
  "a sort ends after two workers have given up their frames to each other",
  { seeds: 2 },
  Effect.gen(function*() {
    const { b, c, cluster, sort } = yield* start()
    yield* cluster.cut(b, c)
    const job = yield* Effect.forkChild(sort(100))
    yield* Effect.sleep("15 seconds")
    yield* cluster.heal
    expect(yield* Fiber.join(job)).toBeGreaterThan(1)
  })
)

it.sim(
  "a sort ends if a worker crashes after its report, and before its frames arrive",
  { seeds: 2 },
  Effect.gen(function*() {
    const { b, c, cluster, sort } = yield* start()
    yield* cluster.cut(c, b, { oneWay: true })
    const job = yield* Effect.forkChild(sort(100))
    yield* Effect.sleep("1 second")
    yield* c.kill
    expect(yield* Fiber.join(job)).toBeGreaterThan(1)
  })
)

it.sim(
  "the others wait for a worker that reads slowly",
  { seeds: 2 },
  Effect.gen(function*() {
    const { sort } = yield* start(45_000)
    expect(yield* sort(100)).toBe(1)
  })
)

it.sim(
  "of two sorts to one output at the same time, one result stays whole",
  { seeds: 2 },
  Effect.gen(function*() {
    const { a, b, datasets } = yield* start()
    const job = (input: string) => DistributedSort.run({ kind: "float64", input, output: "out" })
    yield* Effect.all([a.run(job("100")), b.run(job("200"))], { concurrency: 2 })
    const found = new Float64Array((yield* datasets.read("out", 0, 480)).slice().buffer)
    expect([numbers(100).sort(), numbers(200).sort()]).toContainEqual(found)
  })
)

it.sim(
  "a sort does not depend on what its process has decoded before",
  { seeds: 1 },
  Effect.gen(function*() {
    const { a } = yield* start()
    for (let i = 0; i < 8; i++) {
      new Reader(new Uint8Array(101)).raw(101) // short copies share an array
      yield* a.run(DistributedSort.run({ kind: "float64", input: "100", output: "out", algorithm: "merge" }))
    }
  })
)

it.sim(
  "a worker that still opens the files of one job when the next one begins sorts the next one, and closes all files",
  { seeds: 2 },
  Effect.gen(function*() {
    const input = (first: number) => Float64Array.from({ length: 600 }, (_, i) => first - i)
    const datasets = Datasets.memory([1_000, 2_000].map((first) => [`${first}`, new Uint8Array(input(first).buffer)]))
    const delays = [500]
    const files = new Set<Uint8Array>()
    const open = Effect.sync(() => {
      const file = new Uint8Array(10_000)
      files.add(file)
      return {
        read: (at: number, bytes: Uint8Array) => Effect.sync(() => bytes.set(file.subarray(at, at + bytes.length))),
        write: (at: number, bytes: Uint8Array) => Effect.sync(() => file.set(bytes, at)),
        clear: Effect.void,
        close: Effect.sync(() => void files.delete(file))
      }
    })
    const cluster = yield* Nodes.make()
    const [a] = yield* Effect.forEach(["a", "b"], (node) =>
      cluster.start(
        node,
        Layer.provide(
          DistributedSort.layer({ node, nodes: ["a", "b"], datasets, memory: 2_048 }),
          Layer.succeed(ScratchFiles, { open: () => Effect.delay(open, node === "b" ? delays.pop() ?? 0 : 0) })
        )
      ))
    const sort = (input: string) => a!.run(DistributedSort.run({ kind: "float64", input, output: "out" }))
    yield* Effect.forkChild(Effect.ignore(sort("1000")))
    yield* Effect.sleep(100)
    yield* a!.stop
    yield* a!.restart()
    yield* sort("2000")
    expect(new Float64Array((yield* datasets.read("out", 0, 4_800)).slice().buffer)).toEqual(input(2_000).sort())
    yield* Effect.sleep("1 second")
    expect(files.size).toBe(0)
  })
)
