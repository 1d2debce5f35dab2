/** A database that nodes share with an application. Each node has a role of its own, which may have 6 connections. */
import { Pool } from "pg"
import { expect, onTestFinished } from "vitest"
import { start } from "../../benchmarks/suites/commit/postgres.js"

export const eventually = <A>(read: () => A | Promise<A>) => expect.poll(read, { timeout: 90_000, interval: 100 })

const secret = "a secret of the tests"

export const networks = {
  tcp: { listen: "127.0.0.1:0" },
  postgres: { network: "postgres", secret }
} as const

export const database = async () => {
  const server = await start()
  const urlOf = (role: string) => `postgres://${role}@127.0.0.1:${server.port}/postgres`
  const admin = new Pool({ connectionString: urlOf("synod") }).on("error", () => {})
  onTestFinished(async () => {
    await admin.end()
    server.stop()
  })
  const rows = async (text: string) => (await admin.query(text)).rows
  await rows("CREATE ROLE shop; GRANT CREATE ON DATABASE postgres TO shop")
  for (const role of ["a", "b", "c"]) {
    await rows(`CREATE ROLE ${role} LOGIN CONNECTION LIMIT 6 IN ROLE shop; ALTER ROLE ${role} SET role = shop`)
  }
  return {
    rows,
    urlOf,
    restart: () => {
      server.kill()
      server.restart()
    },
    /** Each attempt to open a seventh connection, however short, is in the log of the server. */
    excess: async (): Promise<ReadonlyArray<string>> => {
      const [{ log }] = await rows("SELECT pg_read_file(current_setting('data_directory') || '/../log') AS log")
      return [...new Set<string>(log.match(/too many connections for role.*/g))]
    }
  }
}
