/** Processes of a released version and of this one in one cluster. */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { buildFirst, built, run } from "../cli/support.js"
import { childFlags } from "../flags.js"
import { unpackNode } from "./support.js"

buildFirst()

const folder = mkdtempSync(join(tmpdir(), "synod-upgrade-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const earlier = unpackNode("7ab07b2", folder)

/** The arguments of a cluster with one member on the same folder, and its address. */
const alone = async () => {
  const [listen, http] = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`)
  const peers = `a=${listen}`
  const args = ["--id", "a", "--listen", listen!, "--peers", peers, "--http", http!, "--data", join(folder, "a")]
  return { args: ["node", ...args], status: `http://${http}/status` }
}

describe.sequential("a data folder", () => {
  it.each([["7ab07b2", "this version", earlier, built], ["this version", "7ab07b2", built, earlier]])(
    "that %s holds is refused by %s",
    async (_, __, holder, other) => {
      const { args, status: statusOf } = await alone()
      const member = spawn(process.execPath, [holder, ...args], { stdio: ["ignore", "ignore", "pipe"] })
      try {
        await once(member.stderr, "data") // it listens
        const { status, stderr } = await run(process.execPath, [other, ...(await alone()).args])
        assert.strictEqual(status, 2)
        assert.include(stderr, `is held by process ${member.pid}`)
        if (holder !== built) return
        const told = await (await fetch(statusOf)).json()
        assert.deepInclude(told, {
          rollbackObstacles: [],
          members: [{ node: "a", role: "voter", protocol: 7, hasSameSchemas: true }]
        })
      } finally {
        member.kill("SIGTERM")
        await once(member, "exit")
      }
    }
  )
})

describe.sequential("three members of 7ab07b2", () => {
  it("are upgraded and rolled back one by one while clients write: nothing is lost, and the history is linearizable", async () => {
    const script = fileURLToPath(new URL("../../scripts/kill-rounds.mjs", import.meta.url))
    // snapshots and checkpoints of each version are read by the other; leaders that are replaced too soon would only
    // cost time
    const config = join(folder, "config.json")
    writeFileSync(
      config,
      JSON.stringify({
        electionTimeoutMillis: 1_000,
        heartbeatMillis: 100,
        snapshotEvery: 64,
        checkpointBytes: 65_536,
        segmentBytes: 65_536
      })
    )
    const { status, stderr, stdout: report } = await run(
      process.execPath,
      [
        ...childFlags,
        script,
        "--with",
        earlier,
        "--rounds",
        "6",
        "--think",
        "20",
        "--limit",
        "30000",
        "--config",
        config
      ],
      { timeout: 170_000 }
    )
    assert.strictEqual(status, 0, `${report}${stderr}`)
    const seen = JSON.parse(report)
    assert.deepInclude(seen, { rounds: 6, linearizable: true, lost: [], exits: [0, 0, 0] })
    assert.isAbove(seen.acknowledged, 200)
  })
})
