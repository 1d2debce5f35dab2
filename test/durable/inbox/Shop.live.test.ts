/** The application of the page "Add Synod to your application", as it is printed, on two instances and a small database. */
import { fork } from "node:child_process"
import { once } from "node:events"
import process from "node:process"
import { Client } from "pg"
import { expect, it, onTestFinished, vi } from "vitest"
import { binaries, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { childFlags } from "../../flags.js"
import { programOf } from "../../program.js"
import { blockOf, compilePage } from "./shopPage.js"

const patience = { timeout: 180_000, interval: 100 }

it("the page adds Synod in at most 25 lines beside the task", () => {
  const settings = blockOf("export SYNOD_POSTGRES_URL")
  expect(`${blockOf("// shop.ts\n")}\n${settings}`.split("\n").length).toBeLessThanOrEqual(25)
})

it.skipIf(binaries() === undefined).each(["task", "workflow"])(
  "with a %s, orders, shipments and their counter agree after a deploy, eight kills and a restart of PostgreSQL",
  { timeout: 900_000, concurrent: false },
  async (work) => {
    const postgres = await startPostgres()
    onTestFinished(() => postgres.stop())
    const urlOf = (user, database = "shop") => `postgres://${user}@127.0.0.1:${postgres.port}/${database}`
    const query = async (text, url = urlOf(postgres.username)) => {
      const client = new Client(url)
      await client.connect()
      return client.query(text).then(({ rows }) => rows).finally(() => client.end())
    }
    await query("CREATE ROLE shop LOGIN CONNECTION LIMIT 20", urlOf(postgres.username, "postgres"))
    await query("CREATE DATABASE shop OWNER shop", urlOf(postgres.username, "postgres"))
    await query(blockOf("CREATE TABLE orders"), urlOf("shop"))

    const [program, shop] = [
      await programOf(new URL("shop.fixture.ts", import.meta.url)),
      await compilePage(`shop-page-${work}`, work)
    ]
    const url = urlOf("shop")
    const env = {
      ...process.env,
      DATABASE_URL: url,
      DATABASE_POOL: "2",
      SYNOD_POSTGRES_URL: url,
      SYNOD_SECRET: "s".repeat(32),
      SYNOD_NETWORK: "postgres"
    }
    const instances = []
    let log = ""
    const launch = async (place) => {
      const child = fork(program, [shop], { env, execArgv: childFlags, silent: true })
      onTestFinished(() => void child.kill("SIGKILL"))
      for (const output of [child.stdout, child.stderr]) output.on("data", (text) => log += text)
      const instance = instances[place] = { child, port: undefined, exit: once(child, "exit") }
      const ended = instance.exit.then(([code]) => Promise.reject(new Error(`it has ended with ${code}:\n${log}`)))
      const [{ listeners, port }] = await Promise.race([once(child, "message"), ended])
      expect(listeners).toBe(1) // only that of the shop
      instance.port = port
    }
    const replace = async (place, signal) => {
      const { child, exit } = instances[place]
      instances[place].port = undefined
      child.kill(signal)
      expect(await exit).toEqual(signal === "SIGTERM" ? [0, null] : [null, signal])
      await launch(place)
    }
    await Promise.all([launch(0), launch(1)])

    const placed = []
    const failures = []
    let count = 0
    const over = new AbortController()
    let isDatabaseDown = false
    onTestFinished(() => over.abort())
    const customer = async () => {
      while (!over.signal.aborted) {
        const number = count++
        const ports = instances.flatMap(({ port }) => port ?? [])
        const port = ports[Math.floor(number / 10) % ports.length]
        const path = number % 10 === 0 ? `decline/declined-${number}` : `place/order-${number}`
        const answer = await fetch(`http://127.0.0.1:${port}/${path}`).then((one) => one.text()).catch(() => "killed")
        if (answer === "placed") placed.push(`order-${number}`)
        else if (answer !== "declined" && answer !== "killed") failures.push({ answer, isDatabaseDown })
        await new Promise((resolve) => setTimeout(resolve, 100))
      }
    }
    const customers = Promise.all(Array.from({ length: 6 }, customer))
    const afterOrders = (more) => {
      const wanted = placed.length + more
      return vi.waitFor(() => expect(placed.length).toBeGreaterThanOrEqual(wanted), patience)
    }

    const restartDatabase = async () => {
      isDatabaseDown = true
      postgres.kill()
      postgres.restart()
      await afterOrders(100)
      isDatabaseDown = false
    }
    const kills = [0, 1, 0, 1].map((place) => () => replace(place, "SIGKILL"))
    const deploy = [0, 1].map((place) => () => replace(place, "SIGTERM"))
    for (const trouble of [...kills, ...deploy, restartDatabase, ...kills]) {
      await afterOrders(100)
      await trouble()
    }
    await afterOrders(Math.max(100, 2_000 - placed.length))
    over.abort()
    await customers

    const idsIn = async (table) => (await query(`SELECT id FROM ${table} ORDER BY id`)).map(({ id }) => id)
    const orders = await idsIn("orders")
    await vi.waitFor(async () => expect(new Set(await idsIn("shipments")).size).toBe(orders.length), patience)
    // a receipt goes only when its work has ended, so nothing can still be repeated after this
    await vi.waitFor(async () => {
      await query("UPDATE synod_inbox.receipts SET review_at = now()")
      expect(await query("SELECT FROM synod_inbox.receipts UNION ALL SELECT FROM synod_inbox.messages")).toEqual([])
    }, { ...patience, interval: 2_000 })

    process.stdout.write(`${orders.length} orders of ${count} requests, ${failures.length} failed during the restart\n`)
    expect(orders.length).toBeGreaterThanOrEqual(2_000)
    expect(orders).toEqual(expect.arrayContaining(placed))
    expect(orders.filter((id) => id.startsWith("declined"))).toEqual([])
    expect(await idsIn("shipments")).toEqual(orders)
    expect(await query("SELECT shipped FROM totals")).toEqual([{ shipped: orders.length }])
    expect(failures.filter((one) => !one.isDatabaseDown)).toEqual([])
    expect(`${JSON.stringify(failures)}${log}`).not.toMatch(/too many connections|53300/)
  }
)
