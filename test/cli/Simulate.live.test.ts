import { assert, describe, it } from "@effect/vitest"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { afterAll } from "vitest"
import { inSoak } from "../scale.js"
import { buildFirst, built, call, refusal, run, synod } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-tapes-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const bug = [
  "simulate",
  "raft",
  "--nodes",
  "5",
  "--bug",
  "R5-own-undurable",
  "--seeds",
  "2..3",
  "--strategy",
  "random",
  "--tapes",
  folder
]

/** Runs one seed that fails, and returns its report and its tape. */
const simulated = async () => {
  const { status, stderr, stdout } = await call([...bug, "--json"])
  const report = JSON.parse(stdout)
  return { status, stderr, report, violation: report.violations[0], tape: String(report.violations[0].tape) }
}
let found: ReturnType<typeof simulated> | undefined
/** Simulated once for all tests, none of which changes the tape. */
const failing = () => found ??= simulated()

it("--duration and --calm take short units", async () => {
  const { stdout } = await call([
    "simulate",
    "raft",
    "--seeds",
    "1..1",
    "--duration",
    "0.05min",
    "--calm",
    "6s",
    "--json"
  ])
  assert.strictEqual(JSON.parse(stdout).virtualMillis, 9_000)
})

describe("a planted bug, from the seed to the test", () => {
  it("simulate names the property, writes a tape, and prints the command that replays it", async () => {
    const { report, status, stderr, tape, violation } = await failing()
    assert.strictEqual(status, 1)
    assert.isAbove(report.failedSeeds, 0)
    assert.deepInclude(violation, {
      seed: 2,
      property: "CommittedIsDurableInv",
      replay: `synod replay ${tape} --strategy random`
    })
    const { after, before, property, tape: shrunk } = report.failure
    assert.strictEqual(property, violation.property)
    assert.isBelow(after.decisions, before.decisions)
    assert.match(shrunk, /raft-2-random-\w+\.json$/)
    assert.include(stderr, `again: synod replay ${shrunk}`)
    const human = await synod(bug)
    assert.isTrue(human.stdout.endsWith(`  synod replay ${shrunk} --strategy random\n`))
    assert.include(human.stdout, "the run of seed 2 of the strategy random, shrunk")
    assert.match(refusal(await call(["replay", tape, "--strategy", "mixed"])), /is a run of the strategy random$/)
  })

  it("replay gives the same violation and trace, writes a page, and ends with status 1", async () => {
    const { tape, violation } = await failing()
    const page = join(folder, "pages", "run.html")
    const { status, stdout } = await call(["replay", tape, "--html", page, "--json"])
    const { html, isSameRun, traceHash, violations } = JSON.parse(stdout)
    assert.strictEqual(status, 1)
    assert.strictEqual(html, page)
    const text = readFileSync(page, "utf8")
    assert.isBelow(text.length, 1_000_000)
    assert.include(text, `CommittedIsDurableInv violated at ${violation.atMillis} ms`)
    assert.isTrue(isSameRun)
    const { atMillis, detail, property } = violation
    assert.deepStrictEqual(violations, [{ property, detail, atMillis }])
    assert.include(tape, traceHash)
  })

  it("shrink writes a smaller tape with the same violation", async () => {
    const { tape } = await failing()
    const out = join(folder, "small", "tape.json")
    const { status, stdout } = await call(["shrink", tape, "--out", out, "--runs", "300", "--json"])
    const { after, before, property, runs } = JSON.parse(stdout)
    assert.strictEqual(status, 0)
    assert.isAtMost(runs, 300)
    assert.isBelow(after.decisions, before.decisions / 2)
    const again = await call(["replay", out, "--json"])
    assert.strictEqual(again.status, 1)
    assert.strictEqual(JSON.parse(again.stdout).violations[0].property, property)
    assert.isTrue(JSON.parse(again.stdout).isSameRun)
    const beside = JSON.parse((await call(["shrink", tape, "--runs", "20", "--json"])).stdout).tape
    assert.strictEqual(beside, tape.replace(/json$/, "small.json"))
    assert.strictEqual((await call(["replay", beside])).status, 1)
  })

  it("replay writes a test that expects the bug, and one that expects its correction", async () => {
    const { tape } = await failing()
    const tests = mkdtempSync(join(tmpdir(), "synod-cases-"))
    try {
      for (const expectation of ["fails", "holds"]) {
        const file = join(tests, `${expectation}.test.ts`)
        await call(["replay", tape, "--test", file, "--expect", expectation])
        assert.include(readFileSync(file, "utf8"), `CommittedIsDurableInv ${expectation}`)
      }
      const root = fileURLToPath(new URL("../..", import.meta.url))
      const vitest = join(root, "node_modules/vitest/vitest.mjs")
      writeFileSync(
        join(tests, "vitest.config.mjs"),
        `export default { resolve: { alias: [
          { find: /^synod\\/(.*)$/, replacement: ${JSON.stringify(join(root, "build/src"))} + "/$1.js" },
          { find: "vitest", replacement: ${JSON.stringify(join(root, "node_modules/vitest/dist/index.js"))} }
        ] }, test: { server: { deps: { external: [/build.src/] } } } }`
      )
      const report = join(tests, "report.json")
      await run(process.execPath, [vitest, "run", "--root", tests, "--reporter", "json", "--outputFile", report])
      const { testResults } = JSON.parse(readFileSync(report, "utf8"))
      const outcomes = testResults.flatMap((result: { assertionResults: ReadonlyArray<object> }) =>
        result.assertionResults
      )
      const statuses = Object.fromEntries(
        outcomes.map(({ status, title }: { status: string; title: string }) => [title.split(" ").at(-1), status])
      )
      assert.deepStrictEqual(statuses, { fails: "passed", holds: "failed" })
    } finally {
      rmSync(tests, { recursive: true, force: true })
    }
  })
})

