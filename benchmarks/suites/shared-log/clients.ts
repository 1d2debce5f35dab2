/**
 * Key-value stores in the process of their client: `LogConsensus` on PostgreSQL and on etcd, and the loop that one
 * would write by hand on each.
 */
import { PgClient } from "@effect/sql-pg"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { KeyValue, LogConsensus, SharedLog, SharedLogError } from "synod"
import * as EtcdLog from "synod/services/EtcdLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { start } from "../commit/postgres.js"
import type { Client } from "../replicated/Client.js"
import { call, field, start as startEtcd, startMembers } from "../replicated/etcd.js"

export const connectOurs = async (): Promise<Client> => {
  const { host, port, stop, username } = await start({ fsync: true })
  return connectOver(PostgresLog.layerConnect({ host, port, username, database: "postgres" }), stop)
}

export const connectOverEtcd = async (): Promise<Client> => {
  const { clientPorts, stop } = await startMembers()
  const engine = EtcdLog.layer({ endpoints: clientPorts.map((port) => `http://127.0.0.1:${port}`) })
  // the members have just started
  const retried = Layer.effectContext(
    Effect.retry(Layer.build(Layer.fresh(engine)), { schedule: Schedule.spaced(100), times: 100 })
  )
  return connectOver(retried, stop)
}

const connectOver = async (
  engine: Layer.Layer<SharedLog.SharedLog, SharedLogError.LogError>,
  stop: () => Promise<void> | void
): Promise<Client> => {
  const scope = await Effect.runPromise(Scope.make())
  const store = KeyValue.KeyValue.layer.pipe(
    Layer.provide(LogConsensus.layer({ node: "a", cluster: "bench", application: "bench" })),
    Layer.provide(engine)
  )
  const { get, replica } = Context.get(
    await Effect.runPromise(Layer.buildWithScope(store, scope)),
    KeyValue.KeyValue
  )
  return {
    put: (key, value, done) =>
      replica.unsafePropose(
        { _tag: "Put", key, value },
        (outcome) => done(Exit.isSuccess(outcome) ? undefined : new Error(String(outcome.cause)))
      ),
    get: (key, done) =>
      Effect.runCallback(get(key), {
        onExit: (exit) =>
          Exit.isSuccess(exit)
            ? done(undefined, exit.value._tag === "Some" ? exit.value.value : undefined)
            : done(new Error(String(exit.cause)), undefined)
      }),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      await stop()
    }
  }
}

interface Waiting {
  readonly key: string
  readonly value: string
  readonly done: (error?: Error) => void
}

/** As many puts in one row as ours has in one entry, and as many rows under way as ours has appends. */
const batchSize = 1_024
const underWay = 2

export const connectByHand = async (): Promise<Client> => {
  const { host, port, stop, username } = await start({ fsync: true })
  const scope = await Effect.runPromise(Scope.make())
  const connection = PgClient.layer({ host, port, username, database: "postgres" })
  const sql = Context.get(await Effect.runPromise(Layer.buildWithScope(connection, scope)), PgClient.PgClient)
  const query = (statement: string, parameters: ReadonlyArray<unknown> = []) =>
    Effect.runPromise(sql.unsafe(statement, parameters))
  await query("CREATE TABLE head (id int PRIMARY KEY, position bigint NOT NULL) WITH (fillfactor = 20)")
  await query("INSERT INTO head VALUES (1, 0)")
  await query("CREATE TABLE entry (position bigint PRIMARY KEY, data bytea NOT NULL)")
  await query("ALTER TABLE entry ALTER data SET STORAGE EXTERNAL")
  return looping({
    write: (data) =>
      query(
        `WITH moved AS (UPDATE head SET position = position + 1 WHERE id = 1 RETURNING position)
         INSERT INTO entry SELECT position, $1 FROM moved RETURNING position`,
        [data]
      ),
    head: () => query("SELECT position FROM head WHERE id = 1"),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      stop()
    }
  })
}

/** Each batch is one put over gRPC, and its revision is its position. */
export const connectByHandToEtcd = async (): Promise<Client> => {
  const { leader, stop } = await startEtcd()
  const ask = (method: string, ...fields: ReadonlyArray<Buffer>) =>
    new Promise((resolve, reject) =>
      call(
        leader,
        `/etcdserverpb.KV/${method}`,
        Buffer.concat(fields),
        (error, reply) => error === undefined ? resolve(reply) : reject(error)
      )
    )
  let batches = 0
  return looping({
    write: (data) => ask("Put", field(1, Buffer.from(`entries/${batches++}`)), field(2, data)),
    head: () => ask("Range", field(1, Buffer.from("head"))), // each answer has the revision
    stop
  })
}

interface Engine {
  readonly write: (batch: Buffer) => Promise<unknown>
  readonly head: () => Promise<unknown>
  readonly stop: () => Promise<void>
}

const looping = ({ head, stop, write }: Engine): Client => {
  const store = new Map<string, string>()
  const waiting: Array<Waiting> = []
  let open = 0
  let isDue = false

  const flush = (): void => {
    isDue = false
    while (waiting.length > 0 && open < underWay) {
      open++
      void append(waiting.splice(0, batchSize))
    }
  }
  const append = async (batch: ReadonlyArray<Waiting>): Promise<void> => {
    try {
      await write(Buffer.from(JSON.stringify(batch.map(({ key, value }) => [key, value]))))
      for (const { done, key, value } of batch) {
        store.set(key, value)
        done()
      }
    } catch (error) {
      for (const { done } of batch) done(error as Error)
    }
    open--
    flush()
  }
  return {
    put: (key, value, done) => {
      waiting.push({ key, value, done })
      if (isDue) return
      isDue = true
      queueMicrotask(flush)
    },
    // a read that sees what others have written asks for the head
    get: (key, done) =>
      void head().then(
        () => done(undefined, store.get(key)),
        (error: Error) => done(error, undefined)
      ),
    stop
  }
}
