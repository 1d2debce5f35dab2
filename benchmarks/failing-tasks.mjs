// Measures how long healthy tasks wait beside 50,000 failing ones of 10 kB, and the heap of their node. In the mode `hourly` the
// failing ones await their retry, and in the mode `default` they are retried as fast as the node can.
// It fails if a healthy task waits for more than a second, or the heap exceeds 150 MB after a collection.
// usage: node --expose-gc benchmarks/failing-tasks.mjs [hourly|default] [COUNT], after `npm run build`
import { Effect, Layer, Logger, ManagedRuntime, Schedule, Schema } from "effect"
import { randomBytes } from "node:crypto"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import process from "node:process"
import { ActorNode, Task } from "../dist/index.js"

const mode = process.argv[2] ?? "hourly"
const count = Number(process.argv[3] ?? 50_000)
const healthyCount = 100

const retry = mode === "hourly" ? Schedule.spaced("1 hour") : undefined
const Hook = Task.make("Hook", { payload: { body: Schema.String, addedAt: Schema.Number }, retry })

let failed = 0
let attempts = 0
const waits = []
const deliver = ({ addedAt, body }, { attempt }) => {
  if (body === "") return Effect.sync(() => waits.push(performance.now() - addedAt))
  attempts++
  if (attempt === 1) failed++
  return Effect.fail("HTTP 503")
}

// the temporary folder may be in memory
mkdirSync(new URL("../build", import.meta.url), { recursive: true })
process.env.SYNOD_DATA = mkdtempSync(`${import.meta.dirname}/../build/failing-tasks-`)
process.env.SYNOD_CREATE = "true"
const quiet = Logger.layer([])
const runtime = ManagedRuntime.make(Layer.provide(ActorNode.layer([Hook.on(deliver)]), quiet))

let heap = 0
const measureHeap = () => {
  globalThis.gc()
  heap = Math.max(heap, process.memoryUsage().heapUsed / 1e6)
}

// every second one has a serial key of its own
const addFailing = (n) =>
  Task.add(Hook, { body: randomBytes(5_000).toString("hex"), addedAt: 0 }, n % 2 === 0 ? { serialKey: `dead ${n}` } : {})
for (let from = 0; from < count; from += 5_000) {
  const numbers = Array.from({ length: Math.min(5_000, count - from) }, (_, i) => from + i)
  await runtime.runPromise(Effect.forEach(numbers, addFailing, { concurrency: 64, discard: true }))
  measureHeap()
}
const haveAllFailed = () => failed >= count
while (!haveAllFailed()) await Effect.runPromise(Effect.sleep(100))

const before = { attempts, time: performance.now() }
for (let n = 0; n < healthyCount; n++) {
  await runtime.runPromise(Task.add(Hook, { body: "", addedAt: performance.now() }, { serialKey: `healthy ${n}` }))
  await Effect.runPromise(Effect.sleep(50))
}
const rate = (attempts - before.attempts) / (performance.now() - before.time) * 1_000
await Effect.runPromise(Effect.sleep(2_000))
measureHeap()
await runtime.dispose()
rmSync(process.env.SYNOD_DATA, { recursive: true })

const [median, longest] = [healthyCount / 2, healthyCount - 1].map((i) => waits.toSorted((a, b) => a - b)[i] ?? Infinity)
console.log(`${count} failing tasks, ${rate.toFixed(0)} retries a second`)
console.log(`healthy tasks wait ${median.toFixed(0)} ms, at most ${longest.toFixed(0)} ms. Heap: ${heap.toFixed(0)} MB`)
process.exitCode = longest <= 1_000 && heap <= 150 ? 0 : 1
