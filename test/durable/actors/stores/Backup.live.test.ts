/** Backups under load on real files and a real PostgreSQL. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Schedule, Stream } from "effect"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { ActorArchive, ActorStore, DurableActors, Network, Raft, Storage } from "synod"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { ownedTables, sharedTables } from "synod/protocols/durable-actors/Rows"
import { binaries, type Server, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { clientOf, kinds, runScript } from "../../../network/postgresClient.js"
import { quiet } from "../../../services/support.js"
import { Account, ask, Balance, Deposit, tell } from "../bank.js"
import { backup, backupUnderLoad, expectAllMoney, restore } from "./transfers.js"

const schedule = Schedule.spaced(20)
const hosting = Effect.provide(DurableActors.layer([Account], { timeout: "1 minute" }))
const deposit = tell(Account, "last", new Deposit({ amount: 1 }))
const last = ask(Account, "last", new Balance())

const postgres = (client: PgClient, schema: string) =>
  PostgresActorStore.layer({ node: "a", schema, partitions: 4, timeout: "1 minute" }).pipe(
    Layer.provide([Layer.succeed(PgClient, client), Network.layerMemory()])
  )

describe.skipIf(binaries() === undefined)("backups and PostgreSQL", { concurrent: false }, () => {
  let server: Server
  beforeAll(async () => void (server = await start()))
  afterAll(() => server?.stop())

  it.live("a backup under load goes from LMDB to PostgreSQL, and from there to memory", () =>
    quiet(Effect.gen(function*() {
      const directory = fs.mkdtempSync(join(tmpdir(), "synod-backup-"))
      yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(directory, { recursive: true })))
      const disk = DiskActorStore.layerWith({ partitions: 4 }).pipe(
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
        Layer.provide([Storage.layerFile({ directory }), Network.layerMemory()])
      )
      const client = yield* clientOf("own", server.port, { max: 1 })
      const memory = ActorStore.layerMemoryWith({ partitions: 4 })
      for (const [source, target] of [[disk, postgres(client, "target")], [postgres(client, "source"), memory]]) {
        const bytes = yield* Effect.provide(hosting(backupUnderLoad), source)
        const audit = Effect.andThen(restore(bytes), hosting(Effect.andThen(expectAllMoney, last)))
        expect(yield* Effect.provide(audit, target)).toBe(1)
      }
    })))

  it.live.each(kinds)(
    "a backup leaves no transaction, and fails if it loses its connection (%s)",
    (kind) =>
      quiet(Effect.gen(function*() {
        const admin = yield* clientOf("own", server.port)
        const open = "FROM pg_stat_activity WHERE state LIKE 'idle in transaction%'"
        yield* Effect.gen(function*() {
          yield* hosting(deposit)
          yield* Effect.all([backup(), Stream.runHead(ActorArchive.backupStream())])
          expect(yield* admin.unsafe(`SELECT ${open}`)).toEqual([])
          yield* Effect.scoped(Effect.gen(function*() {
            const { scan } = yield* (yield* ActorStore.ActorStore).snapshot("latest")
            expect(yield* admin.unsafe(`SELECT pg_terminate_backend(pid) ${open}`)).toHaveLength(1)
            yield* Effect.repeat(admin.unsafe(`SELECT ${open}`), { until: ({ length }) => length === 0, schedule })
            const page = Effect.flip(scan([{ table: "schemas", partition: 0, after: "", before: undefined, limit: 1 }]))
            yield* Effect.all([page, page])
          }))
          yield* backup()
        }).pipe(Effect.provide(postgres(yield* clientOf(kind, server.port), kind)))
      }))
  )

  it.live("a database that goes back under a host serves nothing until an operator accepts the loss", () =>
    quiet(Effect.gen(function*() {
      const admin = yield* clientOf("own", server.port)
      const forTables = (statement: (table: string) => string) =>
        runScript(admin, ["partitions", ...ownedTables, ...sharedTables].map(statement).filter(Boolean).join(";"))
      const until = (text: string) =>
        Effect.repeat(DurableActors.health, { until: ({ problems }) => String(problems).includes(text), schedule })
      yield* Effect.gen(function*() {
        yield* deposit
        yield* forTables((table) => `CREATE TABLE back.old_${table} AS TABLE back.${table}`)
        yield* deposit
        yield* forTables((table) =>
          table === "members" ? "" : table === "partitions"
            ? "UPDATE back.partitions p SET sequence = o.sequence FROM back.old_partitions o WHERE p.partition = o.partition"
            : `DELETE FROM back.${table}; INSERT INTO back.${table} TABLE back.old_${table}`
        )
        yield* until("accept the loss")
        expect(yield* DurableActors.health).toMatchObject({ isLive: false })
      }).pipe(hosting, Effect.provide(postgres(admin, "back")))
      yield* Effect.gen(function*() {
        yield* Effect.repeat(Effect.flip(ask(Account, "last", new Balance(), { timeout: 200 })), {
          until: ({ message }) => message.includes("accept the loss")
        })
        expect(yield* ActorArchive.unseal).toBe(true)
        expect(yield* last).toBe(1)
      }).pipe(hosting, Effect.provide(postgres(admin, "back")))
    })))
})
