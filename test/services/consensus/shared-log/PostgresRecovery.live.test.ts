/** What uses PostgreSQL continues when the cause of an error is gone, and keeps its data beside earlier releases. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import * as PostgresNetwork from "synod/network/PostgresNetwork"
import type { TxId } from "synod/services/commit/AtomicCommit"
import { idOf } from "synod/services/consensus/internal/shared-log/postgres/statements"
import type { Log } from "synod/services/consensus/SharedLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as PostgresLog from "synod/services/PostgresLog"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import type { Server } from "../../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { address, clientOf, kinds, runScript } from "../../../network/postgresClient.js"
import { a, b, serviceOf, text } from "../../../network/support.js"
import { inSoak } from "../../../scale.js"
import { quiet } from "../../support.js"

const bytes = (...numbers: ReadonlyArray<number>) => numbers.map((number) => new Uint8Array([number]))
const save = (log: Log, position: number, ...pieces: ReadonlyArray<number>) =>
  log.snapshot.save({ position, pieces: Stream.fromIterable(bytes(...pieces)) })
const load = (log: Log) =>
  Effect.flatMap(log.snapshot.load, (found) => Stream.runCollect(Option.getOrThrow(found).pieces)).pipe(
    Effect.map((pieces) => [...pieces].map(([number]) => number))
  )
const open = (sql: PgClient, name: string, schema = "synod") =>
  Layer.build(Layer.provide(PostgresLog.layer({ schema, timeout: "1 minute" }), Layer.succeed(PgClient, sql))).pipe(
    Effect.flatMap((context) => Context.get(context, SharedLog).open(name))
  )
const often = Schedule.spaced(10)

describe.skipIf(binaries() === undefined)("PostgreSQL", { concurrent: false }, () => {
  let server: Server
  let standby: Server
  const admin = Effect.suspend(() => clientOf("own", server.port))
  const run = (port: number, statement: string) =>
    Effect.runPromise(Effect.scoped(Effect.flatMap(clientOf("own", port), (sql) => sql.unsafe(statement))))
  beforeAll(async () => {
    server = await start()
    await run(server.port, "CREATE ROLE app LOGIN SUPERUSER")
    await run(server.port, "CREATE TABLE item (n int)")
    await Effect.runPromise(Effect.scoped(quiet(Effect.flatMap(admin, (sql) => open(sql, "first")))))
    standby = await start({ standbyOf: server })
    await run(standby.port, "SELECT pg_wal_replay_pause()") // so it lacks all that the tests write
  })
  afterAll(() => [standby, server].forEach((one) => one?.stop()))

  const causes = ["a standby", "a refused login", "a database that only reads"] as const
  it.live.each([
    ...causes.map((cause) => ({ cause, kind: kinds[0] })),
    ...inSoak({ cause: causes[0], kind: kinds[1] })
  ])(
    "law: log, news, network and participant continue after $cause ($kind connections)",
    ({ cause, kind }) =>
      quiet(Effect.gen(function*() {
        const [control, way] = [yield* admin, yield* address(server.port)]
        const connect = clientOf(kind, way.port, { username: "app" })
        const name = `${kind} ${cause}`
        const [log, other] = [yield* open(yield* connect, name), yield* open(control, name)]
        const sql = yield* connect
        const participant = yield* Effect.provideService(
          PostgresParticipant.make({ id: name, owner: "a", work: () => sql`INSERT INTO item VALUES (1)` }),
          SqlClient,
          sql
        )
        const network = (node: string, client: PgClient) =>
          PostgresNetwork.layer({ cluster: name, secret: "secret-0123456789abcdef", node, peers: [a, b] }).pipe(
            Layer.provide(Layer.succeed(PgClient, client)),
            serviceOf
          )
        const [near, far] = yield* Effect.all([network(a, yield* connect), network(b, control)], { concurrency: 2 })
        const heard: Array<string> = []
        yield* near.join({ node: a, codec: text, receive: (_, message) => heard.push(message) })
        const sender = yield* far.join({ node: b, codec: text, receive: () => {} })
        const [first, second] = ["a:1:1", "a:1:2"] as [TxId, TxId]
        yield* log.append(bytes(1))
        yield* participant.prepare(first, undefined)

        const set = (isOn: boolean) =>
          cause === "a standby" ? Effect.sync(() => way.leadTo(isOn ? standby.port : server.port)) : control.unsafe(
            cause === "a refused login"
              ? `ALTER ROLE app ${isOn ? "NOLOGIN" : "LOGIN"}`
              : `ALTER ROLE app SET default_transaction_read_only = ${isOn}`
          )
        yield* set(true)
        way.cut()
        const reads = [log.head, log.read(0, 1), log.snapshot.load, Stream.runCollect(participant.recover)]
        const uses: ReadonlyArray<Effect.Effect<unknown, { readonly _tag: string }>> = [
          log.append(bytes(2)),
          participant.prepare(second, undefined),
          ...(cause === "a database that only reads" ? [] : [...reads, participant.commit(first)])
        ]
        for (const use of [...uses, ...uses]) expect((yield* Effect.flip(use))._tag).not.toBe("LogWentBack")
        yield* set(false)

        expect(yield* Effect.retry(log.append(bytes(3)), often)).toMatchObject({ positions: [2] })
        yield* Effect.retry(participant.commit(first), often)
        yield* Effect.retry(participant.prepare(second, undefined), often)
        yield* participant.abort(second)
        expect(yield* control`DELETE FROM item RETURNING n`).toEqual([{ n: 1 }])
        yield* Effect.repeat(Effect.sync(() => sender.send(a, "again")), {
          until: () => heard.length > 0,
          schedule: often
        })
        // the client of a shared pool does not report a lost connection, so only the next test of it does
        if (kind === "own") {
          yield* Effect.raceFirst(Stream.runHead(log.news), Effect.repeat(other.append(bytes(4)), often))
        }
      }))
  )

  it.live("a log works while the application holds its whole pool", () =>
    quiet(Effect.gen(function*() {
      const sql = yield* clientOf("own", server.port, { max: 1 })
      const log = yield* open(sql, "full pool")
      yield* sql.reserve
      expect(yield* log.append(bytes(1))).toMatchObject({ positions: [1] })
    })))

  it.live("a log shares a pool whose connections differ from those of its configuration", () =>
    quiet(Effect.gen(function*() {
      const sql = yield* clientOf("own", server.port, { max: 1 })
      yield* sql`SET ROLE app`
      const log = yield* open(sql, "role", "roles")
      yield* sql`ALTER TABLE roles.entry ADD writer text DEFAULT current_user`
      yield* log.append(bytes(1))
      expect(yield* sql`SELECT writer FROM roles.entry`).toEqual([{ writer: "app" }])
    })))

  it.live.each([["serializable", "own"], ["repeatable read", "shared"]] as const)(
    "law: clients start, append and save together at the isolation level %s (%s connections)",
    ([level, kind]) =>
      quiet(Effect.gen(function*() {
        const control = yield* admin
        yield* runScript(
          control,
          `CREATE ROLE ${kind} LOGIN SUPERUSER; ALTER ROLE ${kind} SET default_transaction_isolation = '${level}'`
        )
        const clients = yield* Effect.replicateEffect(clientOf(kind, server.port, { username: kind }), 3)
        const schema = `${level} $1 ' "`
        const logs = yield* Effect.forEach(clients, (sql) => open(sql, "it's $2 \\", schema), { concurrency: 3 })
        const groups = Array.from({ length: 90 }, (_, i) => bytes(...[i, 39, 92, 0].slice(0, 1 + i % 4)))
        const appended = yield* Effect.forEach(groups, (group, i) => logs[i % 3]!.append(group), { concurrency: 30 })
        const { entries } = yield* logs[0]!.read(0, 1_000)
        expect(appended.map(({ positions }) => positions.map((at) => Uint8Array.from(entries[at - 1]!.data)))).toEqual(
          groups
        )
        yield* Effect.forEach(logs, (log, i) => Effect.andThen(save(log, i + 1, i, i), log.compact(i + 1)), {
          concurrency: 3
        })
        expect(yield* load(logs[0]!)).toEqual([2, 2])
        expect((yield* logs[1]!.campaign("it's \\ $1")).term).toBe(1)
      }))
  )

  it.live("a snapshot removes the pieces of saves that were replaced or never ended", () =>
    quiet(Effect.gen(function*() {
      const sql = yield* admin
      const log = yield* open(sql, "leftovers", "leftovers")
      yield* save(log, 1, 1, 1)
      const pieces = Stream.concat(Stream.fromIterable(bytes(2)), Stream.fromEffectDrain(Effect.interrupt))
      yield* Effect.exit(log.snapshot.save({ position: 2, pieces }))
      yield* save(log, 3, 3)
      expect(yield* sql`SELECT number FROM leftovers.piece`).toEqual([{ number: 0 }])
    })))

  it.live("a snapshot that lacks a piece is named, covers nothing, and is replaced", () =>
    quiet(Effect.gen(function*() {
      const sql = yield* admin
      const log = yield* open(sql, "damaged")
      yield* log.append(bytes(1, 2))
      yield* save(log, 1, 1)
      const replaced = Option.getOrThrow(yield* log.snapshot.load)
      yield* save(log, 2, 1, 2)
      expect(yield* Effect.flip(Stream.runDrain(replaced.pieces))).toMatchObject({ _tag: "LogCompacted" })
      yield* sql`DELETE FROM synod.piece WHERE log = ${idOf("damaged")} AND number = 1`
      expect((yield* Effect.flip(load(log))).message).toMatch(
        /Damaged.*snapshot at position 2 of the log "damaged".*piece 1/
      )
      expect(yield* Effect.flip(log.compact(2))).toMatchObject({ reason: "NotCovered" })
      yield* save(log, 2, 3, 4)
      expect(yield* load(log)).toEqual([3, 4])
    })))
})
