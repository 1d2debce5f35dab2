/** `synod bench FILE` on real processes. */
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { basename, join } from "node:path"
import process from "node:process"
import type { Report } from "../../src/lab/benchmark/Benchmark.js"
import { folderOnDisk } from "../../src/lab/benchmark/internal/disk.js"
import { freePorts } from "../../src/lab/benchmark/internal/ports.js"
import { repository } from "../repository.js"
import { buildFirst, built, refusal, synod } from "./support.js"

buildFirst()

vi.setConfig({ testTimeout: 180_000 })

const patient = { timeout: 90_000, interval: 50 }

/** It is in the checkout, so that its files find Synod and Effect. */
let folder = ""
const path = (name: string) => join(folder, name)

beforeEach(() => {
  folder = mkdtempSync(join(repository, "build", "bench-test-"))
  mkdirSync(path("tmp"))
})

afterEach(() => rmSync(folder, { recursive: true, force: true }))

/** Writes a benchmark of durable counters. `fields` begins in line 13, and overrides those before it. */
const write = (fields = ""): string => {
  const source = `import { Effect, Layer, Option, Schema } from "effect"
    import fs, { appendFileSync } from "node:fs"
    import { Actor, ActorNode, ClusterNode, DurableActor, KeyValue, Network, Storage } from "synod"
    import { Benchmark } from "synod/lab"
    class Add extends Actor.Request("Add", { success: Schema.Int }) {}
    const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
      .on({ Add: (count: number) => Actor.reply(count + 1, count + 1) })
    const add = (n: number) => Effect.flatMap(DurableActor.ref(Counter, String(n % 50)), (ref) => DurableActor.ask(ref, new Add()))
    const note = (line: unknown) => appendFileSync(${JSON.stringify(path("notes"))}, line + "\\n")
    export const node = ActorNode.layer([Counter])
    export default Benchmark.make({
      ...{ name: "counters", layer: node, operation: add, check: (count) => count > 0 },
      ${fields}
    })`
  writeFileSync(path("mine.ts"), source)
  return path("mine.ts")
}

const notes = (): ReadonlyArray<number> =>
  existsSync(path("notes")) ? readFileSync(path("notes"), "utf8").split("\n").slice(0, -1).map(Number) : []

const bench = (args: ReadonlyArray<string>, env = {}) =>
  synod(["bench", ...args], { env: { TMPDIR: path("tmp"), ...env }, timeout: 170_000 })

const measured = async (args: ReadonlyArray<string>, env = {}) => {
  const { status, stderr, stdout } = await bench([...args, "--json"], env)
  assert.strictEqual(status, 0, stderr)
  assert.deepStrictEqual(readdirSync(path("tmp")), [])
  return (JSON.parse(stdout) as Report).cases[0]!
}

const real = () => JSON.stringify(path("real"))

const brief = ["--rounds", "1", "--duration", "500ms"]

const writes = `layer: Layer.provide(KeyValue.layer, ClusterNode.layer()), check: () => true,
  operation: (n) => Effect.tap(KeyValue.put("key", String(n)), () => Effect.sync(() => note(Date.now()))),`

it("fails if only the first operation succeeds", async () => {
  const file = write(`layer: Layer.empty, operation: (n) => n === 0 ? Effect.succeed(1) : Effect.fail("down")`)
  const { status, stderr } = await bench([file, "--on", "simulator", ...brief])
  assert.strictEqual(status, 1)
  assert.include(stderr, "a case had no successful operation")
})

