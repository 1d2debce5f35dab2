/** The harness of the benchmarks: statistics, and the CPU time of processes. */
import { assert, describe, it, vi } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { measure, Mismatch } from "../../benchmarks/harness/Measure.js"
import { parseStat, treeCpuSeconds, treeTicks } from "../../benchmarks/harness/ProcessTree.js"
import { lines, short, table } from "../../benchmarks/harness/Report.js"
import { type Measured, open, type Session } from "../../benchmarks/harness/Session.js"
import type { Group, Implementation, Role } from "../../benchmarks/harness/Suite.js"
import { pairedRatio, quantile, spread } from "../../src/lab/benchmark/internal/statistics.js"

const implementation = (name: string, role: Role, share = 1): Implementation => ({
  name,
  role,
  share,
  version: "1",
  start: () => Promise.reject(new Error("this test opens its own sessions"))
})

const group = (implementations: ReadonlyArray<Implementation>): Group => ({
  name: "adding",
  unit: "additions per second",
  basis: "wall",
  operations: 100,
  quickOperations: 10,
  expected: (n) => `sum of ${n}`,
  implementations,
  settings: { bound: 7 }
})

const plan = { warmups: 2, rounds: 3, quick: false }

/** A session whose rounds have given durations. It records its requests. */
const scripted =
  (
    log: Array<string>,
    change: (round: Measured, call: number) => Measured = (round) => round
  ) =>
  async ({ name }: Implementation): Promise<Session> => {
    let call = 0
    log.push(`open ${name}`)
    return {
      run: async (n) => {
        log.push(name)
        return change({ operations: n, checksum: `sum of ${n}`, wallSeconds: 2, cpuSeconds: 1 }, call++)
      },
      stop: async () => void log.push(`stop ${name}`)
    }
  }

const failureOf = async (promise: Promise<unknown>): Promise<Error> => {
  try {
    await promise
  } catch (error) {
    return error as Error
  }
  throw new Error("it succeeded")
}

describe("statistics", () => {
  it("the median is the middle value, or the mean of the two middle ones; the spread has the extremes", () => {
    assert.strictEqual(quantile([9, 1, 5], 0.5), 5)
    assert.strictEqual(quantile([4, 1, 3, 2], 0.5), 2.5)
    assert.deepStrictEqual(spread([30, 10, 20]), { median: 20, min: 10, max: 30 })
    assert.throws(() => quantile([], 0.5))
  })

  it("a ratio compares neighbouring rounds, so a change in the speed of the machine has no effect", () => {
    assert.deepStrictEqual(pairedRatio([100, 10, 50], [50, 5, 25]), { median: 2, min: 2, max: 2 })
    assert.throws(() => pairedRatio([1], [1, 2]))
  })
})

describe("CPU time of a process tree", () => {
  const stat = (name: string, parent: number, times: ReadonlyArray<number>) =>
    `12 (${name}) S ${parent} 1 1 0 -1 4194560 1 2 3 4 ${times.join(" ")} 20 0 1 0 99 1 1`

  it("includes user and system time, also of ended children, for any name of the command", () => {
    assert.deepStrictEqual(parseStat(stat("node", 7, [1, 20, 300, 4000])), { parent: 7, ticks: 4321 })
    assert.deepStrictEqual(parseStat(stat("a) S 3 (b", 7, [5, 0, 0, 1])), { parent: 7, ticks: 6 })
  })

  it("is the sum over the root and its descendants, and ends if parents form a cycle", () => {
    const processes = new Map([
      [1, { parent: 0, ticks: 1 }],
      [10, { parent: 1, ticks: 20 }],
      [11, { parent: 10, ticks: 300 }],
      [12, { parent: 11, ticks: 4000 }],
      [20, { parent: 1, ticks: 50_000 }],
      [30, { parent: 31, ticks: 600_000 }],
      [31, { parent: 30, ticks: 600_000 }]
    ])
    assert.strictEqual(treeTicks(processes, 10), 4320)
  })

  it("is positive for this process, if the system has /proc", () => {
    const seconds = treeCpuSeconds(process.pid)
    if (process.platform === "linux") assert.isAbove(seconds ?? 0, 0)
    else assert.isUndefined(seconds)
    assert.isUndefined(treeCpuSeconds(2 ** 30))
  })
})

