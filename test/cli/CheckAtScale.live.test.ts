/** The options of `synod check` for large models: several threads, and random walks. */
import { assert, describe, it } from "@effect/vitest"
import { buildFirst, call, refusal, synod } from "./support.js"

buildFirst()

describe("synod check, on several threads and by random walks", () => {
  it("--workers 2 gives the same counts as one worker", async () => {
    const { status, stdout } = await synod([
      "check",
      "two-phase-commit",
      "--resource-managers",
      "6",
      "--workers",
      "2",
      "--json"
    ])
    assert.strictEqual(status, 0)
    const report = JSON.parse(stdout)
    assert.deepInclude(report, { distinctStates: 50_816, generatedStates: 402_306, depth: 20, complete: true })
    assert.deepInclude(report.properties, { name: "consistent", kind: "always", verdict: "holds" })
  })

  it("refuses options that require a single worker in one line", async () => {
    assert.match(
      refusal(await call(["check", "ewd840", "--workers", "2", "--json"])),
      /^synod: ewd840 has a property of whole runs, which needs the whole graph in one worker: check it with one worker$/
    )
  })

  it("--walks finds a planted bug, and reports unknown for all other properties", async () => {
    const { status, stdout } = await call(
      ["check", "paxos", "--mutant", "propose-own", "--walks", "200", "--seed", "1", "--json"]
    )
    assert.strictEqual(status, 1)
    const { complete, properties, walks } = JSON.parse(stdout)
    const verdicts = properties.map(({ name, verdict }: { name: string; verdict: string }) => [name, verdict])
    assert.deepStrictEqual([complete, verdicts], [false, [["linearizable", "violated"], ["value chosen", "unknown"]]])
    assert.deepInclude(walks, { seed: 1, isFailed: true })
  })
})
