/** The generator on real time, against targets that cost nothing. */
import { Effect, Layer } from "effect"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { Benchmark } from "synod/lab"
import { Timeline, Totals } from "synod/lab/benchmark/internal/figures"
import { generate } from "synod/lab/benchmark/internal/generator"
import type { Target } from "synod/lab/benchmark/internal/Target"
import { expect, it } from "vitest"

const start = (begin: Target["begin"], load: Benchmark.Load, durationMillis: number, timeout = 60_000) => {
  const { variants: [variant] } = Benchmark.make({
    name: "echo",
    layer: Layer.empty,
    operation: (n) => Effect.succeed(n),
    check: (result, n) => result === n,
    timeout
  })
  const target = { begin, inject: () => Effect.never, usage: Effect.succeed({}) }
  const totals = new Totals("real")
  const timeline = new Timeline(durationMillis, "real")
  const round = { load, durationMillis, totals, timeline, startedAt: performance.now() }
  return { totals, ended: Effect.runPromiseExit(generate({ variant: variant!, target, next: 0 }, round)) }
}

it("ten times as many operations need no more than a fifth more memory", async () => {
  setFlagsFromString("--expose-gc")
  const collect: () => void = runInNewContext("gc")
  const used: Array<number> = []
  const last = 1_000_000
  const { ended, totals } = start(
    (n, onEnd) => {
      if (n === last / 10 || n === last) {
        collect()
        used.push(process.memoryUsage().heapUsed)
      }
      // each error has its own text, and a wrong result ends the round
      const failure = { _tag: "Failed", message: `error ${n}` } as const
      queueMicrotask(() => onEnd(n % 100 === 1 ? failure : { _tag: "Done", result: n > last ? -1 : n }))
      return () => {}
    },
    { inFlight: 200 },
    600_000
  )
  await ended
  expect(used).toHaveLength(2)
  expect(used[1]).toBeLessThan(1.2 * used[0]!)
  expect(totals.errors).toHaveLength(21)
})

it("operations that end at once starve no timer, and the generator names itself as the limit", async () => {
  let ticks = 0
  let ticksAtLast = 0
  const timer = setInterval(() => ticks++, 1)
  const { ended } = start(
    (n, onEnd) => {
      ticksAtLast = ticks
      queueMicrotask(() => onEnd({ _tag: "Done", result: n }))
      return () => {}
    },
    { inFlight: 4 },
    1_000
  )
  expect(await ended).toMatchObject({ value: expect.stringMatching(/event loop/) })
  clearInterval(timer)
  expect(ticksAtLast).toBeGreaterThan(1)
})

it("at a rate, it keeps at most 10,000 operations in flight, and says so", async () => {
  const { ended, totals } = start(() => () => {}, { rate: 1e6 }, 11, 3_000)
  expect(await ended).toMatchObject({ value: expect.stringMatching(/in flight/) })
  expect(totals).toMatchObject({ timedOut: 10_000, failed: 1_000 })
})
