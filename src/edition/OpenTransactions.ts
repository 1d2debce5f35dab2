/** Whether a fiber is inside a SQL transaction of the application. */
import type { SqlClient } from "@effect/sql/SqlClient"
import type * as Context from "effect/Context"

/** A node without SQL must not load `@effect/sql`, so its tag is named by its key. */
const key = "@effect/sql/SqlClient/TransactionConnection"

export const isOpen = (context: Context.Context<never>): boolean => context.unsafeMap.has(key)

/** In Effect 3, the statements of every client join the open transaction. */
export const isOpenOn = (_sql: SqlClient, context: Context.Context<never>): boolean => isOpen(context)

/** Whether an activity has the annotation `ClusterSchema.WithTransaction`, which only Effect 4 has. */
export const wantsTransaction = (_activity: object): boolean => false