describe("Byzantine nodes", () => {
  it("violate the agreement of three nodes, and are refused for protocols that tolerate only crashes", async () => {
    const liars = ["simulate", "consistent-broadcast", "--nodes", "3", "--faults", "byzantine", "--seeds", "1..200"]
    const { status, stdout } = await call([...liars, "--tapes", folder, "--json"])
    assert.strictEqual(status, 1)
    assert.strictEqual(JSON.parse(stdout).violations[0].property, "Agreement")
    assert.include(refusal(await call(["simulate", "pbft", "--faults", "crash", "--liars", "1"])), "--liars needs")
    assert.match(JSON.parse(stdout).violations[0].lies.join("\n"), /^the liar n1 sends .+ to n\d instead of /m)
    assert.include(
      refusal(await call(["simulate", "raft", "--faults", "byzantine"])),
      "--faults byzantine: raft does not tolerate Byzantine faults"
    )
  })
})

interface TapeFile {
  readonly parameters: { readonly [name: string]: unknown }
  readonly streams: { readonly [path: string]: { readonly asked: ReadonlyArray<readonly [string, number, number]> } }
}

describe("an invalid tape", () => {
  const replayed = async (edit: (tape: TapeFile) => unknown) => {
    const { tape } = await failing()
    const file = join(folder, "edited.json")
    writeFileSync(file, JSON.stringify(edit(JSON.parse(readFileSync(tape, "utf8")))))
    return refusal(await call(["replay", file]))
  }

  it("is rejected in one line that names the file and the place", async () => {
    assert.include(refusal(await call(["replay", join(folder, "absent.json")])), "absent.json: no such file")
    assert.include(await replayed((tape) => ({ ...tape, version: 7 })), "edited.json: version: is 7")
    assert.include(
      await replayed((tape) => ({ ...tape, parameters: { nodes: 5, bug: "none" } })),
      "bug: unknown name \"none\""
    )
    assert.include(await replayed((tape) => ({ ...tape, scenario: "paxos" })), "unknown name \"paxos\"")
  })

  it("is refused with the stream, the position and both labels if the program makes another choice", async () => {
    assert.match(
      await replayed((tape) => ({ ...tape, parameters: { ...tape.parameters, nodes: 3 } })),
      /edited\.json: the tape has .+ at .+\[\d+\], but the run requested .+/
    )
    const line = await replayed((tape) => {
      const stream = tape.streams["/link/delay"]!
      return {
        ...tape,
        streams: { ...tape.streams, "/link/delay": { ...stream, asked: [["later", 5_000, stream.asked[0]![2]]] } }
      }
    })
    assert.include(line, "the tape has later(5000) at /link/delay[0], but the run requested delay(5000)")
  })

  it("without a violation cannot be shrunk", async () => {
    const { tape } = await failing()
    const file = join(folder, "clean.json")
    const json = JSON.parse(readFileSync(tape, "utf8"))
    writeFileSync(file, JSON.stringify({ ...json, eventBudget: 1e9, parameters: { nodes: 5 } }))
    assert.match(refusal(await call(["shrink", file, "--out", join(folder, "x.json")])), /clean\.json: /)
  })
})

/**
 * Loaded before the command. It waits until the command listens for SIGINT and has then used a second of CPU time, and
 * interrupts it.
 */
const interrupting = `
  import { isMainThread } from "node:worker_threads"
  if (isMainThread) process.on("newListener", (name) => {
    if (name !== "SIGINT") return
    const before = process.cpuUsage()
    const timer = setInterval(() => {
      if (process.cpuUsage(before).user < 1_000_000) return
      clearInterval(timer)
      process.kill(process.pid, "SIGINT")
    }, 10)
    timer.unref() // there are two listeners, and the process may end before the second timer fires
  })`

describe("a long run that is interrupted", () => {
  it.each([...inSoak(["1"]), ["2"]])(
    "reports the seeds that were run, with %s workers, and exits with status 1",
    async (workers) => {
      const args = ["simulate", "raft", "--seeds", "1..1000000", "--duration", "1 second", "--calm", "1 second"]
      const started = ["--import", `data:text/javascript,${encodeURIComponent(interrupting)}`, built]
      const { status, stdout } = await run(process.execPath, [...started, ...args, "--workers", workers, "--json"])
      const report = JSON.parse(stdout)
      assert.strictEqual(status, 1)
      assert.isTrue(report.interrupted)
      assert.strictEqual(report.requested, 1_000_000)
      assert.isTrue(report.seeds > 0 && report.seeds < 1_000_000)
      const again = await call([...args.with(3, `1..${report.seeds}`), "--json"])
      assert.strictEqual(JSON.parse(again.stdout).traceHash, report.traceHash)
    }
  )
})
