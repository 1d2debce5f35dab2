/** The order in which the tasks of a worker take effect. */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Scheduler from "effect/Scheduler"
import * as NodeId from "synod/core/NodeId"
import { requestId } from "synod/core/Protocol"
import * as Network from "synod/network/Network"
import * as Datasets from "synod/services/algorithms/Datasets"
import type { Plain } from "../../../../src/protocols/sort/Splitters.js"
import type { Task } from "../../../../src/protocols/sort/Words.js"
import * as Tasks from "../../../../src/services/algorithms/internal/sort/tasks.js"

const node = NodeId.make("a")
const details = JSON.stringify({ isExternal: false, kind: "float64", input: "in", output: "out", length: 2 })

const wanted = (job: number, task: Task<Plain>) =>
  ({
    _tag: "Wanted",
    coordinator: node,
    order: { job: requestId(1, job), attempt: 1, workers: [node], algorithm: "sample", parts: 1, details, task }
  }) as const

/** Returns the result of a shuffle whose job began while the end of the last one had yielded after `steps`. */
const shuffledAfter = (steps: number) =>
  Effect.gen(function*() {
    let left = Infinity
    const shouldYield = () => left-- === 0 && 1
    const scheduler = new Proxy(Context.get(Context.empty(), Scheduler.Scheduler), {
      get: (usual, key): unknown => key === "shouldYield" ? shouldYield : Reflect.get(usual, key)
    })
    const results = yield* Queue.unbounded<string>()
    const handle = yield* Effect.provideService(
      Tasks.make({
        node,
        datasets: Datasets.memory([["in", new Uint8Array(Float64Array.of(2, 1).buffer)]]),
        folder: "unused",
        memory: 2_048,
        patience: 1_000,
        tell: ({ result }) => void Queue.offerUnsafe(results, result._tag)
      }),
      Scheduler.Scheduler,
      scheduler
    )
    handle(wanted(1, { _tag: "Sample" }))
    yield* Queue.take(results)
    left = steps
    handle({ _tag: "Over", coordinator: node })
    left = Infinity
    handle(wanted(2, { _tag: "Sample" }))
    yield* Queue.take(results)
    yield* Effect.sleep(1)
    handle(wanted(2, { _tag: "Shuffle", cuts: [] }))
    return yield* Queue.take(results)
  }).pipe(Effect.scoped, Effect.provide(Network.layerMemory()))

it.live("the end of a job leaves the next job alone, wherever its fiber yields", () =>
  Effect.gen(function*() {
    for (let steps = 0; steps < 40; steps++) expect(yield* shuffledAfter(steps), `after ${steps}`).toBe("Sorted")
  }))
