/** What a node of durable actors needs of PostgreSQL. Import this file dynamically, since it loads the driver. */
import * as Effect from "effect/Effect"
import type { ChooseSchema } from "../../../cluster/internal/settings/choosePlan.js"
import * as StoreSchema from "../../../cluster/internal/storeSchema.js"
import { failure } from "../stores/postgres/store.js"
import type { ActorStoreError } from "../stores/types.js"

export const chooseSchema: ChooseSchema<ActorStoreError> = (choice, plan, database) =>
  Effect.mapError(StoreSchema.chooseSchema(choice, plan, database), failure)
