// The known answers of `synod bench`, from the installed package.
import assert from "node:assert/strict"
import { copyFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { node } from "../support/processes.mjs"

/** A server that answers nothing for one second. A closed loop would see that in one operation of a thousand. */
const stalled = `
import { Effect, Layer } from "effect"
import { Benchmark } from "synod/lab"

let resumesAt = 0
export default Benchmark.make({
  name: "stall",
  nodes: 1,
  layer: Layer.empty,
  operation: (n: number) => {
    if (n === 500) resumesAt = performance.now() + 1_000
    return Effect.as(Effect.sleep(Math.max(1, resumesAt - performance.now())), n)
  },
  check: (result, n) => result === n
})`

export const benchmarks = async (application) => {
  const synod = join(application, "node_modules", "synod")
  const bench = async (...args) => {
    const printed = await node([join(synod, "dist", "cli", "main.js"), "bench", ...args, "--json"], application)
    return printed.trim().split("\n").map((line) => JSON.parse(line))
  }
  copyFileSync(join(synod, "examples", "benchmarks", "broadcast.ts"), join(application, "broadcast.ts"))
  const [flood] = await bench("./broadcast.ts", "--on", "simulator", "--delay", "5ms")
  assert.deepEqual(flood.cases.map(({ perOperation }) => perOperation.messages), [24, 56, 576])
  assert.equal(flood.cases[1].latency.max, 8 * 5)

  writeFileSync(join(application, "stall.ts"), stalled)
  const [stall] = await bench("./stall.ts", "--on", "simulator", "--rate", "100", "--duration", "10s")
  const { p99 } = stall.cases[0].latency
  assert.ok(p99 >= 850 && p99 <= 1_000, `the stalled server has a p99 of ${p99} ms`)

  const own = (await bench("--duration", "1s")).flatMap(({ cases }) => cases)
  assert.equal(own.filter(({ completed }) => completed > 0).length, 7)
  return `24, 56 and 576 messages, a p99 of ${p99} ms, and ${own.length} cases on processes`
}
