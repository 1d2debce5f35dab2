/** The application of the page "Add Synod to your application" on small and hosted databases, and under the recipes of the manual. */
import { execFile, fork } from "node:child_process"
import { once } from "node:events"
import { chownSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { Client } from "pg"
import { migration } from "synod/durable/SqlInbox"
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { freePort } from "../../../benchmarks/harness/Ports.js"
import { binaries, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { built } from "../../cli/support.js"
import { childFlags } from "../../flags.js"
import { loopback } from "../../network/certificates.js"
import { programOf } from "../../program.js"
import { repository } from "../../repository.js"
import { blockOf, compilePage } from "./shopPage.js"

const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis))
const until = (check) => vi.waitFor(check, { timeout: 120_000, interval: 100 })

const assignmentsIn = (text) =>
  Object.fromEntries([...text.matchAll(/\b(SYNOD_\w+|DATABASE_POOL)=(\S+)/g)].map((one) => one.slice(1)))

const networks = { tcp: { SYNOD_LISTEN: "127.0.0.1:0" }, postgres: { SYNOD_NETWORK: "postgres" } }

let programs

/** A server with the database `bank`, whose owner is the ordinary role `app`. */
const database = async (...settings) => {
  const server = await startPostgres({ settings })
  const urlOf = (user, name = "bank") => `postgres://${user}@127.0.0.1:${server.port}/${name}`
  const first = new Client(urlOf("synod", "postgres"))
  await first.connect()
  await first.query("CREATE ROLE app LOGIN; CREATE ROLE admin LOGIN SUPERUSER")
  await first.query("CREATE DATABASE bank OWNER app")
  await first.end()
  const admin = new Client(urlOf("admin"))
  await admin.connect()
  onTestFinished(() => admin.end().finally(server.stop))
  const rows = async (text) => (await admin.query(text)).rows
  const [{ data_directory: folder }] = await rows("SHOW data_directory")
  return {
    folder,
    rows,
    urlOf,
    createTables: () => rows(`SET ROLE app; ${blockOf("CREATE TABLE orders")}; RESET ROLE`),
    idsIn: async (table) => (await rows(`SELECT id FROM ${table} ORDER BY id`)).map(({ id }) => id),
    log: () => readFileSync(join(folder, "../log"), "utf8")
  }
}

const launch = async (url, variables = networks.postgres) => {
  const env = { ...process.env, SYNOD_SECRET: "s".repeat(32), ...variables, DATABASE_URL: url, SYNOD_POSTGRES_URL: url }
  const child = fork(programs.instance, [programs.shop], { env, execArgv: childFlags, silent: true })
  onTestFinished(() => void child.kill("SIGKILL"))
  let log = ""
  for (const output of [child.stdout, child.stderr]) output.on("data", (text) => log += text)
  const exit = once(child, "close")
  const ended = exit.then(([code]) => Promise.reject(new Error(`it has ended with ${code}:\n${log}`)))
  const [{ port }] = await Promise.race([once(child, "message"), ended])
  return {
    place: async (id) => (await fetch(`http://127.0.0.1:${port}/place/${id}`)).text(),
    stop: async () => {
      child.kill("SIGTERM")
      expect(await exit).toEqual([0, null])
    }
  }
}

const expectShipment = async (db, instance, id) => {
  expect(await instance.place(id)).toBe("placed")
  await until(async () => expect(await db.idsIn("shipments")).toContain(id))
}

const sectionOf = (title) =>
  readFileSync(join(repository, "docs/operations/postgresql.md"), "utf8").split("\n## ").find((one) =>
    one.startsWith(title)
  )

/** The commands of a section of the manual. `servers` has the databases by their names there. */
const recipeOf = (title, servers) =>
  /```sh\n(.*?)```/s.exec(sectionOf(title))[1].match(/^\w.*/gm).map((line) =>
    line.replaceAll(/postgres:\/\/(\w+)@(\w+)\/bank/g, (_, user, name) => servers[name].urlOf(user))
  )

