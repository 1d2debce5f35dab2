/** The command `synod bench`. */
import { afterAll, assert, describe, expect, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { main, type Options } from "../../benchmarks/main.js"
import { buildFirst, refusal, synod } from "../cli/support.js"
import { inSoak, isSoak } from "../scale.js"

buildFirst()

const root = fileURLToPath(new URL("../..", import.meta.url))
const folder = mkdtempSync(join(tmpdir(), "synod-bench-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const misuse = (words: string, options: Partial<Options>, expected: string) => ({
  args: words.split(" "),
  options,
  expected
})

const ownSizes = "headline has its own peers and sizes"
const misuses = [
  misuse("--list --rewrite", { list: true, rewrite: true }, "--list measures nothing"),
  misuse(
    "log --against nobody",
    { suites: ["log"], against: ["nobody"] },
    "--against nobody: these suites know no peer. `synod bench --list` shows"
  ),
  misuse("log --case nothing", { suites: ["log"], cases: ["nothing"] }, "--case nothing"),
  misuse("headline log", { suites: ["headline", "log"] }, ownSizes),
  misuse("headline --operations 10", { suites: ["headline"], operations: 10 }, ownSizes),
  misuse(
    "pages --resume --quick",
    { suites: ["pages"], resume: true, quick: true },
    "--resume completes the stored results"
  ),
  misuse("log --rewrite", { suites: ["log"], rewrite: true }, "--rewrite measures nothing"),
  // this also finds a name in questions.ts that the suites do not have
  misuse(
    "headline --case nothing",
    { suites: ["headline"], cases: ["nothing"] },
    "--case nothing: no group of these suites; there are 1,000 ids"
  )
]

describe("synod bench", () => {
  it.each(
    [
      ...isSoak ? misuses.map(({ args, expected }) => [args, expected] as const) : [],
      [["nosuch"], "no suite nosuch; there are actor, durable, gateway, tcp, log, replicated"],
      [["--rounds", "0"], "--rounds must be an integer from 1 to 1000000000, got \"0\""],
      [["--operations", "0"], "--operations must be an integer from 1 to 1000000000, got \"0\""]
    ] as const
  )("%j is bad usage", async (args, expected) => {
    assert.include(refusal(await synod(["bench", ...args])), expected)
  })

  // each process would load all suites and their peers
  it.each(misuses)("the options of $args are refused", async ({ expected, options }) => {
    const write = async () => assert.fail("a file was written")
    const given = { suites: [], against: [], cases: [], quick: false, json: false, write, ...options }
    await expect(main(given)).rejects.toMatchObject({ name: "UnknownName", message: expect.stringContaining(expected) })
  })

  it("lists every suite with its cases, also those on request", async () => {
    const json = await synod(["bench", "--list", "--json"])
    assert.deepStrictEqual([json.status, json.stderr], [0, ""])
    const cases = json.stdout.trim().split("\n").map((line) => JSON.parse(line))
    const folders = readdirSync(join(root, "benchmarks", "suites")).filter((name) => name !== "index.ts")
    assert.sameMembers([...new Set(cases.map(({ suite }) => suite))], folders)
    const pingPong = cases.find((one) => one.case === "ping-pong")
    assert.include(pingPong, { suite: "actor", isOnRequest: false })
    assert.includeMembers(pingPong.peers, ["xstate", "erlang"])
    assert.isTrue(cases.some(({ isOnRequest }) => isOnRequest))
  })

  it("lists only the chosen cases", async () => {
    const { stdout } = await synod(["bench", "log", "--case", "batch 16", "--list"])
    assert.match(stdout, /^log: appends to a journal.*\n {2}.*batch 16 {2}\(.+\)\n\n`synod bench SUITE/)
  })

  it("prints only one JSON object for each comparison, with the documented fields", async () => {
    const { status, stderr, stdout } = await synod([
      "bench",
      "log",
      "--case",
      "batch 16",
      "--quick",
      "--rounds",
      "1",
      "--operations",
      "320",
      "--json"
    ])
    assert.strictEqual(status, 0, stderr)
    const lines = stdout.trim().split("\n").map((line) => JSON.parse(line) as Record<string, unknown>)
    assert.strictEqual(lines.length, 1)
    assert.containsAllKeys(lines[0], ["suite", "case", "unit", "ours", "peer", "ratio"])
    assert.containsAllKeys(lines[0]?.["ours"], ["median", "min", "max"])
    assert.include(lines[0]?.["ours"], { operations: 320 })
    assert.containsAllKeys(lines[0]?.["peer"], ["name", "version", "median", "min", "max"])
    assert.match(stderr, /node v\d+.*\n.*fdatasyncMillis/)
  })

  it.each(inSoak("erlang"))("says that the peer %s is not installed, and measures the rest", async (peer) => {
    const args = [
      "bench",
      "actor",
      "--against",
      peer,
      "--case",
      "idle memory",
      "--quick",
      "--rounds",
      "1",
      "--json"
    ]
    const { status, stderr, stdout } = await synod(args, { env: { PATH: folder } })
    assert.strictEqual(status, 0, stderr)
    assert.include(stderr, "erlang is not measured: erl is not installed (Debian: erlang-base)")
    assert.notProperty(JSON.parse(stdout), "peer")
  })

  it("says in the headline table that a peer is missing, and publishes no quick figures", async () => {
    const published = () =>
      ["docs/speed.svg", "benchmarks/README.md"].map((page) => readFileSync(join(root, page), "utf8"))
    const before = published()
    const args = ["bench", "headline", "--case", "remote asks", "--quick", "--rounds", "1"]
    const { status, stderr, stdout } = await synod(args, { env: { PATH: folder } })
    assert.strictEqual(status, 0, stderr)
    assert.include(stderr, "erlang is not measured")
    assert.match(stdout, /asks a CPU second \| \d.* \| Erlang\/OTP \| not measured \|/)
    assert.deepStrictEqual(published(), before)
  })

  it("reports in one line that a package has no suites", () => {
    for (const name of ["cli", "internal"]) {
      cpSync(join(root, "dist", name), join(folder, "dist", name), { recursive: true })
    }
    cpSync(join(root, "package.json"), join(folder, "package.json"))
    symlinkSync(join(root, "node_modules"), join(folder, "node_modules"))
    const args = [join(folder, "dist", "cli", "main.js"), "bench", "log"]
    const { status, stderr, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
    assert.strictEqual(status, 2)
    assert.strictEqual(stdout, "")
    assert.match(stderr, /^synod: log: the suites run only in a checkout of the repository[^\n]*\n$/)
  })
})