describe("on processes", () => {
  it("shows a kill of the leader as a gap, which agrees with the clock of the clients", async () => {
    const file = write(`name: "<script>", ${writes} load: { rate: 200 }, faults: [{ at: 2000, kill: "leader" }]`)
    const { interruptions, resources, samples } = await measured([file, "--duration", "10s", "--html", path("p.html")])
    const { atMillis, fault, interruptedMillis, isUnrecovered } = interruptions[0]!
    assert.match(fault, /^kill [abc], the leader$/)
    assert.isFalse(isUnrecovered)
    assert.isAbove(resources!.cpuMillisPerOperation, 0)
    assert.isTrue(samples.some((sample) => sample.atMillis > atMillis && sample.rate === 0))

    // the last nine seconds have the fault, but not the start of the cluster
    const times = notes().toSorted((a, b) => a - b)
    const gaps = times.map((time, index) => time < times.at(-1)! - 9_000 ? 0 : time - (times[index - 1] ?? time))
    assert.approximately(interruptedMillis, Math.max(...gaps), 200)

    const page = readFileSync(path("p.html"), "utf8")
    assert.include(page, `${fault}: interrupted for`)
    assert.notInclude(page, "<script")
  })

  it("cuts, pauses and restarts the leader, and serves again after each", async () => {
    const faults = `{ at: 500, cut: "leader", for: 4000 }, { at: 6500, pause: "leader", for: 4000 },
      { at: 12500, kill: "leader", for: 500 }`
    const { interruptions } = await measured([write(`${writes} load: { rate: 50 }, faults: [${faults}]`)])
    assert.deepStrictEqual(interruptions.map(({ fault }) => fault.split(" ")[0]), ["cut", "pause", "kill"])
    for (const { fault, interruptedMillis } of interruptions.slice(0, 2)) assert.isAbove(interruptedMillis, 300, fault)
    assert.isFalse(interruptions.at(-1)!.isUnrecovered)
  })

  it("lets a single node repeat quick operations, and counts and checks each once", async () => {
    const file = write(`nodes: 1, layer: Layer.empty, load: { inFlight: 3 }, timeout: 300,
      operation: (n) => Effect.suspend(() => {
        globalThis.open = (globalThis.open ?? 0) + 1
        // it counts after a turn, in which the interruption of the operation before it has taken effect
        const turn = Effect.promise(() => new Promise(setImmediate))
        const work = n % 1000 === 999 ? Effect.never : Effect.map(turn, () => [n, globalThis.open])
        return Effect.ensuring(work, Effect.sync(() => globalThis.open--))
      }),
      check: ([seen, open], n) => (note(n), seen === n && open <= 3)`)
    const { completed, timedOut } = await measured([file, "--rounds", "1", "--duration", "2s"])
    const checked = notes().toSorted((a, b) => a - b)
    const begun = Array.from({ length: checked.at(-1)! + 1 }, (_, n) => n)
    assert.deepStrictEqual(checked, begun.filter((n) => n % 1000 !== 999))
    assert.isAbove(timedOut, 0)
    assert.isAtMost(completed, checked.length)
  })

  it("lets the callers of a single node take turns with a computation, and counts their wait", async () => {
    const file = write(`nodes: 1, layer: Layer.empty, check: () => true, timeout: 3000,
      operation: () => Effect.sync(() => { for (const end = performance.now() + 2; performance.now() < end;); })`)
    const { completed, latency, timedOut } = await measured([file, ...brief])
    assert.strictEqual(timedOut, 0)
    assert.isAtLeast(completed, 16)
    assert.isAtLeast(latency!.p50, 16)
  })

  it.runIf(process.platform === "linux")("reports the memory of a node without that of the command", async () => {
    const file = write(`nodes: 1, layer: Layer.empty, load: { rate: 20 }, operation: () => Effect.succeed(1),
      name: (globalThis.large = Buffer.alloc(process.send === undefined ? 500 * 2 ** 20 : 1, 1), "large")`)
    assert.isBelow((await measured([file, ...brief])).resources!.peakBytes, 400 * 2 ** 20)
  })

  it.runIf(existsSync("/dev/shm"))("keeps the data on a disk if the temporary folder is in memory", async () => {
    const file = write(`nodes: 1, layer: Layer.empty, load: { rate: 20 },
      operation: () => Effect.sync(() => process.env.TMPDIR), check: (folder) => folder.startsWith("/var/tmp/")`)
    assert.isAbove((await measured([file, ...brief], { TMPDIR: "/dev/shm" })).completed, 0)
    assert.throws(() => folderOnDisk(["/dev/shm", path("absent")]), /in memory.*set TMPDIR/)
  })

  it("delays the messages between nodes", async () => {
    const file = write(`${writes} load: { inFlight: 1 }, faults: [{ at: 0, delay: "100 millis" }]`)
    assert.isAtLeast((await measured([file, "--duration", "2s"])).latency!.p50, 200)
  })

  it("keeps the user's settings from the nodes, also those that the file loads", async () => {
    const file = write(`nodes: 1, name: process.env.SYNOD_DATA = ${JSON.stringify(path("precious"))},
      operation: (n) => Effect.map(add(n), () => Object.keys(process.env).filter((name) => name.startsWith("SYNOD_"))),
      check: (names) => names.length === 0`)
    // a node that read both would refuse to start
    assert.isAbove((await measured([file, ...brief], { SYNOD_POSTGRES_SCHEMA: "production" })).completed, 0)
    assert.isFalse(existsSync(path("precious")))
  })

  it("counts the processor time of a variant only in its own rounds", async () => {
    // an operation of `other` makes the node of `idle` work for 400 ms, and waits until it has done so
    const request = JSON.stringify(path("request"))
    const file = write(`nodes: 1, load: { rate: 10 }, check: () => true, variants: {
      idle: { operation: () => Effect.void, layer: Layer.effectDiscard(Effect.sync(() => setInterval(() => {
        if (!fs.existsSync(${request})) return
        const millis = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000
        for (const end = millis() + 400; millis() < end;);
        fs.rmSync(${request})
      }, 50))) },
      other: { layer: Layer.empty, operation: (n) => Effect.gen(function*() {
        if (n % 10 === 5) fs.writeFileSync(${request}, "")
        while (fs.existsSync(${request})) yield* Effect.sleep(20)
      }) }
    }`)
    const { resources } = await measured([file, "--rounds", "3", "--duration", "1s"])
    assert.isBelow(resources!.cpuMillisPerOperation, 10)
  })

  it("keeps datasets with relative names out of the working directory", async () => {
    const name = basename(folder)
    const file = write(`nodes: 1, layer: Layer.empty, load: { rate: 10 }, check: (size) => size === 7, operation: () =>
      Effect.flatMap(Benchmark.datasets.allocate("${name}", 7), () => Benchmark.datasets.size("${name}"))`)
    assert.isAbove((await measured([file, ...brief])).completed, 0)
    assert.isFalse(existsSync(name))
  })

  it.each([
    ["the option storage", () => `ClusterNode.layer({ storage: Storage.layerFile({ directory: ${real()} }) })`],
    ["the option network", () => "ClusterNode.layer({ network: Network.layerMemory() })"],
    [
      "the option postgresUrl",
      (port: number) => `ClusterNode.layer({ postgresUrl: "postgres://127.0.0.1:${port}/db" })`
    ],
    ["ActorNode.layerCaller", (port: number) => `ActorNode.layerCaller([Counter], { peers: "p=127.0.0.1:${port}" })`]
  ])("refuses %s, which could reach real data", async (part, layerOn) => {
    let connections = 0
    const server = createServer((socket) => {
      connections++
      socket.destroy()
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    const file = write(`nodes: 1, layer: ${layerOn((server.address() as AddressInfo).port)}`)
    const { status, stderr } = await bench([file, ...brief]).finally(() => server.close())
    assert.match(stderr, new RegExp(`${part} could reach real data.*--on cluster`))
    assert.deepStrictEqual({ status, connections }, { status: 1, connections: 0 })
    assert.isFalse(existsSync(path("real")))
  })

  it.each([
    [
      "a wrong Option",
      "operation: () => Effect.succeed(Option.none()), check: (value) => !Option.isNone(value)",
      /has the wrong result/
    ],
    ["a wrong result", "check: () => false", /has the wrong result 1/],
    [
      "a failed start",
      `layer: Layer.effectDiscard(Effect.sync(() => JSON.parse("{")))`,
      /could not start[^]*mine.ts:13/
    ],
    ["a node that exits", "operation: () => Effect.sync(() => process.exit(7))", /a has died: it ended with status 7/],
    [
      "an exception outside of an operation",
      `operation: (n) => Effect.tap(add(n), () => Effect.sync(() => setTimeout(() => JSON.parse("{"))))`,
      /has died: SyntaxError[^]*mine.ts:13/
    ],
    ["a result that cannot be cloned", "operation: () => Effect.succeed(() => 1)", /must be plain data/]
  ])("fails with the cause of %s, and leaves no folder", async (_, fields, cause) => {
    const { status, stderr, stdout } = await bench([write(`nodes: 1, ${fields}`), ...brief])
    assert.deepStrictEqual({ status, stdout }, { status: 1, stdout: "" }, stderr)
    assert.match(stderr, cause)
    assert.deepStrictEqual(readdirSync(path("tmp")), [])
  })

  /** A process that nobody has waited for still has an id. */
  const runs = (pid: number): boolean => {
    try {
      return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "latin1"))
    } catch {
      return false
    }
  }

  it.runIf(process.platform === "linux").each(["SIGINT", "SIGTERM", "SIGKILL"] as const)(
    "leaves no process and no folder after %s, although one node is paused and the other spins",
    async (signal) => {
      const file = write(`nodes: 2, layer: Layer.empty, load: { rate: 100 },
        operation: (n) => Effect.sync(() => { note(process.pid); while (n > 1); return 1 })`)
      const env = { ...process.env, TMPDIR: path("tmp") }
      const command = spawn(process.execPath, [built, "bench", file], { env, detached: true, stdio: "ignore" })
      try {
        await vi.waitUntil(() => notes().length === 4, patient)
        const pids = [...new Set(notes())]
        assert.strictEqual(pids.filter(runs).length, 2)
        assert.isNotEmpty(readdirSync(path("tmp")))
        process.kill(pids[0]!, "SIGSTOP")

        // a terminal sends Ctrl-C to the whole group
        process.kill(-command.pid!, signal)
        await vi.waitUntil(
          () => ![command.pid!, ...pids].some(runs) && readdirSync(path("tmp")).length === 0,
          patient
        )
      } finally {
        command.kill("SIGKILL")
      }
    }
  )
})

