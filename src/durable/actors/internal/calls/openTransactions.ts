/** A call takes effect at once, also inside a SQL transaction of the application. Released programs do that, so it only warns. */
import type * as Context from "effect/Context"
import { isOpen } from "../../../../edition/OpenTransactions.js"
import type { Environment } from "../partition/Environment.js"
import { cached } from "../schemas/manifests.js"
import { inboxOf } from "./Inbox.js"

/** The names of the types that each node has warned of. */
const warned = new WeakMap<Environment, Set<string>>()

export const warnInTransaction = (env: Environment, context: Context.Context<never>, type: string): void => {
  if (!isOpen(context)) return
  const types = cached(warned, env, () => new Set())
  if (types.has(type)) return
  types.add(type)
  const missing = inboxOf(env) === undefined ? "Add SqlInbox.actor() to the node. " : ""
  env.tasks.log(
    `${type} is called inside an open SQL transaction, which the call does not join. A rollback will not undo it, and it ` +
      `can deadlock the pool of connections. ${missing}Use SqlInbox.send, SqlInbox.start or SqlInbox.signal, ` +
      "and make any other call outside of the transaction"
  )
}