describe("rounds", () => {
  const both = [implementation("ours", "ours"), implementation("peer", "peer", 0.1)]

  it("are interleaved and start with the warm-ups, and the sessions end", async () => {
    const log: Array<string> = []
    const outcomes = await measure(group(both), both, plan, scripted(log))
    const turns = Array.from({ length: plan.warmups + plan.rounds }, () => ["ours", "peer"]).flat()
    assert.deepStrictEqual(log, ["open ours", "open peer", ...turns, "stop ours", "stop peer"])
    assert.deepStrictEqual(outcomes.map(({ rounds }) => rounds.length), [3, 3])
    assert.deepStrictEqual(outcomes.map(({ operations, values }) => [operations, ...values]), [
      [100, 50, 50, 50],
      [10, 5, 5, 5]
    ])
  })

  it("are divided into short turns, whose operations and times add up", async () => {
    const log: Array<string> = []
    const outcomes = await measure({ ...group(both), turns: 3 }, both, { ...plan, rounds: 1 }, scripted(log))
    assert.deepStrictEqual(log.slice(2, -2), Array.from({ length: 9 }, () => ["ours", "peer"]).flat())
    assert.deepStrictEqual(outcomes.map(({ values }) => values), [[100 / 6], [10 / 6]])
  })

  it("are as few as the group allows", async () => {
    const log: Array<string> = []
    await measure({ ...group(both), atMost: { warmups: 0, rounds: 1 } }, both, plan, scripted(log))
    assert.deepStrictEqual(log, ["open ours", "open peer", "ours", "peer", "stop ours", "stop peer"])
  })

  it("warm-ups are not counted", async () => {
    const slowStart = (round: Measured, call: number): Measured =>
      call < plan.warmups ? { ...round, wallSeconds: 1000 } : round
    const [ours] = await measure(group(both), both, plan, scripted([], slowStart))
    assert.deepStrictEqual(ours?.values, [50, 50, 50])
  })

  it.each([
    ["another result", { checksum: "sum of 99" }, "the result is sum of 99, it must be sum of 100"],
    ["fewer operations", { operations: 99 }, "99 operations of 100"],
    ["no time at all", { wallSeconds: 0 }, "too short to measure"]
  ])("%s fails the bench, even in a warm-up, and still stops all", async (_, change, message) => {
    const log: Array<string> = []
    const spoil = (round: Measured, call: number): Measured => call === 1 ? { ...round, ...change } : round
    const error = await failureOf(measure(group(both), both, plan, scripted(log, spoil)))
    assert.instanceOf(error, Mismatch)
    assert.include(error.message, message)
    assert.deepStrictEqual(log.slice(-2), ["stop ours", "stop peer"])
  })
})

describe("reports", () => {
  const all = [
    implementation("ours", "ours"),
    implementation("kept", "ours"),
    implementation("peer", "peer"),
    implementation("floor", "floor")
  ]
  const speeds: { readonly [name: string]: number } = { ours: 2, kept: 1, peer: 4, floor: 0.5 }
  const outcomesOf = (some: ReadonlyArray<Implementation>) =>
    measure(
      group(some),
      some,
      plan,
      (one) => scripted([], (round) => ({ ...round, wallSeconds: speeds[one.name]! }))(one)
    )

  it("have a line for each of our implementations and each peer, with the documented fields", async () => {
    const [line, ...others] = lines("suite", group(all), await outcomesOf(all))
    assert.strictEqual(others.length, 3)
    assert.deepInclude(line, { suite: "suite", case: "adding", unit: "additions per second", ratio: 2, rounds: 3 })
    assert.deepInclude(line?.ours, { median: 50, min: 50, max: 50 })
    assert.deepInclude(line?.peer, { name: "peer", version: "1", median: 25, min: 25, max: 25 })
    assert.deepStrictEqual(others.map((line) => [line.case, line.peer?.name, line.ratio]), [
      ["adding", "floor", 0.25],
      ["adding, kept", "peer", 4],
      ["adding, kept", "floor", 0.5]
    ])
  })

  it("accept 0 if lower values are better, and have columns for further figures", async () => {
    const counted: Group = { ...group(all.slice(0, 3)), basis: "value" }
    const outcomes = await measure(
      counted,
      counted.implementations,
      plan,
      ({ name }) =>
        scripted(
          [],
          (round) => name === "peer" ? { ...round, value: 3 } : { ...round, value: 0, figures: { delay: 1.5 } }
        )(
          all[0]!
        )
    )
    const text = table(counted, outcomes)
    assert.include(text, "| operations a round | delay |")
    assert.include(text, "| **ours** | 0.00 | 0.00 .. 0.00 | 1 | - (- .. -) | 100 | 1.50 |")
    assert.include(text, "| 100 |  |") // a peer that does not report one has an empty cell
    assert.deepInclude(lines("suite", counted, outcomes)[0]?.ours, { median: 0, figures: { delay: 1.5 } })
  })

  it("have no ratio of nothing to nothing", async () => {
    const counted: Group = { ...group([all[0]!, all[2]!]), basis: "value" }
    const nothing = scripted([], (round) => ({ ...round, value: 0 }))
    const [line] = lines("suite", counted, await measure(counted, counted.implementations, plan, nothing))
    assert.deepInclude(line?.peer, { median: 0 })
    assert.notProperty(line, "ratio")
  })

  it("have neither peer nor ratio if only our implementation was measured", async () => {
    const alone = lines("suite", group([all[0]!]), await outcomesOf([all[0]!]))
    assert.strictEqual(alone.length, 1)
    assert.notProperty(alone[0], "peer")
    assert.notProperty(alone[0], "ratio")
  })

  it("name the settings in the table, mark our implementation and the floor, and round to three digits", async () => {
    const text = table(group(all), await outcomesOf(all))
    assert.include(text, "### adding (bound 7)")
    assert.include(text, "| **ours** | 50.0 |")
    assert.include(text, "| floor 1 (floor) | 200 |")
    assert.deepStrictEqual(
      [short(12_345_678), short(999), short(1_234), short(0.5)],
      ["12.3 M", "999", "1.23 k", "0.50"]
    )
  })
})

