/** The scheduler of the examples on three processes: it is backed up under load, loses all disks, and is restored. */
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Client } from "pg"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { buildFirst, synod } from "../cli/support.js"
import { freePort } from "../network/support.js"
import { programOf } from "../program.js"

const token = "on-call-0123456789abcdef"
const names = ["a", "b", "c"]
const done = { status: 0, stderr: "" }
const port = () => Effect.runPromise(freePort)
const soon = (check) => vi.waitFor(check, { timeout: 120_000, interval: 200 })
const admin = (...words) => synod(["admin", ...words])

const startNode = async (program, settings) => {
  const [PORT, SYNOD_HTTP] = [await port(), `127.0.0.1:${await port()}`]
  const SYNOD_TOKENS = JSON.stringify([{ name: "operator", token, grants: [{ role: "admin" }] }])
  const env = { PORT, SYNOD_HTTP, SYNOD_TOKENS, SYNOD_LOST_AFTER: "10 seconds", ...settings }
  const child = spawn(process.execPath, [program], { env: { ...env, XDG_STATE_HOME: process.env["XDG_STATE_HOME"] } })
  let log = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => log += data)
  const ended = once(child, "close").then(() => log)
  const kill = () => (child.kill("SIGKILL"), ended)
  onTestFinished(kill)
  /** Returns null for what does not exist. */
  const request = (path, body?) =>
    soon(async () => {
      const init = body && { method: "POST", body: JSON.stringify(body) }
      const response = await fetch(`http://127.0.0.1:${PORT}${path}`, init).catch(() => expect.fail(log))
      expect([200, 202, 404], log).toContain(response.status)
      return response.status === 404 ? null : response.json()
    })
  return { ended, endpoint: SYNOD_HTTP, kill, request }
}

const submit = (node, id) => node.request("/tasks", { id, customer: id, document: "[ 1 ]" })

/** One client submits the tasks `prefix0`, `prefix1` and so on, each after the answer to the one before. */
const backUpUnderLoad = async (nodes, prefix, file, tokenFile) => {
  const load = { answered: 0, isOver: false }
  const client = (async () => {
    for (; !load.isOver; load.answered++) await submit(nodes[load.answered % 3], prefix + load.answered)
  })()
  await soon(async () => expect(await nodes[0].request(`/invoices/${prefix}3`)).not.toBeNull())
  const before = load.answered
  const taken = await admin("backup", file, "--endpoint", nodes[1].endpoint, "--token-file", tokenFile, "--json")
  load.isOver = true
  await client
  expect(taken).toMatchObject(done)
  expect(JSON.parse(taken.stdout)).toMatchObject({ isOneMoment: true, omitted: [] })
  await Promise.all(nodes.map(({ kill }) => kill()))
  return { before, prefix, submitted: load.answered }
}

/** The queue, the two stores and the actors agree: the tasks up to some number are billed and delivered once. */
const expectBooks = async (node, ...loads) => {
  await soon(async () => expect(await node.request("/tasks")).toEqual([]))
  let invoices = 0
  for (const { before, prefix, submitted } of loads) {
    let billed = ""
    for (let i = 0; i < submitted; i++) {
      const isBilled = await node.request(`/invoices/${prefix}${i}`) !== null
      expect(await node.request(`/customers/${prefix}${i}/results`)).toEqual(isBilled ? ["[1]"] : [])
      billed += Number(isBilled)
      invoices += Number(isBilled)
    }
    expect(billed).toMatch(new RegExp(`^1{${before},}0*$`))
  }
  expect(await node.request("/earnings")).toEqual({ cents: 5 * invoices })
}

describe.skipIf(binaries() === undefined)("the backup of a whole application", () => {
  buildFirst()

  it("restores on Raft, moves to PostgreSQL, and comes back", { timeout: 600_000 }, async () => {
    const root = fs.mkdtempSync(join(tmpdir(), "synod-whole-"))
    onTestFinished(() => fs.rmSync(root, { recursive: true }))
    const path = (...parts) => join(root, ...parts)
    fs.writeFileSync(path("token"), token)
    const program = await programOf(new URL("../../examples/scheduler/server.ts", import.meta.url))
    const SYNOD_PEERS = (await Promise.all(names.map(async (name) => `${name}=127.0.0.1:${await port()}`))).join()
    const onRaft = (settings) =>
      Promise.all(
        names.map((name) =>
          startNode(program, { SYNOD_PEERS, SYNOD_ID: name, SYNOD_DATA: path("disks", name), ...settings })
        )
      )
    const first = await backUpUnderLoad(await onRaft({ SYNOD_CREATE: "true" }), "first", path("1"), path("token"))

    const intoFolder = (file) => admin("restore", path(file), "--data", path("disks", "a"), "--cluster", "second")
    expect((await intoFolder("1")).stderr).toContain("needs a new folder")
    fs.rmSync(path("disks"), { recursive: true })
    const bytes = fs.readFileSync(path("1"))
    fs.writeFileSync(path("damaged"), bytes.with(bytes.length - 100, ~bytes.at(-100)))
    expect((await intoFolder("damaged")).stderr).toContain("damaged")
    expect(fs.existsSync(path("disks"))).toBe(false)
    expect(await intoFolder("1")).toMatchObject(done)
    expect((await intoFolder("1")).stderr).toContain("needs a new folder")
    // as if the command had been killed before its last step
    fs.mkdirSync(path("disks", "a", "node-restore.tmp"))
    const alone = { SYNOD_DATA: path("disks", "a"), SYNOD_CLUSTER: "second" }
    expect(await (await startNode(program, alone)).ended).toContain("has not finished")
    expect(await intoFolder("1")).toMatchObject(done)
    const second = await onRaft({ SYNOD_CLUSTER: "second", SYNOD_JOIN: "true" })
    await expectBooks(second[2], first)
    const status = () => admin("status", "--endpoint", second[1].endpoint, "--token-file", path("token"))
    await soon(async () => expect(await status()).toMatchObject(done))
    await Promise.all(second.map(({ kill }) => kill()))
    fs.rmSync(path("disks"), { recursive: true })

    const server = await startPostgres()
    onTestFinished(server.stop)
    const url = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
    const intoPostgres = () => admin("restore", path("1"), "--postgres-url", url, "--json")
    const onPostgres = () => startNode(program, { SYNOD_POSTGRES_URL: url, SYNOD_LISTEN: "127.0.0.1:0" })
    const restored = await intoPostgres()
    expect(restored).toMatchObject(done)
    expect((await intoPostgres()).stderr).toContain("Restore into a new schema")
    const sql = new Client(url)
    await sql.connect()
    await sql.query("INSERT INTO synod_actors.log (id, name) VALUES (0, $1)", [
      `restore of ${JSON.parse(restored.stdout).sha256}`
    ])
    await sql.end()
    expect(await (await onPostgres()).ended).toContain("has not finished")
    expect(await intoPostgres()).toMatchObject(done)
    const third = await Promise.all(names.map(onPostgres))
    await expectBooks(third[0], first)

    const later = await backUpUnderLoad(third, "later", path("2"), path("token"))
    const { services } = JSON.parse((await admin("verify", path("2"), "--json")).stdout)
    expect(Math.min(...services.map(({ term }) => term))).toBeGreaterThan(100_000)
    expect(await intoFolder("2")).toMatchObject(done)
    await expectBooks(await startNode(program, alone), first, later)
  })
})
