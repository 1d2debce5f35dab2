/**
 * The same transfers between two PostgreSQL servers, with this package and with a coordinator that was written by hand:
 * both servers prepare at the same time, a line in a file with group commit is the decision, and both commit. The
 * coordinator recovers nothing after a crash.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as SqlClient from "effect/sql/SqlClient"
import { closeSync, openSync, rmSync } from "node:fs"
import { join } from "node:path"
import * as Network from "synod/network/Network"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { temporaryFolder } from "../../harness/Machine.js"
import type { Started } from "../../harness/Suite.js"
import { File } from "./floor.js"
import type { Server } from "./postgres.js"
import { start } from "./postgres.js"
import { transactionOf } from "./transaction.js"
import { closedLoop, keyOf, keys, percentiles } from "./transfers.js"

type Sql = SqlClient.SqlClient

/** Both take as many connections. */
const connect = ({ host, port, username }: Server) =>
  Layer.build(PgClient.layer({ host, port, username, database: "postgres", maxConnections: 32 })).pipe(
    Effect.map((context) => Context.get(context, SqlClient.SqlClient))
  )

const add = (sql: Sql, i: number) => sql`UPDATE counter SET total = total + 1 WHERE name = ${keyOf(i)}`

type Transfer = (i: number) => Effect.Effect<unknown, unknown>

const ours = (folder: string, [left, right]: readonly [Sql, Sql]) =>
  Effect.gen(function*() {
    const participant = (id: string, sql: Sql) =>
      PostgresParticipant.make({ id, owner: "bench", work: (i: number) => add(sql, i) }).pipe(
        Effect.provideService(SqlClient.SqlClient, sql)
      )
    const participants = [yield* participant("left", left), yield* participant("right", right)] as const
    const layer = TwoPhaseCommit.layer({ node: "bench", nodes: ["bench"], participants, prepareTimeout: "1 minute" })
      .pipe(
        Layer.provide([Storage.layerFile({ directory: folder }), Network.layerMemory()])
      )
    const commit = Context.get(yield* Layer.build(layer), TwoPhaseCommit.TwoPhaseCommit)
    return (i: number) =>
      Effect.flatMap(
        commit.run(participants.map((one) => TwoPhaseCommit.enlist(one, i)), { await: "allAcked" }),
        (outcome) => outcome._tag === "Committed" ? Effect.void : Effect.fail(JSON.stringify(outcome))
      )
  })

const byHand = (folder: string, both: readonly [Sql, Sql]) =>
  Effect.gen(function*() {
    const handle = yield* Effect.acquireRelease(
      Effect.sync(() => openSync(join(folder, "decisions"), "a")),
      (file) => Effect.sync(() => closeSync(file))
    )
    const decisions = new File(handle)
    const prepare = (sql: Sql, i: number) =>
      Effect.scoped(Effect.gen(function*() {
        const connection = yield* sql.reserve
        yield* connection.executeUnprepared("BEGIN", [], undefined)
        yield* Effect.provideService(add(sql, i), transactionOf(sql), [connection, 0])
        yield* connection.executeUnprepared(`PREPARE TRANSACTION 'hand ${i}'`, [], undefined)
      }))
    const decide = (i: number) =>
      Effect.callback<void, unknown>((resume) =>
        decisions.append(`commit ${i}\n`, (error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
      )
    const each = (what: (sql: Sql) => Effect.Effect<unknown, unknown>) =>
      Effect.forEach(both, what, { concurrency: "unbounded", discard: true })
    return (i: number) =>
      each((sql) => prepare(sql, i)).pipe(
        Effect.andThen(decide(i)),
        Effect.andThen(each((sql) => sql.unsafe(`COMMIT PREPARED 'hand ${i}'`)))
      )
  })

/** Each round has new connections and a new node. Both sides open and warm them with this many transfers, untimed. */
const warmUpTransfers = 400

const round = (n: number, inFlight: number, both: readonly [Sql, Sql], transfer: Transfer) =>
  Effect.gen(function*() {
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const transfers = (count: number) =>
      Effect.promise(() =>
        closedLoop(count, inFlight, (i, done) => {
          fork(transfer(i)).addObserver((exit) =>
            exit._tag === "Success" ? done() : done(new Error(String(exit.cause)))
          )
        })
      )
    yield* transfers(Math.min(n, warmUpTransfers))
    for (const sql of both) yield* sql`UPDATE counter SET total = 0`

    const { latencies, seconds } = yield* transfers(n)
    const sums = yield* Effect.forEach(
      both,
      (sql) => Effect.map(sql<{ readonly sum: string }>`SELECT sum(total) FROM counter`, ([row]) => row?.sum)
    )
    return { operations: n, checksum: sums.join(" "), wallSeconds: seconds, latency: percentiles(latencies) }
  })

const starting = (make: typeof ours | typeof byHand) => (inFlight: number) => async (): Promise<Started> => {
  const servers = [await start({ fsync: true }), await start({ fsync: true })] as const
  return {
    run: (n) => {
      const folder = temporaryFolder("databases")
      return Effect.gen(function*() {
        const both = [yield* connect(servers[0]), yield* connect(servers[1])] as const
        for (const sql of both) {
          yield* sql`DROP TABLE IF EXISTS counter`
          yield* sql`CREATE TABLE counter (name text PRIMARY KEY, total int NOT NULL)`
          yield* sql`INSERT INTO counter SELECT 'k' || i, 0 FROM generate_series(0, ${keys - 1}::int) AS i`
        }
        return yield* round(n, inFlight, both, yield* make(folder, both))
      }).pipe(
        Effect.scoped,
        Effect.ensuring(Effect.sync(() => rmSync(folder, { recursive: true }))),
        Effect.runPromise
      )
    },
    stop: () => servers.forEach((server) => server.stop())
  }
}

export const startOurs = starting(ours)
export const startByHand = starting(byHand)
