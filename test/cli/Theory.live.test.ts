import { afterAll, assert, describe, it } from "@effect/vitest"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { call, refusal } from "./support.js"

const folder = mkdtempSync(join(tmpdir(), "synod-cli-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe("synod theory", () => {
  it("runs the witnesses of a number, prints their verdicts, and writes the first violation", async () => {
    const path = join(folder, "reads.txt")
    const { status, stdout } = await call(["theory", "1.2.1", "--json", "--trace", path])
    const report = JSON.parse(stdout)
    assert.strictEqual(status, 0)
    assert.strictEqual(report.asPredicted, true)
    assert.deepStrictEqual(
      [...new Set(report.witnesses.map(({ kind }: { readonly kind: string }) => kind))],
      ["Def", "Ax"]
    )
    const reads = report.witnesses.find(({ claim }: { readonly claim: string }) =>
      claim.startsWith("reading all nodes")
    )
    assert.deepInclude(reads, { predicted: "Violated", verdict: "Violated", traceLength: 6, distinctStates: 4838 })
    assert.include(readFileSync(path, "utf8"), "in order: a shortest run of 2 steps breaks it")
  })

  it("says what each witness is meant to show, and that a violation was expected", async () => {
    const { stdout } = await call(["theory", "3.1.2"])
    assert.include(stdout, "Meant to show that this can be false: \"a stale read is linearizable\".")
    assert.include(stdout, "It did: there is a counterexample. Violated, as expected")
    assert.include(stdout, "2 of 2 witnesses showed what they are meant to show.")
  })

  it("refuses an unknown number", async () => {
    assert.strictEqual(
      refusal(await call(["theory", "9.9.9"])),
      "synod: no statement \"9.9.9\"; synod theory lists them"
    )
  })
})
