/** Results that users send to standard output, and what a command reports besides. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { buildFirst, built, run, synod } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-stdout-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe("a result on standard output", () => {
  it("is not mixed with the report, which goes to standard error", async () => {
    for (const json of [[], ["--json"]]) {
      const { stderr, stdout } = await synod(["check", "two-phase-commit", "--trace", "-", ...json])
      assert.isAbove(JSON.parse(stdout).traces.length, 0)
      assert.include(stderr, "two-phase-commit")
    }
  })

  it("is the smaller tape if the tape came from standard input, and can be replayed", async () => {
    const bug = ["--bug", "R32-minority-elects", "--seeds", "1..1", "--strategy", "random"]
    await synod(["simulate", "raft", ...bug, "--tapes", folder])
    const tapes = readdirSync(folder)
    const command = `"$0" "$1" shrink --runs 3 - < "$2" | "$0" "$1" replay --json -`
    const { stdout } = await run("sh", ["-c", command, process.execPath, built, join(folder, tapes[0]!)])
    assert.isAbove(JSON.parse(stdout).violations.length, 0)
    assert.deepStrictEqual(readdirSync(folder), tapes)
  })
})
