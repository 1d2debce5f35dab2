/**
 * Locks by hand in PostgreSQL. Each caller has a connection of its own.
 *
 * `connect`: `pg_advisory_lock` with a fencing column. The session of the caller holds the lock, in the memory of the
 * server, so only the new token waits for the disk.
 * `connectRows`: a row names the holder, so that the lock survives a crash of the server, like a lock of
 * `DistributedLock`. It has no leases and no queue. Both the lock and its release wait for the disk.
 */
import { PgClient } from "@effect/sql-pg"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import type { Connection } from "effect/sql/SqlConnection"
import { start } from "../commit/postgres.js"
import type { Client } from "../lock/Client.js"
import { callers } from "../lock/Client.js"

type Row = Readonly<Record<string, unknown>>

/** The statements of a lock, with its name as the parameter. The last one of `lock` returns the token. */
interface Recipe {
  readonly lock: ReadonlyArray<string>
  readonly unlock: string
}

const advisory: Recipe = {
  lock: [
    "SELECT pg_advisory_lock(hashtextextended($1, 0))",
    `INSERT INTO fence VALUES ($1, 1) ON CONFLICT (name) DO UPDATE SET token = fence.token + 1 RETURNING token`
  ],
  unlock: "SELECT pg_advisory_unlock(hashtextextended($1, 0))"
}

const rows: Recipe = {
  lock: [
    `INSERT INTO fence VALUES ($1, 1, true) ON CONFLICT (name) DO UPDATE SET token = fence.token + 1, held = true
     WHERE NOT fence.held RETURNING token`
  ],
  unlock: "UPDATE fence SET held = false WHERE name = $1"
}

export const connect = (): Promise<Client> => connectBy(advisory)
export const connectRows = (): Promise<Client> => connectBy(rows)

const connectBy = async (recipe: Recipe): Promise<Client> => {
  const { host, port, stop, username } = await start({ fsync: true })
  const scope = await Effect.runPromise(Scope.make())
  const connection = PgClient.layer({ host, port, username, database: "postgres", maxConnections: callers + 1 })
  const sql = Context.get(await Effect.runPromise(Layer.buildWithScope(connection, scope)), PgClient.PgClient)
  await Effect.runPromise(
    sql.unsafe("CREATE TABLE fence (name text PRIMARY KEY, token bigint, held boolean) WITH (fillfactor = 20)")
  )
  const sessions: Array<Connection> = []
  for (let caller = 0; caller < callers; caller++) {
    sessions.push(await Effect.runPromise(Scope.provide(sql.reserve, scope)))
  }
  const names = new Map<number, string>()
  const query = (
    caller: number,
    statement: string,
    name: string,
    done: (error: Error | undefined, row: Row | undefined) => void
  ): void =>
    void Effect.runCallback(sessions[caller]!.execute(statement, [name], undefined), {
      onExit: (exit) =>
        Exit.isSuccess(exit)
          ? done(undefined, (exit.value as ReadonlyArray<Row>)[0])
          : done(new Error(String(exit.cause)), undefined)
    })
  return {
    lock: (caller, name, done) => {
      names.set(caller, name)
      const next = (at: number): void =>
        query(caller, recipe.lock[at]!, name, (error, row) => {
          if (error === undefined && at + 1 < recipe.lock.length) return next(at + 1)
          done(error, BigInt(String(row?.["token"] ?? 0)))
        })
      next(0)
    },
    unlock: (caller, done) => query(caller, recipe.unlock, names.get(caller)!, (error) => done(error)),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      stop()
    }
  }
}