describe("on a cluster", () => {
  it("calls the running host that the settings name", async () => {
    const file = write("caller: ActorNode.layerCaller([Counter])")
    const [port] = await freePorts(1)
    const settings = { SYNOD_PEERS: `a=127.0.0.1:${port}` }
    const { buildSync } = await import("esbuild")
    const contents = `import { Effect, Layer } from "effect"; import { node } from "./mine.ts"
      Effect.runFork(Layer.launch(Layer.tap(node, () => Effect.sync(() => console.log("started")))))`
    const options = { bundle: true, packages: "external", format: "esm", platform: "node", tsconfigRaw: {} } as const
    buildSync({ stdin: { contents, resolveDir: folder }, outfile: path("host.mjs"), ...options })
    const env = { ...process.env, ...settings, SYNOD_ID: "a", SYNOD_DATA: path("data"), SYNOD_CREATE: "true" }
    const host = spawn(process.execPath, [path("host.mjs")], { env })
    try {
      let output = ""
      host.stdout.on("data", (text) => output += text)
      await vi.waitUntil(() => /^started$/m.test(output), patient)
      const { completed, failed, resources } = await measured([file, "--on", "cluster", ...brief], settings)
      assert.isAbove(completed, 0)
      assert.deepStrictEqual({ failed, resources }, { failed: 0, resources: undefined })
    } finally {
      host.kill("SIGKILL")
    }
  })
})

