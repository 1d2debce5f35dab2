/** The notifications of the shared log and of the network behind PgBouncer. */
import { Effect, Stream } from "effect"
import { spawn, spawnSync } from "node:child_process"
import { chmodSync, rmSync, writeFileSync } from "node:fs"
import { Client } from "pg"
import { ActorNode } from "synod/cluster"
import { DurableActors } from "synod/durable"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { describe, expect, it, onTestFinished } from "vitest"
import { temporaryFolder } from "../../benchmarks/harness/Machine.js"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { once, start } from "../cluster/live.js"
import { actors, add, on } from "../cluster/support.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { networks } from "./guest.js"

const env = { PATH: `${process.env["PATH"]}:/usr/sbin` }
const isInstalled = binaries() !== undefined && spawnSync("pgbouncer", ["--version"], { env }).status === 0

const pooler = async (mode: string, size: number) => {
  const [server, port, cwd] = [await startPostgres(), await freePort(), temporaryFolder("pooler")]
  chmodSync(cwd, 0o755)
  writeFileSync(`${cwd}/users`, `"synod" ""\n`)
  writeFileSync(
    `${cwd}/pool.ini`,
    `[databases]\n* = host=127.0.0.1 port=${server.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\n` +
      `unix_socket_dir =\nauth_type = trust\nauth_file = users\npool_mode = ${mode}\ndefault_pool_size = ${size}\n`
  )
  const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {}
  const child = spawn("pgbouncer", ["pool.ini"], { ...nobody, cwd, env, stdio: "ignore" })
  onTestFinished(() => {
    child.kill("SIGKILL")
    server.stop()
    rmSync(cwd, { recursive: true })
  })
  const login = { host: "127.0.0.1", port, username: "synod", database: "postgres" }
  const open = () =>
    start(PostgresLog.layerConnect(login, { timeout: "1 minute" }))
      .runPromise(Effect.scoped(Effect.flatMap(SharedLog, (logs) => logs.open("log"))))
  return { open, url: `postgres://synod@127.0.0.1:${port}/postgres` }
}

describe.skipIf(!isInstalled)("a shared log behind PgBouncer", () => {
  it("leaves no subscription to its writes in a pool of transactions", async () => {
    const { open, url } = await pooler("transaction", 1)
    const log = await open()
    const client = new Client(url)
    await client.connect()
    onTestFinished(() => client.end())
    const channels = async () => (await client.query("SELECT pg_listening_channels()")).rows.flatMap(Object.values)
    await expect.poll(channels, { timeout: 60_000 }).not.toEqual([])
    for (let i = 0; i < 20; i++) await Effect.runPromise(log.append([Uint8Array.of(i)]))
    expect(await channels()).toEqual([expect.stringMatching(/ probe$/)])
  })

  it("gets notifications through a pool of sessions", async () => {
    const { open } = await pooler("session", 30)
    const [reader, writer] = [await open(), await open()]
    const writing = Effect.forever(Effect.delay(writer.append([Uint8Array.of(1)]), 50))
    expect((await Effect.runPromise(Effect.raceFirst(Stream.runHead(reader.news), writing)))._tag).toBe("Some")
  })
})

describe.skipIf(!isInstalled)("nodes without ports behind PgBouncer", () => {
  it("fail their start in a pool of transactions, and name the pooler and the remedy", async () => {
    const settings = { ...networks.postgres, postgresUrl: (await pooler("transaction", 10)).url }
    const starts = [
      once(ActorNode.layer([Counter], settings), Effect.void),
      once(ActorNode.layer([Counter], { ...settings, postgresConnections: 2 }), Effect.void),
      once(on(actors, settings), Effect.void)
    ]
    await Promise.all(starts.map((one) => expect(one).rejects.toThrow(/PgBouncer.*use the direct URL/)))
  })

  it("serve through a pool of sessions", async () => {
    const settings = { ...networks.postgres, postgresUrl: (await pooler("session", 30)).url, timeout: 60_000 }
    const nodes = ["a", "b"].map((id) => start(ActorNode.layer([Counter], { ...settings, id })))
    for (const node of nodes) await node.runPromise(DurableActors.ready)
    for (const node of nodes) await node.runPromise(add("ann"))
  })
})
