/** Each user of PostgreSQL, and what becomes of its start. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import * as PostgresNetwork from "synod/network/PostgresNetwork"
import * as PostgresLog from "synod/services/PostgresLog"
import * as PostgresParticipant from "synod/services/PostgresParticipant"
import { reasonOf } from "../../src/postgres/sql.js"
import { quiet } from "../services/support.js"

export const storeOf = (config: PgClient.PgPoolConfig, schema?: string) =>
  PostgresActorStore.layerConnect(config, { node: "a", schema, partitions: 2, timeout: "1 minute" }).pipe(
    Layer.provide(Network.layerMemory())
  )

/** All that take the client of an application. */
export const users = {
  store: Layer.provide(PostgresActorStore.layer({ node: "a", partitions: 2 }), Network.layerMemory()),
  log: PostgresLog.layer(),
  network: PostgresNetwork.layer({ node: "a", peers: ["a"], cluster: "c", secret: "a secret of the tests" }),
  participant: Layer.effectDiscard(PostgresParticipant.make({ id: "p", owner: "a", work: () => Effect.void })),
  storeMigration: Layer.effectDiscard(PostgresActorStore.migrate({ partitions: 2 })),
  logMigration: Layer.effectDiscard(PostgresLog.migrate())
}

export const withClient = (user: keyof typeof users, config: PgClient.PgPoolConfig): Layer.Layer<never, Error> =>
  Layer.provide(users[user] as Layer.Layer<never, Error, PgClient.PgClient>, PgClient.layer(config))

/** "started", or the reason why not. */
export const startOf = <A>(layer: Layer.Layer<A, Error>): Effect.Effect<string> =>
  Effect.match(quiet(Effect.scoped(Layer.build(layer))), {
    onSuccess: () => "started",
    onFailure: (error) => `${error.message}: ${reasonOf(error)}`
  })
