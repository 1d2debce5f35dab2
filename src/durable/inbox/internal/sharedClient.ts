/**
 * A `PgClient` whose statements and transactions wait for a permit of the `PoolShare` if background work runs them. For all other
 * fibers it is Effect's own client. The running fiber decides, because an application's services keep the client that built them.
 */
import { makeCompiler, PgClient } from "@effect/sql-pg/PgClient"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Reactivity from "effect/reactivity/Reactivity"
import { make as makeClient, SqlClient } from "effect/sql/SqlClient"
import { defaultTransforms } from "effect/sql/Statement"
import { withFiber } from "../../../actor/internal/fiber.js"
import { isOpenOn } from "../../../fibers/OpenTransactions.js"
import { receiptTableOf, receiptTables } from "./ReceiptTable.js"
import { runningIn } from "./work.js"

const isBackgroundWork = (): boolean => {
  const fiber = Fiber.getCurrent()
  return fiber !== undefined && runningIn(fiber) !== undefined
}

/** Returns the services of `PgClient.layer`, with the shared client in place of Effect's. */
export const withSharedClient = Effect.fnUntraced(function*(services: Context.Context<PgClient | SqlClient>) {
  const client = Context.get(services, PgClient)
  const table = receiptTableOf(client)
  const withPermit = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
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
  const { spanAttributes, transformJson, transformQueryNames, transformResultNames } = client.config
  const limited = yield* makeClient({
    acquirer: reserve, // only a stream uses it
    borrower: (use) => withPermit(Effect.scoped(Effect.flatMap(client.reserve, use))),
    compiler: makeCompiler(transformQueryNames, transformJson),
    driver: client.driver,
    spanAttributes: Object.entries({ "db.system.name": "postgresql", ...spanAttributes }),
    // each client has a key of its own for its transaction, which a second client can be given
    transactionService: client.transactionService,
    transformRows: transformResultNames && defaultTransforms(transformResultNames, transformJson).array
  }).pipe(Effect.provide(Reactivity.layer))

  const sharedOf = (own: typeof client, ofBackground: typeof limited) => {
    const statements = () => isBackgroundWork() ? ofBackground : own
    const sql = (...args: Parameters<typeof ofBackground>) => statements()(...args)
    const unsafe: typeof client.unsafe = (...args) => statements().unsafe(...args)
    const withTransaction: typeof client.withTransaction = (body) => withPermit(client.withTransaction(body))
    const notify: typeof client.notify = (...args) => withPermit(client.notify(...args))
    const batch: typeof client.batch = (all) => withPermit(client.batch(all))
    const queryTextValues: typeof client.queryTextValues = (...args) => withPermit(client.queryTextValues(...args))
    const methods = { batch, notify, queryTextValues, reserve, unsafe, withTransaction, withoutTransforms: () => plain }
    const shared = Object.assign(sql, own, methods)
    Object.assign(shared, { safe: shared })
    // `once` takes its permit itself
    receiptTables.set(shared, table)
    return shared
  }
  const plain: typeof client = sharedOf(client.withoutTransforms(), limited.withoutTransforms())
  const shared = sharedOf(client, limited)
  return Context.add(Context.make(PgClient, shared), SqlClient, shared)
})
