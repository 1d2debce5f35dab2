/**
 * A `PgClient` whose statements and transactions wait for a permit of the `PoolShare` if background work runs them. For all other
 * fibers it is Effect's own client. The running fiber decides, because an application's services keep the client that built them.
 */
import { PgClient } from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { SqlClient } from "effect/sql/SqlClient"
import { withFiber } from "../../../actor/internal/fiber.js"
import { isOpenOn } from "../../../fibers/OpenTransactions.js"
import { receiptTableOf, receiptTables } from "./ReceiptTable.js"
import { type Limit, limitedParts } from "./statements.js"
import { runningIn } from "./work.js"

const isBackgroundWork = (): boolean => {
  const fiber = Fiber.getCurrent()
  return fiber !== undefined && runningIn(fiber) !== undefined
}

/** Returns the services of `PgClient.layer`, with the shared client in place of Effect's. */
export const withSharedClient = Effect.fnUntraced(function*(services: Context.Context<PgClient | SqlClient>) {
  const client = Context.get(services, PgClient)
  const table = receiptTableOf(client)
  const withPermit: Limit = (effect) =>
    withFiber((fiber) => {
      const running = runningIn(fiber)
      const hasConnection = isOpenOn(client, fiber.context)
      return running === undefined || hasConnection ? effect : table.share.withPermit(running.env, effect)
    })
  const permit = withFiber((fiber) => {
    const running = runningIn(fiber)
    return running === undefined ? Effect.void : table.share.reserve(running)
  })
  const reserve = Effect.andThen(permit, client.reserve)
  const limited = yield* limitedParts(client, withPermit, permit)

  const sharedOf = (own: typeof client, ofBackground: typeof limited.statements) => {
    const statements = () => isBackgroundWork() ? ofBackground : own
    const sql = (...args: Parameters<typeof ofBackground>) => statements()(...args)
    const unsafe: typeof client.unsafe = (...args) => statements().unsafe(...args)
    const withTransaction: typeof client.withTransaction = (body) => withPermit(client.withTransaction(body))
    const notify: typeof client.notify = (...args) => withPermit(client.notify(...args))
    const methods = { ...limited.methods, notify, reserve, unsafe, withTransaction, withoutTransforms: () => plain }
    const shared = Object.assign(sql, own, methods)
    Object.assign(shared, { safe: shared })
    // `once` takes its permit itself
    receiptTables.set(shared, table)
    return shared
  }
  const plain: typeof client = sharedOf(client.withoutTransforms(), limited.withoutTransforms)
  const shared = sharedOf(client, limited.statements)
  return Context.add(Context.make(PgClient, shared), SqlClient, shared)
})
