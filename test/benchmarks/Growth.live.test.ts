/** The suite that names the rows whose cost grows faster than their job. */
import { describe, expect, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import process from "node:process"
import { complaintOf, markdownOf } from "../../benchmarks/growth/report.mjs"
import { judge, runRows } from "../../benchmarks/growth/runner.mjs"

/** Judges a row whose runs cost what `secondsOf` says, and returns the sizes of these runs too. */
const judged = async (job: number, secondsOf: (size: number, run: number) => number) => {
  const sizes: Array<number> = []
  const measure = async (size: number) => ({ operations: size, seconds: secondsOf(size, sizes.push(size)) })
  return { ...await judge({ job, size: 10 }, measure), sizes }
}

describe("the judge of growth", () => {
  it("passes a row that grows twice as fast as its job", async () => {
    expect(await judged(10, (size) => size === 10 ? 1 : 20))
      .toEqual({ verdict: "ok", growth: 20, usualMicros: 100_000, largeMicros: 200_000, sizes: [100, 10] })
  })

  it("names a quadratic row after measuring it once more", async () => {
    expect(await judged(10, (size) => size ** 2))
      .toMatchObject({ verdict: "too fast", growth: 100, sizes: [100, 10, 100, 10] })
  })

  it("names an operation that pays for the idle things beside it", async () => {
    expect(await judged(1, (size) => 20 + size)).toMatchObject({ verdict: "too fast", growth: 4 })
  })

  it("passes a row that was slow only once", async () => {
    expect(await judged(1, (_, run) => run === 1 ? 5 : 1)).toMatchObject({ verdict: "ok", growth: 1 })
  })
})

it("the table has for each feature the row that exceeds its job most", () => {
  const row = { feature: "locks", through: "HTTP", verdict: "ok" }
  const results = [{ ...row, name: "waiters", job: 10, growth: 12 }, { ...row, name: "idle", job: 1, growth: 1.5 }]
  expect(markdownOf(results).split("\n").slice(2)).toEqual(["| locks | 2 | 1.5 | idle (HTTP) |"])
})

describe.runIf(process.platform === "linux")("the runner", () => {
  const complaintsOf = async (indexes: ReadonlyArray<number>, limitSeconds: number) => {
    const url = new URL("growth.fixture.mjs", import.meta.url).href
    const rows = indexes.map((index) => ({
      feature: "f",
      name: `${index}`,
      through: "t",
      size: 1,
      job: 1e9,
      url,
      index
    }))
    const results = await Array.fromAsync(runRows(rows, { env: process.env, limitSeconds }))
    return results.map((result) => result.verdict === "ok" ? "ok" : complaintOf(result))
  }

  it("reports rows that throw or end their process, and goes on", { timeout: 200_000 }, async () => {
    expect(await complaintsOf([0, 1, 3], 60)).toEqual([
      expect.stringMatching(/^FAILED f: 0 \(t\): .*a wrong result/),
      "FAILED f: 1 (t): its process ended with 7",
      "ok"
    ])
  })

  it("ends a row that blocks its process, and goes on", { timeout: 60_000 }, async () => {
    expect(await complaintsOf([2, 2], 2)).toEqual(Array(2).fill("FAILED f: 2 (t): did not end within 2 s"))
  })

  it("measures the chosen row of the built package", { timeout: 120_000 }, () => {
    const args = ["benchmarks/growth/main.mjs", "additions to a counter", "--seed", "2", "--json"]
    const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
    const results = JSON.parse(stdout)
    expect(results).toMatchObject([{ feature: "crdts", job: 10, growth: expect.any(Number) }])
    expect(status).toBe(results[0].verdict === "ok" ? 0 : 1)
  })
})