describe("bad input", () => {
  const caller = "caller: ActorNode.layerCaller([Counter])"

  it.each([
    ["", ["--on", "cluster"], /needs the option caller/],
    [`${caller}, faults: [{ at: 0, kill: "a" }]`, ["--on", "cluster"], /remove the option faults/],
    [`${caller}, variants: { few: { nodes: 1 }, many: { nodes: 5 } }`, ["--on", "cluster"], /remove these variants/],
    ["nodes: missing", [], /mine.ts: line 13: missing is not defined/],
    ["nodes: 0", [], /mine.ts: line 11: .*`nodes`/],
    ["", ["--quick"], /remove --quick/],
    ["", ["--seed", "1"], /--seed needs --on simulator/],
    ["", ["--rate", "1", "--in-flight", "1"], /exclude each other/],
    ["", ["--rate", "1000001"], /--rate/],
    ["", ["--in-flight", "10001"], /--in-flight/],
    ["", ["--duration", "10"], /--duration takes .* with a unit/]
  ])("refuses %j with %j", async (fields, args, reason) => {
    assert.match(refusal(await bench([write(fields), ...args])), new RegExp(`^synod: .*${reason.source}`))
  })

  it("refuses an option of a file for a suite", async () => {
    assert.match(refusal(await bench(["log", "--on", "simulator"])), /^synod: --on needs a file/)
  })
})
