/** A client of a PostgreSQL server of the tests. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import * as Net from "node:net"
import type { Server } from "../../benchmarks/suites/commit/postgres.js"

export { clientOf, commitUnseen } from "./postgresPool.js"

/** Whether Synod can open connections of its own with the configuration of a client, or has to share its pool. */
export const kinds = ["own", "shared"] as const

export const postgresClient = ({ host, port, username }: Server) =>
  PgClient.layer({ host, port, username, database: "postgres", maxConnections: 2, connectTimeout: "5 seconds" })

/** Runs several statements in one transaction. The driver takes only one statement in a query. */
export const runScript = (sql: PgClient.PgClient, statements: string) =>
  sql.unsafe(`DO $script$ BEGIN ${statements}; END $script$`)

/** A port that leads to another one. Like a name in DNS, a change affects only new connections. */
export const address = (first: number) =>
  Effect.gen(function*() {
    let target = first
    const sockets = new Set<Net.Socket>()
    const proxy = Net.createServer((near) => {
      const far = Net.connect(target, "127.0.0.1")
      for (const [from, to] of [[near, far], [far, near]] as const) {
        sockets.add(from)
        from.setNoDelay().on("error", () => {}).on("close", () => to.end()).pipe(to)
      }
    })
    const cut = () => sockets.forEach((socket) => socket.destroy())
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void proxy.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => void (proxy.close(), cut()))
    )
    return { port: (proxy.address() as Net.AddressInfo).port, cut, leadTo: (port: number) => void (target = port) }
  })

const readyForQuery = Buffer.from("Z\0\0\0\x05I")
const fields = "SFATAL\0C57P01\0Mterminating connection due to administrator command\0\0"
const terminated = Buffer.concat([Buffer.from([0x45, 0, 0, 0, 4 + fields.length]), Buffer.from(fields)])

/**
 * A proxy of the server. It ends the connections with the given numbers as `pg_terminate_backend` does, in the packet
 * that completes their login.
 */
export const endingLogins = (target: number, numbers: ReadonlyArray<number>) =>
  Effect.gen(function*() {
    let [opened, ended] = [0, 0]
    const proxy = Net.createServer((client) => {
      const isDoomed = numbers.includes(++opened)
      const server = Net.connect(target, "127.0.0.1")
      client.on("error", () => {}).on("close", () => server.destroy()).pipe(server)
      server.on("error", () => {}).on("close", () => client.end()).on("data", (answer) => {
        if (!isDoomed || !answer.includes(readyForQuery)) return void client.write(answer)
        ended++
        client.end(Buffer.concat([answer, terminated]))
      })
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void proxy.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => void proxy.close())
    )
    return { port: (proxy.address() as Net.AddressInfo).port, ended: () => ended }
  })
