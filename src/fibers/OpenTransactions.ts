/** Finds the open transactions of a fiber. Each client has a key of its own for its transaction. */
import * as Context from "effect/Context"
import type { SqlClient } from "effect/sql/SqlClient"

/** Names the key of the innermost transaction. It is private to Effect, and the only way to see that of any client. */
const Innermost = Context.Service<Context.Key<unknown, unknown>>("effect/sql/CurrentTransactionService")

/** It is named by its key, because its module loads much of Effect Cluster. */
const WithTransaction = Context.Service<boolean>("effect/cluster/ClusterSchema/WithTransaction")

export const isOpen = (context: Context.Context<never>): boolean => {
  const key = Context.getOrUndefined(context, Innermost)
  return key !== undefined && Context.getOrUndefined(context, key) !== undefined
}

/** Whether the statements of this client join an open transaction. */
export const isOpenOn = (sql: SqlClient, context: Context.Context<never>): boolean =>
  Context.getOrUndefined(context, sql.transactionService) !== undefined

/** Whether an activity has the annotation `ClusterSchema.WithTransaction`. */
export const wantsTransaction = ({ annotations }: { readonly annotations: Context.Context<never> }): boolean =>
  Context.getOrUndefined(annotations, WithTransaction) === true
