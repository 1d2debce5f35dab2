/** The notifications of the shared log behind PgBouncer. */
import { Effect, Stream } from "effect"
import { spawn, spawnSync } from "node:child_process"
import { chmodSync, rmSync, writeFileSync } from "node:fs"
import { Client } from "pg"
import * as PostgresLog from "synod/services/PostgresLog"
import { SharedLog } from "synod/services/SharedLog"
import { describe, expect, it, onTestFinished } from "vitest"
import { temporaryFolder } from "../../benchmarks/harness/Machine.js"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { start } from "../cluster-node/live.js"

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