/** A process that has ended stays visible as a zombie until its parent has waited for it. */
const isRunning = (pid: number): boolean => {
  const state = spawnSync("ps", ["-o", "stat=", "-p", String(pid)], { encoding: "utf8" }).stdout.trim()
  return state !== "" && !state.startsWith("Z")
}

describe("worker processes", () => {
  const worker = fileURLToPath(new URL("worker.fixture.mjs", import.meta.url))
  const command = (behaviour: string): ReadonlyArray<string> => [process.execPath, worker, behaviour]
  // by default, `waitFor` gives up after one second, which a busy machine needs to start a process
  const patience = { timeout: 20_000 }

  it("return the measurements of each round, and end on request", async () => {
    const session = await open("good", command("good"))
    const round = await session.run(5)
    assert.deepInclude(round, { operations: 5, checksum: "10" })
    assert.isAtLeast(round.cpuSeconds, 0)
    await session.stop()
    assert.include((await failureOf(session.run(1))).message, "good: the worker ended")
  })

  it.each([
    ["refuses", "no such implementation"],
    ["dies", "the worker ended (3)"],
    ["is killed", "the worker ended (SIGKILL)"]
  ])("one that %s fails the bench and says why", async (behaviour, message) => {
    const session = open(behaviour, command(behaviour))
    const error = await failureOf(behaviour === "refuses" ? session : session.then((opened) => opened.run(1)))
    assert.strictEqual(error.name, "WorkerFailed")
    assert.include(error.message, message)
  })

  it("are stopped if they hang, and their files are removed", async () => {
    const folder = mkdtempSync(join(tmpdir(), "synod-bench-"))
    vi.stubEnv("TMPDIR", folder)
    try {
      const session = await open("hangs", command("hangs"), 5)
      vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
      const failure = failureOf(session.run(1))
      await vi.waitFor(() => assert.lengthOf(readdirSync(join(folder, readdirSync(folder)[0]!)), 1), patience)
      vi.advanceTimersByTime(5 * 60_000).useRealTimers()
      assert.include((await failure).message, "no answer within 5 minutes")
      assert.deepStrictEqual(readdirSync(folder), [])
    } finally {
      vi.useRealTimers()
      vi.unstubAllEnvs()
      rmSync(folder, { recursive: true })
    }
  })

  it("end with their servers and files if a signal stops the bench", async () => {
    const folder = mkdtempSync(join(tmpdir(), "synod-bench-"))
    vi.stubEnv("TMPDIR", folder)
    try {
      const interruption = new AbortController()
      const session = await open("serves", command("serves"), 1, interruption.signal)
      const failure = failureOf(session.run(1))
      const server = await vi.waitFor(() => {
        const [pid] = readdirSync(join(folder, readdirSync(folder)[0]!))
        assert.isDefined(pid)
        return Number(pid)
      }, patience)
      assert.isTrue(isRunning(server))
      interruption.abort("SIGTERM")
      assert.include((await failure).message, "serves: SIGTERM")
      assert.deepStrictEqual(readdirSync(folder), [])
      await vi.waitFor(() => assert.isFalse(isRunning(server)), patience)
    } finally {
      vi.unstubAllEnvs()
      rmSync(folder, { recursive: true })
    }
  })

  it("fail without a crash if the program does not exist", async () => {
    assert.include((await failureOf(open("absent", ["/nonexistent/program"]))).message, "ENOENT")
  })
})
