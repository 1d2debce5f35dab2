// Compares the rate that `Benchmark` reports for durable counters with that of a plain loop, which runs in the process
// of its node. They take turns in short rounds. It fails if they differ by more than a fifth.
// usage: npm run build && node benchmarks/agreement.mjs
import { Effect, References, Schema } from "effect"
import { spawn } from "node:child_process"
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import { Benchmark } from "synod/lab"
import { freePorts } from "../scripts/support/processes.mjs"

const inFlight = 16
const warmUpMillis = 1_000
const roundMillis = 1_000
const rounds = 21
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

/** Runs a round for each line of standard input, and appends its rate to a file. Its node has the settings of the other. */
const plain = (folder, port) =>
  Effect.gen(function*() {
    const lines = createInterface(process.stdin)[Symbol.asyncIterator]()
    yield* add(0)
    yield* loop(warmUpMillis)
    while (!(yield* Effect.promise(() => lines.next())).done) {
      appendFileSync(join(folder, "rates"), `${yield* loop(roundMillis)}\n`)
    }
  }).pipe(
    Effect.provide(ActorNode.layer([Counter], { id: "a", peers: `a=127.0.0.1:${port}`, data: join(folder, "data") })),
    Effect.provideService(References.MinimumLogLevel, "Error"),
    Effect.runPromise
  ).finally(() => rmSync(folder, { recursive: true, force: true }))

const compare = async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-loop-"))
  writeFileSync(join(folder, "rates"), "")
  const rates = () => readFileSync(join(folder, "rates"), "utf8").split("\n").slice(0, -1).map(Number)
  const [port] = await freePorts(1)
  // the nodes of the harness are detached too, which can change their share of a busy processor
  const child = spawn(process.execPath, [file, folder, port], { detached: true, stdio: ["pipe", "inherit", "inherit"] })

  // this blocks the harness before each of its rounds
  const onProgress = ({ round }) => {
    child.stdin.write("\n")
    for (let poll = 0; rates().length < round; poll++) {
      if (poll === 3_000) throw new Error("the plain loop has not ended its round within a minute")
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
    }
  }
  try {
    const { cases } = await benchmark.runPromise({ on: "processes", file, rounds, duration: roundMillis, onProgress })
    const harness = cases[0].rate.median
    const looped = rates().toSorted((a, b) => a - b)[(rounds - 1) / 2]
    const ratio = harness / looped
    console.log(`medians: harness ${harness.toFixed(0)}/s, plain loop ${looped.toFixed(0)}/s, ratio ${ratio.toFixed(2)}`)
    process.exitCode = Math.abs(ratio - 1) <= 0.2 ? 0 : 1
  } finally {
    child.stdin.end()
  }
}

if (process.argv[1] === file) await (process.argv[2] === undefined ? compare() : plain(...process.argv.slice(2)))
