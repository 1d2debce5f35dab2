// Compares the rate that `Benchmark` reports for durable counters with that of a plain loop, which runs in the process
// of its node. Both take turns, each on a new node. It fails if they differ by more than a fifth.
// usage: npm run build && node benchmarks/agreement.mjs
import { Effect, Logger, LogLevel, Schema } from "effect"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import { Benchmark } from "synod/lab"

const inFlight = 16
const warmUpMillis = 1_000
const roundMillis = 3_000
const turns = 5
const file = fileURLToPath(import.meta.url)

class Add extends Actor.Request("Add", { success: Schema.Int }) {}

const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (count) => Actor.reply(count + 1, count + 1)
})

const add = (n) => Effect.flatMap(DurableActor.ref(Counter, `${n % 100}`), (ref) => DurableActor.ask(ref, new Add()))

const benchmark = Benchmark.make({
  name: "durable counters",
  nodes: 1,
  layer: ActorNode.layer([Counter]),
  operation: add,
  check: (count) => count > 0,
  load: { inFlight }
})
export default benchmark

/** Returns the rate. */
const loop = (millis) =>
  Effect.gen(function*() {
    const end = performance.now() + millis
    let begun = 0
    const caller = Effect.gen(function*() {
      while (performance.now() < end) yield* add(begun++)
    })
    yield* Effect.all(Array.from({ length: inFlight }, () => caller), { concurrency: "unbounded" })
    return (begun - inFlight) * 1_000 / millis
  })

const plainRate = async () => {
  const data = mkdtempSync(join(tmpdir(), "synod-loop-"))
  try {
    return await Effect.all([add(0), loop(warmUpMillis), loop(roundMillis)]).pipe(
      Effect.map((results) => results.at(-1)),
      Effect.provide(ActorNode.layer([Counter], { data })),
      Logger.withMinimumLogLevel(LogLevel.Error),
      Effect.runPromise
    )
  } finally {
    rmSync(data, { recursive: true, force: true })
  }
}

const compare = async () => {
  const ratios = []
  for (let turn = 0; turn < turns; turn++) {
    const { cases } = await benchmark.runPromise({ on: "processes", file, rounds: 1, duration: roundMillis })
    const plain = Number(execFileSync(process.execPath, [file, "loop"], { encoding: "utf8" }))
    console.log(`harness ${cases[0].rate.median.toFixed(0)}/s, plain loop ${plain.toFixed(0)}/s`)
    ratios.push(cases[0].rate.median / plain)
  }
  const median = ratios.toSorted((a, b) => a - b)[(turns - 1) / 2]
  console.log(`the median ratio is ${median.toFixed(2)}`)
  process.exitCode = Math.abs(median - 1) <= 0.2 ? 0 : 1
}

if (process.argv[1] === file) {
  if (process.argv[2] === "loop") console.log(await plainRate())
  else await compare()
}
