/** `synod check` with a model in a file of the user. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { lineOf } from "synod/cli/internal/check/progress"
import { buildFirst, call, refusal, synod } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-own-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
const file = (name: string, text: string): string => {
  const path = join(folder, name)
  writeFileSync(path, text)
  return path
}

file(
  "limits.ts",
  `export enum Limit { Small = 3, Large = 4000 }
export const below = (limit: number) => ({ n }: { readonly n: number }): boolean => n < limit
`
)

/** A counter with the given limit, from TypeScript that Node alone does not run. */
const counters = file(
  "counters.ts",
  `import { ActionModel, ModelEntry } from "synod/lab"
import { below, Limit } from "./limits.js"

const counter = (limit: number, step: number) => ActionModel.make<{ readonly n: number }>({
  name: "counter",
  initial: [{ n: 0 }],
  actions: [{ name: "add", reads: ["n"], step: ({ n }) => n < limit ? [{ n: n + step }] : [] }],
  properties: [{ name: "in bounds", kind: "always", holds: below(limit + 1) }]
})

export const small = counter(Limit.Small, 1)
export const large = counter(Limit.Large, 1)
export const entry = ModelEntry.actionEntry({
  name: "counter",
  summary: "counts",
  parameters: { limit: ModelEntry.whole("the last number", 5, 1, 9) },
  mutants: { "by-two": "takes two steps at once" }
}, ({ limit }, mutant) => counter(limit, mutant === "by-two" ? 2 : 1))
`
)

