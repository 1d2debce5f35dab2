/** Clusters of `synod node` whose processes are killed while clients write. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { isSoak } from "../scale.js"
import { buildFirst, run } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-killed-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe("three processes under SIGKILL", () => {
  // `client/Survives` and `released/Upgrade` kill each member in every run
  if (isSoak) {
    it("lose no acknowledged write, and the history of the HTTP clients is linearizable", async () => {
      const script = fileURLToPath(new URL("../../scripts/kill-rounds.mjs", import.meta.url))
      const data = join(folder, "rounds")
      const { status, stderr, stdout: report } = await run(
        process.execPath,
        [script, "--rounds", "3", "--seed", "4", "--think", "20", "--limit", "30000", "--folder", data]
      )
      assert.strictEqual(status, 0, `${report}${stderr}`)
      const seen = JSON.parse(report)
      assert.deepInclude(seen, { rounds: 3, linearizable: true, lost: [], exits: [0, 0, 0] })
      assert.strictEqual(seen.killed.leader + seen.killed.follower, 3)
      assert.strictEqual(seen.newLeaderMillis.all.length, seen.killed.leader)
      assert.isAbove(seen.acknowledged, 200)
      assert.strictEqual(seen.operations, seen.acknowledged + seen.failed + seen.unknown)
    })
  }

  it("keep the values on disk while a fourth one joins, the first is removed, and the second loses its folder", async () => {
    const script = fileURLToPath(new URL("../../scripts/kill-rounds.mjs", import.meta.url))
    const data = join(folder, "members")
    // on a busy machine, replacing leaders too early would only cost time
    const config = join(folder, "patient.json")
    writeFileSync(
      config,
      JSON.stringify({ electionTimeoutMillis: 1_000, heartbeatMillis: 100, store: "disk", snapshotEvery: 64 })
    )
    const { status, stderr, stdout: report } = await run(
      process.execPath,
      [script, "--members", "--rounds", "0", "--think", "20", "--config", config, "--folder", data],
      { timeout: 170_000 }
    )
    assert.strictEqual(status, 0, `${report}${stderr}`)
    const seen = JSON.parse(report)
    assert.deepInclude(seen, { linearizable: true, lost: [], exits: [0, 0, 0] })
    assert.deepInclude(seen.changed, { removed: 200, removedExit: 0, incarnation: 1, voters: "bcd" })
    assert.isAbove(seen.acknowledged, 100)
  })
})
