// Measures how late the tasks of another kind run while the SQL inbox delivers an import. It fails if one is over 2 seconds late.
// It needs an empty database. With `keys`, all tasks have keys, so each attempt first waits for the rows of its key.
//
//     node benchmarks/import.mjs POSTGRES_URL [ROWS] [keys]
import { Effect, Layer, ManagedRuntime, Redacted, References, Schema } from "effect"
import process from "node:process"
import { Client } from "pg"
import { ActorNode, DurableActors, Task } from "synod/durable"
import * as PostgresClient from "synod/durable/PostgresClient"
import * as SqlInbox from "synod/durable/SqlInbox"

const [url, count = "100000", hasKeys] = process.argv.slice(2)
const keyOf = (n) => hasKeys === undefined ? {} : { key: String(n) }

const Import = Task.make("Import", { payload: { n: Schema.Int } })
const Webhook = Task.make("Webhook", { payload: {} })
let imported = 0
let onWebhook = () => {}
const types = [Import.on(() => Effect.sync(() => imported++)), Webhook.on(() => Effect.sync(() => onWebhook()))]
const node = ActorNode.layer([...types, SqlInbox.actor()], { postgresUrl: url, network: "postgres", secret: "s".repeat(32) })
const host = ManagedRuntime.make(node.pipe(
  Layer.provide(Layer.effectDiscard(SqlInbox.migrate)),
  Layer.provideMerge(PostgresClient.layer({ url: Redacted.make(url) })),
  Layer.provide(Layer.succeed(References.MinimumLogLevel, "Warn"))
))
await host.runPromise(DurableActors.ready)

const client = new Client(url)
await client.connect()
const items = Array.from({ length: Number(count) }, (_, n) => ({ payload: { n }, ...keyOf(n) }))
const statement = await Effect.runPromise(SqlInbox.addTasksStatement(Import, items))
const insertedFrom = performance.now()
await client.query(statement)
const committedAt = performance.now()

const delays = []
while ((await client.query("SELECT FROM synod_inbox.messages ORDER BY seq LIMIT 1")).rowCount > 0) {
  const hasRun = new Promise((resolve) => onWebhook = resolve)
  await host.runPromise(SqlInbox.addTask(Webhook, {}, keyOf(delays.length)))
  const addedAt = performance.now()
  await hasRun
  delays.push(Math.round(performance.now() - addedAt))
  await Effect.runPromise(Effect.sleep(250))
}

delays.sort((a, b) => a - b)
const secondsOf = (millis) => (millis / 1_000).toFixed(1)
console.log(
  `${count} rows were inserted in ${secondsOf(committedAt - insertedFrom)} s, and left the inbox in ` +
    `${secondsOf(performance.now() - committedAt)} s, when ${imported} had run. ${delays.length} tasks of another kind ` +
    `were late by ${delays[delays.length >> 1]} ms in the median, and by at most ${delays.at(-1)} ms.`
)
process.exitCode = delays.at(-1) > 2_000 ? 1 : 0
await client.end()
await host.dispose()
