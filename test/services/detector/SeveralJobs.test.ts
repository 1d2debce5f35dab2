/** Calls of `whileLeading` that overlap at one node. */
import { Effect, Layer, Schedule } from "effect"
import { KeyValue, LeaderElection } from "synod"
import { expect } from "vitest"
import { start, story } from "../lock/fencing.js"

const byStore = Layer.provideMerge(
  LeaderElection.layerConsensus(Effect.map(KeyValue.KeyValue, ({ replica }) => replica)),
  KeyValue.layer
)
const { whileLeading } = LeaderElection

const atEach = Effect.fnUntraced(function*(program) {
  const { nodes } = yield* start("raft", byStore)
  yield* Effect.sleep("10 seconds")
  for (const { name, run } of nodes) yield* Effect.forkChild(run(program(name)))
  yield* Effect.sleep("90 seconds")
})

story("without a fault, a daily job runs once, although another job begins later", function*() {
  const runs: Array<string> = []
  const daily = (job) => Effect.repeat(whileLeading(() => job), Schedule.spaced("1 day"))
  yield* atEach((name) =>
    Effect.all([
      daily(Effect.sync(() => runs.push(name))),
      Effect.delay(daily(Effect.void), "20 seconds")
    ], { concurrency: 2 })
  )
  expect(runs).toHaveLength(1)
})

for (const seconds of [1, 10]) {
  story(`failed work moves on beside a job that is repeated every ${seconds} s`, function*() {
    const starts: Array<string> = []
    const work = (name) =>
      Effect.suspend(() => starts.push(name) === 1 ? Effect.delay(Effect.fail("down"), "5 seconds") : Effect.never)
    yield* atEach((name) =>
      Effect.all([
        Effect.ignore(whileLeading(() => work(name))),
        Effect.repeat(whileLeading(() => Effect.void), Schedule.spaced(seconds * 1_000))
      ], { concurrency: 2 })
    )
    expect(starts).toHaveLength(2)
  })
}
