import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as SqlClient from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import { buildSync } from "esbuild"
import { spawnSync } from "node:child_process"
import { cpSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { make as txId, partsOf } from "synod/protocols/two-phase-commit/TxId"
import type { Participant, TxId } from "synod/services/commit/AtomicCommit"
import { enlist } from "synod/services/commit/AtomicCommit"
import { ownerKey } from "synod/services/commit/internal/participantKeys"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import type { Server } from "../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../benchmarks/suites/commit/postgres.js"
import { aliasesTo } from "../../../scripts/package/manifest.mjs"
import { branches, connect, node, open } from "./bank.js"

const isInstalled = binaries() !== undefined

/** Starts a process that is killed at the given moment. */
const dies = (port: number, directory: string, moment: "prepared" | "committing") => {
  const root = fileURLToPath(new URL("../../../", import.meta.url))
  const fixture = fileURLToPath(new URL("dying.fixture.ts", import.meta.url))
  const { outputFiles: [program] } = buildSync({
    entryPoints: [fixture],
    write: false,
    bundle: true,
    platform: "node",
    format: "esm",
    alias: aliasesTo(join(root, "src")),
    packages: "external"
  })
  return spawnSync(process.execPath, ["--input-type=module", "-", String(port), directory, moment], {
    cwd: root,
    encoding: "utf8",
    input: program!.text
  })
}

describe.skipIf(!isInstalled)(
  `PostgreSQL${isInstalled ? "" : " (not installed: skipped)"}`,
  { concurrent: false },
  () => {
    let server: Server
    let folder: string

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), "synod-commit-"))
      server = await start()
      await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
        const sql = yield* connect(server.port, "postgres")
        for (const branch of branches) {
          yield* sql.unsafe(`CREATE DATABASE ${branch}`)
          const own = yield* connect(server.port, branch)
          yield* own`CREATE TABLE account (total int NOT NULL CHECK (total >= 0))`
        }
      })))
    })

    afterAll(() => {
      server?.stop()
      rmSync(folder, { recursive: true, force: true })
    })

    /** Rolls back prepared branches. The node would do this after a restart, but here it does not restart. */
    const clear = (sql: SqlClient.SqlClient) =>
      sql<{ readonly gid: string }>`SELECT gid FROM pg_prepared_xacts WHERE database = current_database()`.pipe(
        Effect.flatMap(Effect.forEach(({ gid }) => sql.unsafe(`ROLLBACK PREPARED '${gid}'`)))
      )

    /** Both branches, with 100 each. */
    const bank = Effect.gen(function*() {
      const [east, west] = yield* Effect.all([open(server.port, "east"), open(server.port, "west")])
      for (const { sql } of [east, west]) yield* clear(sql)
      const totals = Effect.map(
        Effect.all([east, west].map(({ sql }) => sql<{ readonly total: number }>`SELECT total FROM account`)),
        (all) => all.map(([row]) => row?.total)
      )
      const prepared = Effect.map(east.sql`SELECT gid FROM pg_prepared_xacts`, (rows) => rows.length)
      for (const { sql } of [east, west]) yield* sql`DELETE FROM account`
      for (const { sql } of [east, west]) yield* sql`INSERT INTO account VALUES (100)`
      return { east, west, totals, prepared }
    })

    const settled = (prepared: Effect.Effect<number, unknown>) =>
      Effect.repeat(prepared, { until: (left) => left === 0, schedule: Schedule.spaced(20) })

    it.live("money is transferred between two databases, or not at all", () =>
      Effect.gen(function*() {
        const { east, prepared, totals, west } = yield* bank
        const commit = yield* node(join(folder, "moves"), [east.account, west.account])
        const move = (amount: number) =>
          commit.run([enlist(east.account, -amount), enlist(west.account, amount)], { await: "allAcked" })
        expect((yield* move(30))._tag).toBe("Committed")
        expect(yield* totals).toEqual([70, 130])
        const refused = yield* move(80)
        expect(refused).toMatchObject({ reason: "VotedNo", culprit: { participant: "east" } })
        yield* settled(prepared)
        expect(yield* totals).toEqual([70, 130])
      }))

    it.live("prepared transactions survive SIGKILL of the server, and can be completed twice without an effect", () =>
      Effect.gen(function*() {
        const { prepared, totals, west: { account } } = yield* bank
        const [kept, undone] = ["a:1:1", "a:1:2"] as [TxId, TxId]
        expect(yield* account.prepare(kept, 5)).toBe("Prepared")
        server.kill()
        server.restart()
        expect([...yield* Effect.retry(Stream.runCollect(account.recover), Schedule.spaced(20))]).toEqual([kept])
        yield* account.commit(kept)
        yield* account.commit(kept)
        yield* account.prepare(undone, 7)
        yield* account.abort(undone)
        yield* account.abort(undone)
        expect([yield* totals, yield* prepared]).toEqual([[100, 105], 0])
      }))

    it.live.each([["prepared", [100, 100]], ["committing", [70, 130]]] as const)(
      "the next coordinator completes a transaction whose coordinator was killed when everything was %s",
      ([moment, expected]) =>
        Effect.gen(function*() {
          const { east, prepared, totals, west } = yield* bank
          const directory = join(folder, moment)
          const { signal, stderr } = dies(server.port, directory, moment)
          expect([signal, stderr]).toEqual(["SIGKILL", ""])
          expect(yield* prepared).toBeGreaterThan(0)
          yield* node(directory, [east.account, west.account])
          yield* settled(prepared)
          expect(yield* totals).toEqual(expected)
        })
    )

    /** Returns the data of a node that has run one transaction and has stopped, and a copy of them. */
    const withCopy = (name: string, participant: Participant<number>) =>
      Effect.gen(function*() {
        const [original, copy] = [join(folder, name), join(folder, `${name} copy`)]
        const transfer = Effect.flatMap(
          node(original, [participant]),
          (commit) => commit.run([enlist(participant, 0)], { await: "allAcked" })
        )
        const { tx } = yield* Effect.scoped(transfer)
        cpSync(original, copy, { recursive: true })
        return { copy, original, last: partsOf(tx) }
      })

    it.live("an older copy of a node is refused, and ends no transaction of the newer one", () =>
      Effect.gen(function*() {
        const { east, prepared, west } = yield* bank
        const { copy, original } = yield* withCopy("older", east.account)
        expect(dies(server.port, original, "committing").signal).toBe("SIGKILL")
        const before = yield* prepared
        const { message } = yield* Effect.flip(node(copy, [east.account, west.account]))
        expect([message, yield* prepared]).toEqual([expect.stringContaining("newer than the data"), before])
      }))

    it.live("a copy is refused while its original prepares and ends transactions", () =>
      Effect.gen(function*() {
        const { east, totals } = yield* bank
        const { copy, last } = yield* withCopy("twin", east.account)
        const tx = txId(last.coordinator, last.epoch, last.sequence + 1)
        yield* east.account.prepare(tx, 1)
        const { account } = yield* open(server.port, "east")
        const listed = { ...account, recover: Stream.ensuring(account.recover, Effect.orDie(east.account.commit(tx))) }
        expect((yield* Effect.flip(node(copy, [listed]))).message).toContain("is in use")
        expect(yield* totals).toEqual([101, 100])
      }))

    it.live("a node with a wrong owner starts to finish what it has promised, and is refused afterwards", () =>
      Effect.gen(function*() {
        const { east, prepared, totals, west } = yield* bank
        const directory = join(folder, "misnamed")
        expect(dies(server.port, directory, "committing").signal).toBe("SIGKILL")
        const participants = [east.account, west.account].map((one) => ({
          ...one,
          [ownerKey]: { ...one[ownerKey], name: "other" }
        }))
        yield* Effect.scoped(Effect.andThen(node(directory, participants), settled(prepared)))
        expect(yield* totals).toEqual([70, 130])
        expect((yield* Effect.flip(node(directory, participants))).message).toContain("has the owner other")
      }))

    it.live("a server without prepared transactions is refused with advice", () =>
      Effect.gen(function*() {
        const sql = yield* connect(server.port, "east")
        const off = {
          ...sql,
          withoutTransforms: () => () => Effect.succeed([{ database: "east", most: "0", role: "app" }])
        }
        const error = yield* PostgresParticipant.make({ id: "p", owner: "a", work: () => Effect.void }).pipe(
          Effect.provideService(SqlClient.SqlClient, off as unknown as SqlClient.SqlClient),
          Effect.flip
        )
        expect(error.message).toContain("max_prepared_transactions")
      }))
  }
)
