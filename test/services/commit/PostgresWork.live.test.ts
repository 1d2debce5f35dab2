/** Whatever its work sends, a branch in PostgreSQL applies all of it or nothing, and leaves its connection as it was. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import * as SqlClient from "effect/sql/SqlClient"
import * as Statement from "effect/sql/Statement"
import * as Stream from "effect/Stream"
import * as Choice from "synod/core/Choice"
import type { TxId } from "synod/services/commit/AtomicCommit"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import type { Server } from "../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../benchmarks/suites/commit/postgres.js"
import { clientOf, commitUnseen, runScript } from "../../network/postgresClient.js"
import { quiet } from "../support.js"
import { ground, start as startNode } from "./support.js"

const txOf = (number: number) => `a:1:${number}` as TxId
const tx = txOf(1)
const insert = "INSERT INTO item VALUES ('x')"
const fails = "SELECT 1 / 0"

describe.skipIf(binaries() === undefined)("the work of a participant in PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => {
    server = await start()
    await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
      const sql = yield* clientOf("own", server.port)
      yield* sql`CREATE DATABASE other`
      yield* runScript(
        sql,
        `CREATE ROLE tenant; CREATE TABLE item (name text); GRANT ALL ON item TO tenant;
        CREATE FUNCTION add() RETURNS void LANGUAGE sql AS $$${insert}$$`
      )
    })))
  })
  afterAll(() => server?.stop())

  const fresh = (options: Parameters<typeof clientOf>[2] = { max: 1 }) =>
    Effect.gen(function*() {
      const admin = yield* clientOf("own", server.port)
      yield* admin`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event_type = 'Lock'`
      for (const { gid } of yield* admin`SELECT gid FROM pg_prepared_xacts`) {
        yield* admin.unsafe(`ROLLBACK PREPARED '${String(gid)}'`)
      }
      const sql = yield* clientOf("own", server.port, options)
      const make = PostgresParticipant.make({
        id: "p",
        owner: "a",
        work: (work: Effect.Effect<unknown, unknown>) => work
      }).pipe(Effect.provideService(SqlClient.SqlClient, sql))
      /** Removes the rows, and returns their number. */
      const take = Effect.map(admin`DELETE FROM item RETURNING name`, ({ length }) => length)
      yield* take
      /** Runs all statements, whichever fail. */
      const careless = (...texts: ReadonlyArray<string>) =>
        Effect.forEach(texts, (text) => Effect.ignore(sql.unsafe(text)))
      return { admin, careless, make, sql, take }
    })
  const voteOf = <A>(prepare: Effect.Effect<A, { readonly reason: string }>) =>
    Effect.catch(prepare, ({ reason }) => Effect.succeed(`no: ${reason}`))

  it.live("law: work that answers ReadOnly is read-only exactly if no statement of it has written", () =>
    Effect.gen(function*() {
      const { careless, make, take } = yield* fresh()
      const participant = yield* make
      const writing = [insert, "SELECT add()", `WITH i AS (${insert}) SELECT 1`, `DO $$BEGIN ${insert}; END$$`]
      const all = [...writing, fails, fails, `${insert}, (1 / 0)`, "SELECT * FROM item", "SELECT 1", "SHOW role"]
      const choice = Choice.random(1)
      for (let run = 0; run < 60; run++) {
        const texts = Array.from(
          { length: 1 + choice.below(4, "length") },
          () => all[choice.below(all.length, "text")]!
        )
        const failure = texts.findIndex((text) => text.includes("1 / 0"))
        const writes = texts.slice(0, failure < 0 ? undefined : failure).filter((text) => writing.includes(text)).length
        const vote = yield* voteOf(participant.prepare(tx, Effect.as(careless(...texts), "ReadOnly")))
        yield* participant.commit(tx)
        expect([texts, vote.slice(0, 8), yield* take]).toEqual(
          writes === 0 ? [texts, "ReadOnly", 0] : failure < 0 ? [texts, "Prepared", writes] : [texts, "no: Post", 0]
        )
      }
    }))

  it.live("law: statements through sql.reserve end with the branch", () =>
    Effect.gen(function*() {
      const { make, sql, take } = yield* fresh({ max: 2 })
      const participant = yield* make
      const write = Effect.scoped(Effect.flatMap(sql.reserve, (connection) => connection.executeRaw(insert, [])))
      for (const [end, rows] of [[participant.abort, 0], [participant.commit, 1]] as const) {
        yield* Effect.andThen(participant.prepare(tx, write), end(tx))
        expect(yield* take).toBe(rows)
      }
      expect(yield* Effect.andThen(write, take)).toBe(1)
    }))

  it.live("law: a connection whose settings the work has changed is not used again", () =>
    Effect.gen(function*() {
      const { make, sql } = yield* fresh()
      const participant = yield* make
      const backend = Effect.map(sql`SELECT pg_backend_pid() AS pid`, ([row]) => row!["pid"])
      for (
        const text of ["SELECT set_config('a.b', 'x', false)", "RESET work_mem", "SELECT set_config('a.b', 'x', true)"]
      ) {
        const before = yield* backend
        expect(yield* participant.prepare(tx, sql.unsafe(text))).toBe("Prepared")
        yield* participant.commit(tx)
        expect((yield* backend) === before, text).toBe(text.includes("true"))
      }
    }))

  it.live("law: of two nodes with one owner, one is refused", () =>
    Effect.gen(function*() {
      const { make } = yield* fresh()
      const begin = (node: string) =>
        Effect.gen(function*() {
          return yield* startNode(yield* ground, { node, nodes: [node], participants: [yield* make] })
        })
      yield* begin("a")
      expect(String(yield* Effect.exit(begin("b")))).toMatch(/has the owner a.*Set owner to \\?"b/)
    }))

  it.live("an inner transaction that fails undoes its own writes and no others, or the vote is no", () =>
    Effect.gen(function*() {
      const { make, sql, take } = yield* fresh()
      const participant = yield* make
      const write = sql.unsafe(insert)
      const failing = (body) => Effect.ignore(sql.withTransaction(Effect.andThen(body, Effect.fail("no"))))
      /** Runs `inner` in another fiber while the body of `outer` is open. */
      const within = (outer, inner) =>
        Effect.gen(function*() {
          const [begun, done] = [yield* Latch.make(), yield* Latch.make()]
          const other = yield* Effect.forkChild(begun.await.pipe(Effect.andThen(inner), Effect.andThen(done.open)))
          yield* outer(Effect.andThen(begun.open, done.await))
          yield* Fiber.join(other)
        })
      const cases = [
        [within(failing, write), "no, 0"],
        [within(failing, sql`SELECT 1`), "Prepared, 0"],
        [
          Effect.andThen(write, failing(Effect.all([write, sql.withTransaction(write)], { concurrency: 2 }))),
          "Prepared, 1"
        ],
        [
          Effect.all([sql.withTransaction(write), failing(write), Effect.timeout(failing(write), "1 minute"), write]),
          "Prepared, 2"
        ]
      ]
      const outcomes = []
      for (const [work] of cases) {
        const vote = yield* voteOf(participant.prepare(tx, Effect.asVoid(work)))
        yield* participant.commit(tx)
        outcomes.push(vote.includes("one after the other") ? `no, ${yield* take}` : `${vote}, ${yield* take}`)
      }
      expect(outcomes).toEqual(cases.map(([, outcome]) => outcome))
    }))

  it.live("a COMMIT is found also where a backslash escapes a quote", () =>
    Effect.gen(function*() {
      const { careless, make, take } = yield* fresh()
      const work = careless("SET standard_conforming_strings = off", insert, "SELECT 'it\\'s'; COMMIT; --'")
      expect(yield* voteOf((yield* make).prepare(tx, work))).toContain("tried to end it with COMMIT")
      expect(yield* take).toBe(0)
    }))

  it.live("a write counts if it is streamed, or sent together with a statement that fails", () =>
    Effect.gen(function*() {
      const { careless, make, sql } = yield* fresh()
      const participant = yield* make
      for (
        const work of [
          Effect.andThen(Stream.runDrain(sql`SELECT add()`.stream), careless(fails)),
          Effect.all([careless("SELECT add()"), careless(fails), careless("SELECT 1")], { concurrency: 3 })
        ]
      ) expect(yield* voteOf(participant.prepare(tx, Effect.as(work, "ReadOnly")))).toContain("rolled the transaction")
    }))

  it.live("a write is prepared although its session has a temporary table", () =>
    Effect.gen(function*() {
      const { careless, make, take } = yield* fresh()
      const participant = yield* make
      const scratch = careless(
        "CREATE TEMPORARY TABLE scratch (n serial PRIMARY KEY)",
        "INSERT INTO scratch VALUES (1)"
      )
      expect(yield* participant.prepare(tx, Effect.as(scratch, "ReadOnly"))).toBe("ReadOnly")
      expect(yield* participant.prepare(tx, Effect.as(careless(insert), "ReadOnly"))).toBe("Prepared")
      yield* participant.abort(tx)
      expect(yield* take).toBe(0)
    }))

  const endings = ["COMMIT", "end", "ROLLBACK", "abort work", "commit and chain", "PREPARE TRANSACTION 'own'"]
  /** Texts that contain an ending, and do not execute it. */
  const disguises = (ending: string) => [
    `SELECT '; ${ending.replaceAll("'", "''")}'`,
    `SELECT E'\\'; ${ending.replaceAll("'", "\\'")}', '\\'`,
    `SELECT $a$ $$; ${ending}; $a$ AS a$b$`,
    `SELECT 1 AS ";${ending}"`,
    `SELECT 1 /* /* */ ; ${ending}; */`,
    `SELECT 1 -- ; ${ending}\n`,
    "SELECT CASE WHEN true THEN 1 END",
    ["SAVEPOINT s", "ROLLBACK WORK TO s"],
    "CREATE OR REPLACE FUNCTION one() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; END"
  ]
  it.live.each(endings)(
    "law: work cannot end its transaction with %s, and may mention it",
    (ending) =>
      Effect.gen(function*() {
        const { careless, make, take } = yield* fresh()
        const participant = yield* make
        for (const [i, parts] of disguises(ending).entries()) {
          const disguise = [parts].flat()
          const texts = ["BEGIN", insert, disguise.join("; "), `/* now */ ${ending}`, insert]
          const work = Effect.as(i % 2 === 0 ? careless(texts.join(";")) : careless(...texts), i % 3 ? "" : "ReadOnly")
          const vote = yield* voteOf(participant.prepare(tx, work))
          expect([disguise, yield* take]).toEqual([disguise, 0])
          expect(vote).toContain("its work tried to end it")
          expect(yield* voteOf(participant.prepare(tx, careless(insert, ...disguise)))).toBe("Prepared")
          yield* participant.commit(tx)
          expect(yield* take).toBe(1)
        }
      })
  )

  it.live("if work has ended its transaction nevertheless, the vote says that it may be committed", () =>
    Effect.gen(function*() {
      const { careless, make, sql } = yield* fresh()
      const work = Effect.andThen(careless(insert), commitUnseen(sql))
      for (const answer of ["ReadOnly", undefined]) {
        expect(yield* voteOf((yield* make).prepare(tx, Effect.as(work, answer)))).toContain("may be committed")
      }
    }))

  it.live("law: the settings of work hold in its transaction, and end with it", () =>
    Effect.gen(function*() {
      const { careless, make, sql } = yield* fresh()
      const participant = yield* make
      yield* sql`SET app.tenant = 'nobody'`
      const session = sql`SELECT session_user, current_user, current_setting('search_path') AS path,
        current_setting('app.tenant') AS tenant, current_setting('default_transaction_read_only') AS reads`
      const before = yield* session
      for (
        const setting of [
          "SET ROLE tenant",
          "SET SESSION AUTHORIZATION tenant",
          "SET SESSION SESSION AUTHORIZATION tenant",
          "SELECT set_config('role', 'tenant', false)",
          "set session search_path = public; SET app.tenant = 'one'",
          "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY"
        ]
      ) {
        for (const answer of ["ReadOnly", undefined]) {
          const work = Effect.map(Effect.andThen(careless(...setting.split("; ")), session), (during) => {
            expect(during).not.toEqual(before)
            return answer
          })
          yield* participant.prepare(tx, work)
          yield* participant.abort(tx)
          expect([setting, yield* session]).toEqual([setting, before])
        }
      }
    }))

  it.live("work may use no other client, and keeps the transformer of its statements", () =>
    Effect.gen(function*() {
      const { admin, make, sql, take } = yield* fresh()
      const participant = yield* make
      const other = yield* clientOf("own", server.port, { database: "other" })
      expect(yield* voteOf(participant.prepare(tx, Effect.ignore(other.unsafe(insert))))).toContain("another database")
      // a transaction belongs to one client
      expect(yield* voteOf(participant.prepare(tx, admin.unsafe(insert)))).toContain("another client")
      let seen = 0
      yield* Effect.provideService(
        participant.prepare(tx, sql.unsafe(insert)),
        Statement.CurrentTransformer,
        (statement) => Effect.sync(() => (seen++, statement))
      )
      expect([yield* take, seen]).toEqual([0, 1])
      yield* participant.commit(tx)
      expect(yield* take).toBe(1)
    }))

  it.live("a branch is committed although the pool had opened all connections that the role may have", () =>
    quiet(Effect.gen(function*() {
      const control = yield* clientOf("own", server.port)
      yield* control`CREATE ROLE limited LOGIN IN ROLE tenant`
      const { admin, make, sql } = yield* fresh({ max: 3, username: "limited" })
      const participant = yield* make
      yield* Effect.scoped(Effect.all([sql.reserve, sql.reserve, sql.reserve]))
      yield* admin`ALTER ROLE limited CONNECTION LIMIT 3`
      yield* admin`INSERT INTO item VALUES ('')`
      const work = sql`UPDATE item SET name = name || 'x'`
      yield* participant.prepare(tx, work)
      const others = yield* Effect.forkChild(Effect.forEach(
        [2, 3, 4, 5].map(txOf),
        (next) => Effect.andThen(participant.prepare(next, work), participant.commit(next)),
        { concurrency: "unbounded" }
      ))
      yield* Effect.repeat(admin`SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'`, {
        until: (rows) => rows.length >= 2,
        schedule: Schedule.spaced(100)
      })
      yield* participant.commit(tx)
      yield* Fiber.join(others)
      expect(yield* admin`SELECT name FROM item`).toEqual([{ name: "xxxxx" }])
    })))
})
