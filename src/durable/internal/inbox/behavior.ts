/** Puts the inbox together: its actor, and what it does for the engine of workflows. */
import { SqlClient } from "@effect/sql/SqlClient"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { withFiber } from "../../../actor/internal/fiber.js"
import { reply } from "../../../declare/Actor.js"
import { isOpenOn } from "../../../edition/OpenTransactions.js"
import * as Requests from "../../../edition/Requests.js"
import type { Attachment, Ground } from "../attachments.js"
import type { Inbox } from "../calls/Inbox.js"
import type { Environment } from "../partition/Environment.js"
import { draftOf } from "../step/self.js"
import { bodyOf } from "./body.js"
import { answered, figuresOf, poll } from "./polls.js"
import { exactlyOnce, sweepRegularly } from "./receipts.js"
import { Relay, take } from "./relay.js"
import { query } from "./schema.js"
import { insertion, type Table, tableOf } from "./Table.js"
import { runningIn } from "./work.js"

class CurrentGround extends Context.Tag("synod/SqlInbox/Ground")<CurrentGround, Ground>() {}

/** The polls of the relay would otherwise fill the traces of the application. */
const untraced = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.withTracerEnabled(effect, false)

/** `beside` runs for as long as the relay polls a table that it owns. */
export const relayOn = <R>(
  table: Effect.Effect<Table, never, R>,
  intervalMillis: number,
  beside: (env: Environment) => Effect.Effect<void, never, R> = () => Effect.void
) => {
  const fork = (loop: Effect.Effect<void, never, R>) =>
    Effect.forkScoped(Effect.interruptible(untraced(Requests.outside(loop))))
  const wake: Effect.Effect<void, never, R | CurrentGround | Scope.Scope> = Effect.gen(function*() {
    const ground = yield* CurrentGround
    const node = yield* ground.node
    // a test that passes days would poll millions of times, so it calls `flush` instead
    if (ground.isCheck || node.env.tasks.isOnTestClock) return
    const isOwner = yield* Deferred.make<void>()
    yield* fork(poll(node, yield* table, intervalMillis, isOwner))
    yield* fork(Effect.zipRight(Deferred.await(isOwner), beside(node.env)))
  })
  const behavior = Relay.on((self) => ({
    Wake: (state) => Effect.as(wake, state),
    Identify: (state) => {
      const token = state.token || draftOf(self).actor.epoch.env.unique()
      return reply(token, { ...state, token })
    },
    Take: (state) =>
      Effect.gen(function*() {
        const answer = yield* Effect.orDie(answered(untraced(take(yield* table, draftOf(self), state.listed))))
        return reply(answer, answer.batch.length === 0 ? state : { ...state, listed: answer.batch })
      })
  }))
  const attachment: Attachment = {
    servicesOn: (ground) => Context.make(CurrentGround, ground),
    inbox,
    insteadOfDiscard: "To stop a message that waits in the inbox, delete its row"
  }
  return { ...behavior, attachment }
}

export const behaviorOf = (intervalMillis: number) =>
  relayOn(
    Effect.map(SqlClient, tableOf),
    intervalMillis,
    (env) => Effect.flatMap(SqlClient, (sql) => sweepRegularly(env, sql))
  )

/** The client that the node has. One that only calls may have none, and then uses that of the running fiber. */
const clientOf = (env: Environment): Effect.Effect<SqlClient | undefined> =>
  Effect.gen(function*() {
    const ofNode = yield* Effect.async<Option.Option<SqlClient>>((resume) => {
      if (env.tasks.run(Effect.serviceOption(SqlClient), resume) === undefined) resume(Exit.succeed(Option.none()))
    })
    return Option.getOrUndefined(Option.isSome(ofNode) ? ofNode : yield* Effect.serviceOption(SqlClient))
  })

export const insert = (sql: SqlClient, body: string) => Effect.asVoid(query(sql, insertion.join("$1"), [body]))

const inbox: Inbox = {
  figuresOf,
  join: (env, type, id, message) =>
    Effect.gen(function*() {
      const sql = yield* clientOf(env)
      if (sql === undefined || !isOpenOn(sql, yield* Effect.context<never>())) return false
      yield* Effect.orDie(insert(sql, yield* bodyOf(type, id, yield* message)))
      return true
    }),
  transact: (env, activity) =>
    Effect.flatMap(
      clientOf(env),
      // only a host runs activities, and its layer requires the client
      (sql) => withFiber((fiber) => exactlyOnce(sql!, runningIn(fiber)!, null, activity))
    )
}
