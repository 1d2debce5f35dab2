/** Each node shows the time of the cluster's last complete backup. */
import { Clock, Stream } from "effect"
import { join } from "node:path"
import { ClusterNode } from "synod/cluster"
import { describe, expect, it, onTestFinished } from "vitest"
import * as Postgres from "../../../../benchmarks/suites/commit/postgres.js"
import { buildFirst, operating, refusal, synod } from "../../../cli/support.js"
import { addresses, folder } from "../actor-node/live.js"
import { secretOf, tokens as usualTokens } from "./served.js"
import { actors, soon, startReady, Total } from "./services.js"

buildFirst()

const tokens = JSON.stringify([
  ...JSON.parse(usualTokens),
  { name: "cron", token: secretOf("cron"), grants: [{ role: "backup" }] }
])
const command = (endpoint, ...words) => synod(operating(...words, "--endpoint", endpoint))
const timeAt = async (node) => (await node.send("/api/overview")).body.lastBackupAt
const gaugeAt = async (node) =>
  Number(/^synod_last_backup_timestamp_seconds\S* (.*)/m.exec((await node.send("/metrics")).body)![1])

describe("the last backup", { concurrent: false }, () => {
  it("is one that its receiver has whole, and a token for backups changes nothing else", async () => {
    const options = { data: folder(), tokens }
    const node = await startReady(actors, options)
    await command(node.endpoint, "ask", "Account", "ann", "Deposit", `{"amount":1}`)
    const endpoint = node.endpoint.replace(secretOf("admin"), secretOf("cron"))
    const asCron = (...words) => command(endpoint, ...words)
    const file = join(folder(), "file")

    expect((await node.send("/api/backup", {}, { as: "cron" })).status).toBe(200)
    expect((await node.send("/api/backup", { actorsOnly: true }, { as: "cron" })).status).toBe(200)
    await node.run(Stream.runHead(ClusterNode.backupStream()))
    expect((await asCron("backup", file, "--stale")).status).toBe(0)
    expect([await timeAt(node), await gaugeAt(node)]).toEqual([null, 0])
    expect((await asCron("status")).stdout).toContain("Last complete backup: none.")

    expect(refusal(await asCron("backup", file, "--overwrite", "--seal"))).toContain("role admin")
    for (const path of ["/api/purge", "/api/ask", "/api/unseal", "/api/members/remove"]) {
      expect((await node.send(path, {}, { as: "cron" })).status).toBe(403)
    }
    expect((await node.send("/api/backup/confirm", {}, { as: "writer" })).status).toBe(403)

    const before = await node.run(Clock.currentTimeMillis)
    expect(await asCron("backup", file, "--overwrite")).toMatchObject({ status: 0, stderr: "" })
    const time = await timeAt(node)
    expect(time).toBeGreaterThanOrEqual(before)
    await node.stop()
    const again = await startReady(actors, options)
    await soon(() => gaugeAt(again)).toBe(time / 1_000)
  })

  it("reaches the other members of a cluster without durable actors, and outlasts their restart", async () => {
    const peers = await addresses("a", "b")
    const members = ["a", "b"].map((id) => ({ id, peers, data: folder() }))
    const [a, b] = await Promise.all(members.map((options) => startReady(Total.layer, options)))
    await a!.run(ClusterNode.backupFile(join(folder(), "file")))
    const time = await timeAt(a)
    expect(time).toBeGreaterThan(0)
    await soon(() => timeAt(b)).toBe(time)
    await Promise.all([a!.stop(), b!.stop()])
    const again = await Promise.all(members.map((options) => startReady(Total.layer, options)))
    for (const node of again) await soon(() => timeAt(node)).toBe(time)
  })

  it.skipIf(Postgres.binaries() === undefined)("is shared on PostgreSQL without durable actors", async () => {
    const server = await Postgres.start()
    onTestFinished(server.stop)
    const postgresUrl = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
    const options = { data: undefined, postgresUrl, listen: "127.0.0.1:0" }
    const a = await startReady(Total.layer, options)
    expect(await timeAt(a)).toBe(null)
    await a.run(Stream.runDrain(ClusterNode.backupStream()))
    const before = await a.run(Clock.currentTimeMillis)
    expect(await command(a.endpoint, "backup", join(folder(), "file"))).toMatchObject({ status: 0, stderr: "" })
    await a.stop()
    const b = await startReady(Total.layer, options)
    await soon(() => gaugeAt(b)).toBeGreaterThanOrEqual(before / 1_000)
  })
})
