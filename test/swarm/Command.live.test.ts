import { execFile } from "node:child_process"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { describe, expect, it } from "vitest"
import { scaled } from "../scale.js"

const script = fileURLToPath(new URL("../../scripts/swarm.mjs", import.meta.url))

const swarm = (words: ReadonlyArray<string>, options = { timeout: 60_000 }) =>
  new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) =>
    execFile(
      process.execPath,
      [script, ...words],
      { ...options, maxBuffer: 1 << 24 },
      (error, stdout, stderr) => resolve({ status: error === null ? 0 : error.code, stdout, stderr })
    )
  )

describe("npm run swarm system", () => {
  const seeds = scaled(4, 8)

  it("finds no violation, and counts what has happened", { timeout: 60_000 * seeds }, async () => {
    const { status, stdout } = await swarm(["system", "--seeds", `1..${seeds}`, "--json"], {
      timeout: 60_000 * seeds
    })
    const report = JSON.parse(stdout)
    expect(report).toMatchObject({ seeds, violations: [], traceHash: expect.any(String) })
    expect(report.events).toBeGreaterThan(1_000 * seeds)
    expect(report.rareEvents["snapshot transfer"]).toBeGreaterThan(0)
    expect(Object.keys(report.pairs).length).toBeGreaterThan(100)
    expect(status).toBe(0)
  })
})

describe("npm run swarm durable", () => {
  // seed 7 is the first that draws the joints, which have the cells
  const seeds = scaled(8)

  it("finds no violation, with the same runs on two threads", { timeout: 120_000 * seeds }, async () => {
    const run = async (workers: number) => {
      const words = ["durable", "--seeds", `1..${seeds}`, "--workers", `${workers}`, "--json"]
      const { status, stdout } = await swarm(words, { timeout: 60_000 * seeds })
      expect(status).toBe(0)
      return JSON.parse(stdout)
    }
    const report = await run(1)
    expect(report).toMatchObject({ protocol: "durable", seeds, failures: {}, violations: [] })
    expect(report.cells).toContainEqual({
      feature: "keys",
      disturbance: "crash",
      law: expect.any(String),
      seeds: expect.any(Number)
    })
    expect(report.cells.filter((cell) => cell.seeds > 0)).not.toEqual([])
    expect((await run(2)).traceHash).toBe(report.traceHash)
  })

  it("prints one line, and its table only on request", { timeout: 120_000 }, async () => {
    const words = ["durable", "--scenario", "joints", "--seeds", "1", "--strategy", "random"]
    const { stdout } = await swarm(words, { timeout: 60_000 })
    expect(stdout).toMatch(/^1 seed of the strategy random passed, .*never happened: .*\n$/)
    expect(stdout).toMatch(/; disturbances without the nemesis: \w/)
    const covered = (await swarm([...words, "--coverage"], { timeout: 60_000 })).stdout
    expect(covered).toContain("cells were reached")
    expect(covered.endsWith(stdout)).toBe(true)
  })

  it("runs the chosen scenario, and refuses a feature for one that has no table", { timeout: 120_000 }, async () => {
    const wordsOf = (scenario: string) => ["durable", "--scenario", scenario, "--seeds", "1", "--json"]
    for (const scenario of ["load", "joints"]) {
      const report = JSON.parse((await swarm(wordsOf(scenario), { timeout: 60_000 })).stdout)
      expect(report.violations).toEqual([])
      expect("joints" in report.features).toBe(scenario === "joints")
    }
    const inbox = await swarm(["durable", "--feature", "inbox", "--seeds", "1", "--json"], {
      timeout: 60_000
    })
    expect(JSON.parse(inbox.stdout)).toMatchObject({ features: { inbox: 1 }, violations: [] })
    const refused = await swarm([...wordsOf("load"), "--feature", "keys"])
    expect(refused.stderr).toContain("--feature needs the scenario joints")
    expect(refused.status).toBe(2)
  })
})
