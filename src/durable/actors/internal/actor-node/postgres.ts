/** What a node of durable actors needs of PostgreSQL. Import this file dynamically, since it loads the driver. */
import * as Effect from "effect/Effect"
import { connect } from "../../../../cluster/internal/database.js"
import type { ChooseSchema } from "../../../../cluster/internal/settings/choosePlan.js"
import type { Database, Plan } from "../../../../cluster/internal/settings/plan.js"
import * as StoreSchema from "../../../../cluster/internal/storeSchema.js"
import { failure } from "../stores/postgres/store.js"
import type { ActorStoreError } from "../stores/types.js"

export const chooseSchema: ChooseSchema<ActorStoreError> = (choice, plan, database) =>
  Effect.mapError(StoreSchema.chooseSchema(choice, plan, database), failure)

export const connectionsOf = (plan: Plan, database: Database) =>
  Effect.catchTag(connect(plan, database, { hasLog: false }), "SqlError", (error) => Effect.fail(failure(error)))
