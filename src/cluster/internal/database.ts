/** The connections of a node to PostgreSQL, and its network there. Import this file dynamically, since it loads the driver. */
import * as PgClients from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import type { SqlError } from "effect/sql/SqlError"
import { createHmac } from "node:crypto"
import { Network } from "../../network/Network.js"
import * as PostgresNetwork from "../../network/PostgresNetwork.js"
import { leastConnections } from "../../postgres/budget.js"
import { layerClient } from "../../postgres/connect.js"
import { built, type Connections, refusal } from "./foundation.js"
import { type Database, defaultSchema, type Plan } from "./settings/plan.js"
import type { InvalidSettings } from "./settings/settings.js"

const defaultConnections = 6

/** The option would override the URL. */
export const configOf = ({ url }: Database): PgClients.PgPoolConfig =>
  /[?&]application_name=/.test(Redacted.value(url)) ? { url } : { url, applicationName: "synod" }

/** Waits for the database. A person waits for a restore, which shows no log, so that makes one attempt. */
export const connect = (
  plan: Plan,
  database: Database,
  { hasLog }: { readonly hasLog: boolean }
): Effect.Effect<Connections, InvalidSettings | SqlError, Scope.Scope> =>
  Effect.gen(function*() {
    const { connections = defaultConnections } = database
    const talk = plan.isRestoring ? undefined : plan.postgresNetwork
    const demand = { connections, hasLog, listens: hasLog || talk !== undefined }
    const least = leastConnections(demand)
    if (connections < least) {
      return yield* refusal(
        `this node needs at least ${least} connections to PostgreSQL, but may open ${connections}: raise ` +
          "SYNOD_POSTGRES_CONNECTIONS, or the option postgresConnections"
      )
    }

    const layer = layerClient(configOf(database), plan.isRestoring ? 0 : undefined, demand)
    const client = Layer.succeed(PgClients.PgClient, yield* built(PgClients.PgClient, layer))
    return { client, network: talk && networkIn(client, plan, database, talk.secret) }
  })

/**
 * Each role of a database may listen to any channel, and notify it. The names of the channels derive from that of the
 * cluster, so that name includes the secret here. It includes the schema, because a database may hold several clusters.
 */
const networkIn =
  (
    client: Connections["client"],
    { cluster, id, insecurePlainMessages }: Plan,
    { schema = defaultSchema }: Database,
    secret: string
  ): Connections["network"] =>
  (limits) => {
    const hidden = createHmac("sha256", secret).update(JSON.stringify([cluster, schema])).digest("hex")
    const layer = PostgresNetwork.layer({
      cluster: hidden,
      secret,
      insecurePlainMessages,
      node: id,
      peers: [],
      meetsStrangers: true,
      limits
    })
    return Effect.mapError(
      built(Network, Layer.provide(layer, client)),
      ({ detail }) => refusal(`SYNOD_NETWORK is postgres, but this node cannot talk through the database: ${detail}`)
    )
  }
