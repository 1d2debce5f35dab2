/** Puts the inbox together: its actor, and what it does for the engine of workflows. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { SqlClient } from "effect/sql/SqlClient"
import { reply } from "../../../actor/declare/Actor.js"
import { withFiber } from "../../../actor/internal/fiber.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { isOpenOn } from "../../../fibers/OpenTransactions.js"
import * as Requests from "../../../fibers/Requests.js"
import type { Attachment, Ground } from "../../actors/internal/attachments.js"
import type { Inbox } from "../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../actors/internal/errors.js"
import { DurableActors } from "../../actors/internal/node.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { draftOf } from "../../actors/internal/step/self.js"
import { bodiesOf, prefixesOf } from "./body.js"
import { deliver } from "./deliver.js"
import { peekAt } from "./peek.js"
import { answered, figuresOf, poll } from "./polls.js"
import { exactlyOnceOn, sweepRegularlyOn } from "./receipts.js"
import { receiptTableOf } from "./ReceiptTable.js"
import { Relay, take } from "./relay.js"
import { InboxSchema, query, schemaName } from "./schema.js"
import { checkStart, checkTables, upgradeTables } from "./start.js"
import { type Insertion, insertionOfAll, type Table, tableOf, type Taken, textOf } from "./Table.js"
import { runningIn } from "./work.js"

class CurrentGround extends Context.Service<CurrentGround, Ground>()("synod/SqlInbox/Ground") {}

/** The polls of the relay would otherwise fill the traces of the application. */
const untraced = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.withTracerEnabled(effect, false)

/** Gives each statement of a `Take` its own time limit. */
const bounded = (table: Table): Table => ({
  ...table,
  hasAny: (...given) => Effect.orDie(answered(table.hasAny(...given))),
  oldest: (...given) => Effect.orDie(answered(table.oldest(...given))),
  receivers: (...given) => Effect.orDie(answered(table.receivers(...given)))
})

/** `beside` runs for as long as the relay polls a table that it owns. `prepare` is the first check at the start of a host. */
export const relayOn = <R>(
  table: Effect.Effect<Table, never, R>,
  intervalMillis: number,
  beside: (env: Environment) => Effect.Effect<void, never, R> = () => Effect.void,
  prepare: Effect.Effect<void, unknown, R> = Effect.void
) => {
  const fork = (loop: Effect.Effect<void, never, R>) =>
    Microtask.forkScoped(Effect.interruptible(untraced(Requests.outside(loop))))
  const wake = Effect.fnUntraced(function*(listed: ReadonlyArray<Taken>) {
    const ground = yield* CurrentGround
    const node = ground.mode.outside(yield* ground.node)
    // without polls, `flush` delivers the rows
    if (node === undefined || ground.mode.interval(intervalMillis) === Infinity) return
    const isOwner = new Microtask.Latch()
    yield* fork(poll(node, yield* table, intervalMillis, isOwner, listed))
    yield* fork(isOwner.whenOpen(beside(node.env)))
  })
  const behavior = Relay.on((self) => ({
    Wake: (state) => Effect.as(wake(state.listed), state),
    Identify: (state) => {
      const token = state.token || draftOf(self).actor.epoch.env.unique()
      return reply(token, { ...state, token })
    },
    Take: (state, { only }) =>
      Effect.gen(function*() {
        const answer = yield* Effect.orDie(untraced(take(bounded(yield* table), draftOf(self), state.listed, only)))
        return reply(answer, answer.batch.length === 0 ? state : { ...state, listed: answer.batch })
      })
  }))
  // the layer of a host requires `R`, and its tasks have the same services
  const atHost = <A, E, Needs>(effect: Effect.Effect<A, E, Needs>) => untraced(effect) as Effect.Effect<A, E>
  const attachment: Attachment = {
    servicesOn: (ground) => Context.make(CurrentGround, ground),
    inbox: {
      figuresOf,
      join,
      peek,
      transact,
      checkStart: (store) => atHost(Effect.flatMap(table, (own) => checkStart(store, own, atHost(prepare)))),
      deliver: (epoch, request) =>
        atHost(Effect.gen(function*() {
          yield* deliver(yield* DurableActors, yield* table, epoch, request)
        }))
    },
    insteadOfDiscard: "To stop a message that waits in the inbox, delete its row"
  }
  return { ...behavior, attachment }
}

const upgradePauseMillis = 5_000

const upgrade = ({ tasks }: Pick<Environment, "tasks">, sql: SqlClient): Effect.Effect<void> =>
  Effect.catch(upgradeTables(sql), (error) => {
    tasks.warn("inbox index", `the SQL inbox lacks its index, and this host tries again to add it: ${briefOf(error)}`)
    return Effect.delay(Effect.suspend(() => upgrade({ tasks }, sql)), upgradePauseMillis)
  })

export const behaviorOf = (intervalMillis: number) =>
  relayOn(
    Effect.map(SqlClient, tableOf),
    intervalMillis,
    (env) =>
      Effect.flatMap(
        SqlClient,
        (sql) => Effect.andThen(upgrade(env, sql), sweepRegularlyOn(env, receiptTableOf(sql)))
      ),
    Effect.flatMap(SqlClient, checkTables)
  )

/** Evaluates an Effect that cannot fail with the services of a node. Returns undefined if the node has stopped. */
const atNode = <A>(env: Environment, effect: Effect.Effect<A>): Effect.Effect<A | undefined> =>
  Microtask.callback<A | undefined>((resume) => {
    if (env.tasks.run(effect, resume) === undefined) resume(Exit.succeed(undefined))
  })

/** The client that the node has. One that only calls may have none, and then uses that of the running fiber. */
const clientOf = (env: Environment): Effect.Effect<SqlClient | undefined> => {
  const client = Effect.map(Effect.serviceOption(SqlClient), Option.getOrUndefined)
  return Effect.flatMap(atNode(env, client), (ofNode) => ofNode === undefined ? client : Effect.succeed(ofNode))
}

/** Runs statements in the schema that the node was given, also if the running fiber lacks that layer or that `Config`. */
export const inSchemaOf = <A, E, R>(env: Environment, statements: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(
    atNode(env, schemaName),
    (name) => name === undefined ? statements : Effect.provideService(statements, InboxSchema, name)
  )

export const insert = (sql: SqlClient, { parts, values }: Insertion) => Effect.asVoid(query(sql, textOf(parts), values))

const join: Inbox["join"] = (env, type, rows) =>
  Effect.gen(function*() {
    const sql = yield* clientOf(env)
    if (sql === undefined || !isOpenOn(sql, yield* Effect.context<never>())) return false
    yield* Effect.orDie(inSchemaOf(env, insert(sql, insertionOfAll(yield* bodiesOf(type, yield* rows)))))
    return true
  })

const peek: Inbox["peek"] = (env, receiver, { isOfHost = false, only } = {}) =>
  Effect.gen(function*() {
    const sql = yield* clientOf(env)
    if (sql === undefined || !isOpenOn(sql, yield* Effect.context<never>())) return undefined
    return yield* inSchemaOf(env, peekAt(sql, prefixesOf(receiver, only), isOfHost))
  })

const transact: Inbox["transact"] = (env, activity) =>
  Effect.flatMap(
    clientOf(env),
    // only a host runs activities, and its layer requires the client
    (sql) =>
      withFiber((fiber) => {
        const outcome = exactlyOnceOn(receiptTableOf(sql!), runningIn(fiber)!, null, activity)
        return Effect.map(inSchemaOf(env, outcome), ({ result }) => result)
      })
  )
