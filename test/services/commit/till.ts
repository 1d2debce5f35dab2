/** A node on PostgreSQL that counts each sale in a replicated store and in a table. */
import { Context, Effect, Layer, Option } from "effect"
import * as SqlClient from "effect/sql/SqlClient"
import { ClusterNode, TransactionalStore, TwoPhaseCommit } from "synod/cluster"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import { connect } from "./bank.js"
import type { Moment } from "./books.js"

export class Till extends Context.Service<Till, {
  readonly store: TransactionalStore.TransactionalStore
  readonly table: TwoPhaseCommit.Participant<string>
  readonly sql: SqlClient.SqlClient
}>()("Till") {}

export const till = (
  port: number,
  postgresSchema: string,
  reach: (moment: Moment) => void = () => {},
  database = "postgres"
) =>
  Layer.provideMerge(
    Layer.unwrap(Effect.gen(function*() {
      const sql = yield* connect(port, "postgres")
      const store = yield* TransactionalStore.makeReplicated({ name: "sales" })
      const inner = yield* Effect.provideService(
        PostgresParticipant.make({ id: "table", work: (item: string) => sql`INSERT INTO sales VALUES (${item})` }),
        SqlClient.SqlClient,
        sql
      )
      const table: typeof inner = {
        ...inner,
        prepare: (tx, item) => Effect.tap(inner.prepare(tx, item), () => Effect.sync(() => reach("prepared"))),
        commit: (tx) => Effect.flatMap(Effect.sync(() => reach("committing")), () => inner.commit(tx))
      }
      return Layer.merge(
        Layer.succeed(Till, { store, table, sql }),
        TwoPhaseCommit.layerReplicated({ participants: [store, table], prepareTimeout: "1 minute" })
      )
    })),
    ClusterNode.layer({
      postgresUrl: `postgres://synod@127.0.0.1:${port}/${database}`,
      postgresSchema,
      create: true,
      listen: "127.0.0.1:0",
      replicas: { timeout: "1 minute" }
    })
  )

export const sell = (item: string) =>
  Effect.flatMap(Till, ({ store, table }) =>
    TwoPhaseCommit.run(
      [TwoPhaseCommit.enlist(store, [{ _tag: "Add", key: item, amount: 1 }]), TwoPhaseCommit.enlist(table, item)],
      { await: "allAcked" }
    ))

/** How often the store and the table have an item. */
export const salesOf = (item: string) =>
  Effect.gen(function*() {
    const { sql, store } = yield* Till
    const rows = yield* sql`SELECT 1 FROM sales WHERE item = ${item}`
    return [Number(Option.getOrElse(yield* store.get(item), () => 0)), rows.length]
  })