describe("synod check ./file.ts", () => {
  it("checks the named model, also on several threads", async () => {
    for (const workers of ["1", "2"]) {
      const { status, stderr, stdout } = await synod(["check", `${counters}#large`, "--workers", workers, "--json"])
      assert.strictEqual(stderr, "")
      assert.strictEqual(status, 0)
      assert.deepInclude(JSON.parse(stdout), { model: "counter", distinctStates: 4_001, complete: true })
    }
  })

  it("offers the parameters and the planted bugs of an entry, and draws the trace", async () => {
    const page = join(folder, "trace.html")
    const entry = ["check", `${counters}#entry`]
    const broken = await call([...entry, "--limit", "7", "--mutant", "by-two", "--trace", page])
    assert.strictEqual(broken.status, 1)
    assert.match(broken.stdout, /^counter: 5 states .*\nalways in bounds: violated\n/)
    assert.match(readFileSync(page, "utf8"), /always in bounds: violated/)
    const { stdout } = await call([...entry, "--help"])
    assert.match(stdout, /--limit N +the last number: 1 to 9; defaults to 5\n[^]*by-two +takes two steps at once\n/)
  })

  it("stops at a limit, and explains how to check an infinite model", async () => {
    const endless = file(
      "endless.ts",
      `import { ActionModel } from "synod/lab"
export default ActionModel.make<{ readonly n: number }>({
  name: "endless",
  initial: [{ n: 0 }],
  actions: [{ name: "add", reads: ["n"], step: ({ n }) => [{ n: n + 1 }] }],
  properties: [{ name: "counts", kind: "always", holds: ({ n }) => n >= 0 }]
})
`
    )
    const { status, stderr, stdout } = await call(["check", endless, "--budget", "100"])
    assert.strictEqual(status, 1)
    assert.match(stdout, /^endless: \d+ states \(not all of them: the search was stopped\), /)
    assert.match(
      stdout,
      /\nAfter \d+\.\d s, 1 states? waits? for a visit\. A model without an end needs fewer requests, /
    )
    assert.match(stdout, /\nalways counts: unknown\n$/)
    assert.strictEqual(stderr, "synod: counts: unknown\n")
  })

  it("verifies and simulates the model of the tutorial, and repeats a failure with --model", async () => {
    const queue = fileURLToPath(new URL("../../examples/models/queue.ts", import.meta.url))
    const table = await call(["verify", queue])
    assert.strictEqual(table.status, 0)
    assert.match(
      table.stdout,
      /\n\[2\] 1 crash, 1 restart: 73 states\n[^]*printed {2}holds \* {2}holds \*\n(.*network repeats.*\n){2}every cell/
    )
    const simulated = await call(["simulate", queue, "--seeds", "1..20", "--json"])
    assert.deepInclude(JSON.parse(simulated.stdout), { seeds: 20, failedSeeds: 0, operations: 18 }) // a crash loses two answers

    const text = readFileSync(queue, "utf8").replace(
      "    out.setTimer(\"send\", 10)\n    return [...jobs, job]",
      "    return [...jobs, job]"
    )
    const idle = file("idle.ts", text)
    const failed = await call(["simulate", idle, "--seeds", "1", "--faults", "none", "--tapes", folder, "--json"])
    const [{ property, replay }] = JSON.parse(failed.stdout).violations
    assert.strictEqual(property, "an accepted job is printed")
    const again = await call(replay.split(" ").slice(1))
    assert.strictEqual(again.status, 1)
    assert.match(again.stdout, /an accepted job is printed is violated at 16000 ms: .*; broker has /)
    assert.match(again.stderr, /is printed is violated at 16000 ms\n$/)
    assert.match(refusal(await call(["simulate", counters])), /counters\.ts: exports /)
    assert.match(refusal(await call(["simulate", `${counters}#small`])), /has no nodes to simulate; synod check /)
  })

  it("says in one line what a passing simulation has tried, and prints its counters only on request", async () => {
    const queue = fileURLToPath(new URL("../../examples/models/queue.ts", import.meta.url))
    const { status, stdout } = await call(["simulate", queue, "--faults", "crash"])
    assert.strictEqual(status, 0)
    assert.match(
      stdout,
      /^\d{2}00 seeds of the strategy wide .* passed, .*crashes \d+.*never happened: partitions.*lies; .* synod check \S+\n$/
    )
    const released = await call(["simulate", queue, "--coverage", "--strategy", "random"])
    assert.match(released.stdout, /^delivered +\d+$[^]*^100 seeds /m)
  })

  const telling = `import { NetworkModel, SystemModel } from "synod/lab"
const model = (holds: (system: any) => boolean) => ({
  name: "telling",
  nodes: ["a", "b"],
  network: NetworkModel.unordered(),
  history: SystemModel.noHistory,
  protocol: {
    name: "telling",
    start: ({ id }: any, _: unknown, out: any) => (id === "a" && out.send("b", 1), 0),
    onMessage: (_: number, __: string, value: number) => value
  },
  properties: [{ name: "claim", kind: "always", holds }]
})
export const trusting = model(({ nodes: [, b] }) => !b.up || [0, 1].includes(b.state))
export const late = model((system) => system.nodes[1].state !== 1 || system.network.length === 0)
export const restless = {
  ...trusting,
  protocol: {
    ...trusting.protocol,
    start: (_: unknown, __: unknown, out: any) => (out.setTimer("tick", 10), 0),
    onTimer: (state: number, _: unknown, out: any) => (out.setTimer("tick", 10), state)
  },
  faults: { ...SystemModel.noFaults, timers: 1 },
  properties: [...trusting.properties, { name: "ends", kind: "eventually", holds: () => false }]
}
export const sloppy = { ...trusting, network: { kind: "tcp" } }
export const forgetful = { ...trusting, history: undefined }
`

  it("says that a failure needs a liar", async () => {
    const model = `${file("telling.ts", telling)}#trusting`
    const { failure } = JSON.parse(
      (await call(["simulate", model, "--faults", "byzantine", "--tapes", folder, "--json"])).stdout
    )
    assert.deepStrictEqual(failure.beyondModel, ["liars"])
    assert.match(failure.note, /needs a node that lies/)
  })

  it("names a claim that reads the network late in a run, and does not pass", async () => {
    const { status, stderr } = await call(["simulate", `${file("telling.ts", telling)}#late`, "--tapes", folder])
    assert.strictEqual(status, 1)
    assert.include(stderr, "claim: unknown in a simulation")
  })

  it("does not pass if the budget of timers has kept every run from checking a claim about progress", async () => {
    const model = `${file("telling.ts", telling)}#restless`
    const { status, stderr } = await call([
      "simulate",
      model,
      "--faults",
      "declared",
      "--seeds",
      "5",
      "--tapes",
      folder
    ])
    assert.include(stderr, "synod: ends: unknown in a simulation")
    assert.strictEqual(status, 1)
  })

  it("simulates an invalid model that can run", async () => {
    const model = `${file("telling.ts", telling)}#sloppy`
    assert.include(refusal(await call(["check", model])), "telling.network")
    assert.match((await call(["simulate", model])).stdout, /^100 seeds .* passed/)
  })

  it("refuses a model that cannot run in the words of the checker", async () => {
    const model = `${file("telling.ts", telling)}#forgetful`
    const line = refusal(await call(["simulate", model]))
    assert.include(line, "telling.history must be a record")
    assert.strictEqual(line, refusal(await call(["check", model])))
  })

  it("shows a shrunk failure last, and says whether it needs faults beyond the model", async () => {
    const queue = readFileSync(new URL("../../examples/models/queue.ts", import.meta.url), "utf8")
    const text = queue.replace("    out.persist({ _tag: \"Accepted\", job })\n", "")
    const within = await call(["simulate", file("volatile.ts", text), "--tapes", folder])
    assert.strictEqual(within.status, 1)
    assert.match(
      within.stdout,
      /crash broker\n[^]*only faults that the model declares\.\n {2}synod replay \S+-wide-\w+\.json --strategy wide --model \S+\n$/
    )

    const crashless = file("crashless.ts", text.replace("crashes: 1", "crashes: 0"))
    const words = ["simulate", crashless, "--seeds", "1..100", "--tapes", folder]
    const beyond = await call([...words, "--faults", "crash", "--json"])
    const { failure } = JSON.parse(beyond.stdout)
    assert.strictEqual(beyond.status, 1)
    assert.deepStrictEqual(failure.beyondModel, ["crashes"])
    assert.match(failure.note, /more crashes than `faults.crashes`.*--faults declared/)
    assert.strictEqual((await call(failure.replay.split(" ").slice(1))).status, 1)
    assert.strictEqual((await call([...words, "--faults", "declared"])).status, 0)
    assert.include(refusal(await call(["simulate", "raft", "--faults", "declared"])), "raft is not a valid model")
  })

  it("renames the logs and persistent maps of a module, which has its own copy of their classes", async () => {
    const votes = file(
      "votes.ts",
      `import { ActionModel } from "synod/lab"
import { Log, PersistentMap } from "synod"

type Vote = { readonly term: number; readonly of: string }
const names = ["a", "b", "c"]
export default ActionModel.make<{ readonly votes: PersistentMap<string>; readonly log: Log.Log<Vote> }>({
  name: "votes",
  initial: [{ votes: PersistentMap.empty(), log: Log.Log.empty() }],
  actions: [{
    name: "vote",
    reads: ["votes", "log"],
    step: ({ log, votes }) =>
      names.filter((name) => !votes.has(name)).map((of) => ({
        votes: votes.set(of, of),
        log: log.append({ term: 1, of })
      }))
  }],
  properties: [{ name: "each once", kind: "always", holds: ({ log, votes }) => log.length === votes.size }],
  symmetry: [names]
})
`
    )
    const { stderr, stdout } = await call(["check", votes, "--symmetry", "--json"])
    assert.strictEqual(stderr, "")
    assert.deepInclude(JSON.parse(stdout), { distinctStates: 4, coveredStates: 16, complete: true })
  })

  it("shows what was covered, and continues from a checkpoint", async () => {
    const kept = join(folder, "kept")
    const text = readFileSync(fileURLToPath(new URL("../../examples/models/queue.ts", import.meta.url)), "utf8")
    const queue = file(
      "queue.ts",
      text.replace("    else if (jobs.includes", "    else if (jobs.length > 5) throw new Error()\n$&")
    )
    const first = await call(["check", queue, "--max-states", "9", "--checkpoint", kept])
    assert.match(first.stdout, /^queue: 9 states \(not all of them: --max-states was reached\)/)
    // a process of its own, which has loaded nothing before
    const { status, stdout } = await synod(["check", queue, "--coverage"])
    assert.strictEqual(status, 0)
    assert.match(
      stdout,
      /\nsteps: crash \d+, deliver Print \d+, deliver Printed \d+, durable \d+, request \d+, restart \d+, timer send/
    )
    assert.match(stdout, /\nnever reached: queue\.ts:41: throw new Error\(\)/)
    const again = await synod(["check", queue, "--checkpoint", kept, "--json"])
    assert.deepInclude(JSON.parse(again.stdout), {
      distinctStates: 73,
      generatedStates: 195,
      depth: 10,
      complete: true
    })
    assert.match(refusal(await call(["check", counters, "--checkpoint", kept])), /exports/)
    assert.match(refusal(await call(["check", `${counters}#small`, "--checkpoint", kept])), /belongs to another model/)
  })

  it("shows its progress in one line", () => {
    const progress = { distinctStates: 1_234_567, generatedStates: 5e6, depth: 14, frontier: 45_000, bytes: 98e6 }
    assert.strictEqual(lineOf(progress, 4), "1.23 M states, 309 k a second, depth 14, 45.0 k wait, 98.0 MB")
    assert.strictEqual(lineOf({ distinctStates: 999, depth: 3 }, 2), "999 states, 500 a second, depth 3")
  })

  it("explains in one line how to correct an unsuitable module", async () => {
    const refused = async (path: string) => refusal(await call(["check", path])).replace(`synod: ${folder}/`, "")
    const text = async (name: string, text: string) => refused(file(name, text))
    assert.strictEqual(
      await refused(counters),
      `counters.ts: exports entry, large, small; name one, such as ${counters}#entry`
    )
    assert.strictEqual(
      await refused(`${counters}#medium`),
      "counters.ts: has no export medium; its exports: entry, large, small"
    )
    assert.strictEqual(
      await text("syntax.ts", "export const a = 1\nexport const b 2\n"),
      "syntax.ts: line 2, column 16: Expected \";\" but found \"2\""
    )
    assert.match(await text("empty.ts", ""), /^empty\.ts: exports nothing; export a SystemModel, /)
    assert.match(await text("other.ts", "export const a = 1"), /^other\.ts: exports a, but no model; export a System/)
    assert.match(await text("made.ts", "export const model = () => 1"), /^made\.ts: model is a function; export the m/)
    // in a process of its own, because vitest formats the stacks of this one
    const throws = file("throws.ts", "interface A {}\n\nthrow new Error(\"no\")\nexport {}")
    assert.strictEqual(refusal(await synod(["check", throws])), `synod: ${throws}: line 3: no`)
    assert.strictEqual(await refused(join(folder, "absent.ts")), "absent.ts: no such file or directory")
    assert.match(await text("import.ts", "import \"./absent.js\""), /^import\.ts: line 1, column 8: Could not resolve/)
  })
})
