/** One `Task` in the process of the client, with the defaults of `ActorNode.layer`. Its inserts share a pool of ten connections. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Redacted from "effect/Redacted"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { Client } from "pg"
import { ActorNode, Task } from "synod/durable"
import * as SqlInbox from "synod/durable/SqlInbox"
import type { Started } from "../../../harness/Suite.js"
import { prepare, settingsOf, type Store, urlOf } from "../rows/stores.js"
import { pause } from "../workload.js"
import { offering, shape } from "./workload.js"

const Item = Task.make("Item", { payload: { item: Schema.Int }, concurrency: shape.workers })

export type Way = "call" | "INSERT" | "addTasks"

export const start = async (store: Store, way: Way): Promise<Started> => {
  const isInserted = way !== "call"
  const { place, remove } = await prepare(store)
  const observer = new Client(urlOf(place))
  await observer.connect()
  await observer.query(SqlInbox.migration)
  const { handle, runOn } = offering(false)
  const worker = Item.on(({ item }) => Effect.sync(() => handle(item)))
  const node = ActorNode.layer(isInserted ? [worker, SqlInbox.actor()] : [worker], settingsOf(store, place))
  const sql = PgClient.layer({ url: Redacted.make(urlOf(place)), maxConnections: 10 })
  const host = ManagedRuntime.make(
    node.pipe(Layer.provideMerge(sql), Layer.provide(Layer.succeed(References.MinimumLogLevel, "Warn")))
  )
  const offer = (item: number) =>
    isInserted ? host.runPromise(SqlInbox.addTask(Item, { item })) : host.runPromise(Task.add(Item, { item }))
  const offerAll = (items: ReadonlyArray<number>) =>
    host.runPromise(SqlInbox.addTasks(Item, items.map((item) => ({ payload: { item } }))))
  // an attempt does not wait for the deletion of its job
  const settled = async () => {
    while ((await observer.query("SELECT FROM synod_actors.jobs WHERE partition >= 0 LIMIT 1")).rowCount !== 0) {
      await pause(1)
    }
  }
  await host.runPromise(Effect.void)
  return {
    run: runOn({ offer, offerAll: way === "addTasks" ? offerAll : undefined, settled }),
    stop: () => observer.end().then(() => host.dispose()).finally(remove)
  }
}