const shell = async (line, variables = {}) => {
  const script = `synod() { "${process.execPath}" "${built}" "$@"; }\n${line}`
  const env = { ...variables, PATH: `${binaries()}:${process.env["PATH"]}` }
  return (await promisify(execFile)("bash", ["-eo", "pipefail", "-c", script], { env })).stdout
}

/** Leaves a row in the inbox that starts the shipment of this order. A trigger copies it, because a host would take it at once. */
const leaveWaiting = async (db, instance, id) => {
  await db.rows(`CREATE TABLE held (body text); GRANT INSERT ON held TO app;
    CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO held VALUES (NEW.body); RETURN NULL; END';
    CREATE TRIGGER hold BEFORE INSERT ON synod_inbox.messages FOR EACH ROW EXECUTE FUNCTION hold()`)
  expect(await instance.place(id)).toBe("placed")
  await instance.stop()
  await db.rows("DROP FUNCTION hold CASCADE; INSERT INTO synod_inbox.messages (body) TABLE held; DROP TABLE held")
}

describe.skipIf(binaries() === undefined)("the program of the guide", { concurrent: false, timeout: 300_000 }, () => {
  beforeAll(async () => {
    const instance = await programOf(new URL("shop.fixture.ts", import.meta.url))
    programs = { instance, shop: await compilePage("platforms-page") }
  })

  it.each(["tcp", "postgres"])(
    "fails no order in a deploy at max_connections=20, on the network %s",
    async (network) => {
      const db = await database("max_connections=20")
      await db.createTables()
      const { DATABASE_POOL, SYNOD_POSTGRES_CONNECTIONS } = assignmentsIn(blockOf("export SYNOD_POSTGRES_URL"))
      const variables = { ...networks[network], DATABASE_POOL, SYNOD_POSTGRES_CONNECTIONS }
      const launchTwo = () => Promise.all([0, 1].map(() => launch(db.urlOf("app"), variables)))
      const old = await launchTwo()
      const answers = []
      let count = 0
      /** Ten customers keep the pool of an instance full. The result waits for their last orders. */
      const load = (instance) => {
        const over = new AbortController()
        onTestFinished(() => over.abort())
        const customer = async () => {
          while (!over.signal.aborted) {
            answers.push(await instance.place(`order-${count++}`))
            await sleep(400)
          }
        }
        const customers = Promise.all(Array.from({ length: 10 }, customer))
        return () => {
          over.abort()
          return customers
        }
      }
      const afterOrders = () => {
        const wanted = answers.length + 200
        return until(() => expect(answers.length).toBeGreaterThan(wanted))
      }
      const drainsOfOld = old.map(load)
      await afterOrders()
      const drainsOfNew = (await launchTwo()).map(load)
      await afterOrders()
      await Promise.all(old.map((instance, i) => drainsOfOld[i]().then(instance.stop)))
      await afterOrders()
      await Promise.all(drainsOfNew.map((drain) => drain()))

      expect(answers.filter((answer) => answer !== "placed")).toEqual([])
      expect(db.log().match(/.*(connection slots|too many clients).*/g)).toBe(null)
      const orders = await db.idsIn("orders")
      await until(async () => expect(await db.idsIn("shipments")).toEqual(orders))
    }
  )

  // an idle host may send 6 statements a second, of which the polls of the inbox need 2.2
  it.each(["tcp", "postgres"])(
    "sends few statements to its store while it is idle, on the network %s",
    async (network) => {
      const db = await database("log_statement=all", "log_line_prefix=%a:")
      await db.createTables()
      await expectShipment(db, await launch(db.urlOf("app"), networks[network]), "first")
      await sleep(5_000)
      const [before, since] = [db.log().length, performance.now()]
      await sleep(20_000)
      const statements = db.log().slice(before).match(/^synod:LOG: +(statement|execute)/gm).length
      const rate = 1_000 * statements / (performance.now() - since)
      process.stdout.write(`${rate.toFixed(2)} statements a second on the network ${network}\n`)
      expect(rate).toBeLessThan(3.8)
    }
  )

  it("reaches a server that demands TLS with one URL, and trusts it only as that says", async () => {
    const db = await database()
    await db.createTables()
    const files = {
      "server.crt": loopback.cert,
      "server.key": loopback.key,
      "pg_hba.conf": "hostssl all all all trust"
    }
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(db.folder, name), text, { mode: 0o600 })
      chownSync(join(db.folder, name), statSync(db.folder).uid, statSync(db.folder).gid)
    }
    await db.rows("ALTER SYSTEM SET ssl = on")
    await db.rows("SELECT pg_reload_conf()")
    await until(async () => expect(await db.rows("SHOW ssl")).toEqual([{ ssl: "on" }]))

    const url = db.urlOf("app")
    await expect(launch(`${url}?sslmode=verify-full`)).rejects.toThrow(/self.signed/)
    await expectShipment(db, await launch(`${url}?sslmode=verify-full&sslrootcert=${db.folder}/server.crt`), "verified")
    await expectShipment(db, await launch(url, { ...networks.postgres, PGSSLMODE: "no-verify" }), "unverified")
  })

  it("ships with the rights on the inbox that the manual lists", async () => {
    const db = await database()
    await db.createTables()
    await db.rows(migration)
    await db.rows("GRANT USAGE ON SCHEMA synod_inbox TO app")
    for (const [, rights, table] of sectionOf("Rights").matchAll(/^\| \| (.*) \| `(synod_inbox\.\w+)` \|$/gm)) {
      await db.rows(`GRANT ${rights.replaceAll("`", "")} ON ${table} TO app`)
    }
    await expectShipment(db, await launch(db.urlOf("app")), "first")
  })

  it("ships after the reset of the manual, which drops the waiting rows or keeps them", async () => {
    const db = await database()
    await db.createTables()
    const [drop, ...rest] = recipeOf("Reset or remove", { db })
    expect(rest).toEqual([expect.stringMatching(/^node /)])
    const first = await launch(db.urlOf("app"))
    await expectShipment(db, first, "1")
    await leaveWaiting(db, first, "dropped")
    await shell(drop)

    const second = await launch(db.urlOf("app"))
    await expectShipment(db, second, "2")
    await leaveWaiting(db, second, "kept")
    await db.rows(
      `DROP SCHEMA synod_actors CASCADE; ${/`(TRUNCATE synod_inbox.*?)`/.exec(sectionOf("Reset or remove"))[1]}`
    )

    await expectShipment(db, await launch(db.urlOf("app")), "3")
    await until(async () => expect(await db.idsIn("shipments")).toEqual(["1", "2", "3", "kept"]))
  })

  it("runs no waiting row of production in the copy for staging that the manual makes", async () => {
    const [db, staging] = [await database(), await database()]
    await db.createTables()
    const production = await launch(db.urlOf("app"))
    await expectShipment(db, production, "1")
    await leaveWaiting(db, production, "waiting")

    const [dump, exports, node, due, discard, resume, ...rest] = recipeOf("Make a copy", { db, staging })
    expect([node, rest]).toEqual([expect.stringMatching(/^node /), []])
    const [http, token] = [`127.0.0.1:${await freePort()}`, "the-token-of-the-operator"]
    const operator = { SYNOD_ENDPOINTS: `http://${http}`, SYNOD_TOKEN: token }
    const variables = { ...assignmentsIn(exports), SYNOD_SECRET: "t".repeat(32) }
    await shell(dump)
    const copy = await launch(variables.SYNOD_POSTGRES_URL, {
      ...networks.postgres,
      ...variables,
      SYNOD_HTTP: http,
      SYNOD_TOKENS: JSON.stringify([{ name: "operator", token, grants: [{ role: "admin" }] }])
    })
    await until(() => shell(due, operator))
    // the host counts the row in the poll that would take it
    await until(async () => expect(await shell("synod admin status", operator)).toMatch(/inbox.*\b1\b|\b1\b.*inbox/))
    await sleep(2_000)
    expect(await shell(discard)).toBe("DELETE 1\n")
    await shell(resume, operator)
    await expectShipment(staging, copy, "2")
    expect(await staging.idsIn("shipments")).toEqual(["1", "2"])
  })
})
