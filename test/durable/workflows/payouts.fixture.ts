/** A node that pays out from wallets through a provider. Orders and webhooks reach it through its gateway. */
import { Effect, Layer, Option, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { appendFileSync } from "node:fs"
import { createServer } from "node:http"
import process from "node:process"
import { Actor, ActorNode, DurableActor, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { rules } from "../gateway/desk.js"
import { listening } from "../gateway/listening.js"

export interface Settings {
  readonly id: string
  readonly peers: Record<string, string>
  readonly data: string
  /** The second release starts version 2 of the workflow, which also books a bonus. */
  readonly release: 1 | 2
  readonly provider: string
  /** The file in which each activity notes its beginning. It outlasts a kill. */
  readonly journal: string
}

const { journal, provider, release, ...settings } = JSON.parse(process.argv[2]!) as Settings

/** A wallet books whatever it gets, so only the engine keeps a booking from being made twice. */
class Book extends Actor.Message("Book", { line: Schema.String }) {}
class Lines extends Actor.Request("Lines", { success: Schema.Array(Schema.String) }) {}
const Wallet = DurableActor.make("Wallet", {
  messages: [Book, Lines],
  state: Schema.Array(Schema.String),
  initial: () => []
})
const WalletLive = Wallet.on({
  Book: (lines, { line }) => [...lines, line],
  Lines: (lines) => Actor.reply(lines, lines)
})

const First = Workflow.make("Payout", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String,
  error: Schema.String
})
const Second = First.annotate(ActorWorkflows.Version, 2)
const Payout = release === 1 ? First : Second
const Settlement = DurableDeferred.make("Settlement", { success: Schema.String })

const payout = (version) => ({ id }) =>
  Effect.gen(function*() {
    const book = (what) =>
      Effect.orDie(
        Effect.flatMap(
          DurableActor.ref(Wallet, `${id % 16}`),
          (wallet) => DurableActor.tell(wallet, new Book({ line: `${what} ${id}` }), { once: what })
        )
      )
    const activity = (name, work = book(name)) =>
      Activity.make({
        name,
        execute: Effect.suspend(() => (appendFileSync(journal, `${name} ${id}\n`), Effect.asVoid(work)))
      })
    const send = Effect.gen(function*() {
      yield* book("fee")
      const headers = { "idempotency-key": yield* Activity.idempotencyKey("send") }
      const body = JSON.stringify({ id, node: settings.id, token: yield* DurableDeferred.token(Settlement) })
      const post = Effect.tryPromise(async (signal) =>
        (await fetch(provider, { method: "POST", headers, body, signal })).text()
      )
      yield* Effect.orDie(Effect.retry(post, { times: 5 }))
    })
    yield* Workflow.withCompensation(activity("hold"), () => activity("refund"))
    yield* activity("send", send)
    const outcome = yield* DurableDeferred.raceAll({
      name: "outcome",
      success: Schema.String,
      error: Schema.Never,
      effects: [
        DurableDeferred.await(Settlement),
        Effect.as(DurableClock.sleep({ name: "deadline", duration: "3 days" }), "expired")
      ]
    })
    if (outcome !== "paid") return yield* Effect.fail(outcome)
    yield* activity("settle")
    if (version === 2) yield* activity("bonus")
    return `paid by version ${version}`
  })

class Order extends Actor.Message("Order", {}) {}
class Settled extends Actor.Message("Settled", { token: Schema.String, outcome: Schema.String }) {}
class Result extends Actor.Request("Result", { success: Schema.String }) {}
/** One for each payout. */
const Desk = DurableActor.make("Desk", { messages: [Order, Settled, Result], state: Schema.Null, initial: () => null })
const DeskLive = Desk.on((self) => ({
  Order: () => Effect.as(Payout.execute({ id: self.id }, { discard: true }), null),
  Settled: (_, { outcome, token }) => Effect.as(DurableDeferred.succeed(Settlement, { token, value: outcome }), null),
  Result: () =>
    Effect.gen(function*() {
      const found = yield* Payout.poll(yield* Payout.executionId({ id: self.id }))
      const { exit } = (Option.isOption(found) ? Option.getOrUndefined(found) : found) ?? {}
      return Actor.reply(exit === undefined ? "open" : yield* Effect.catch(exit, Effect.succeed), null)
    })
}))

const server = createServer()
const gateway = ActorGateway.make([
  DurableActor.expose(Desk, { messages: [Order, Settled, Result] }),
  DurableActor.expose(Wallet, { messages: [Lines] })
], { ...rules, limits: { maxRequestsPerSecond: 1e6 } })

const layer = Layer.unwrap(Effect.map(gateway, (app) => listening(server, app))).pipe(
  Layer.provide(First.toLayer(payout(1))),
  Layer.provide(release === 1 ? Layer.empty : Second.toLayer(payout(2))),
  Layer.provideMerge(
    ActorNode.layer([WalletLive, DeskLive, ActorWorkflows.engine()], {
      ...settings,
      secret: "shared-0123456789abcdef",
      partitions: 8
    })
  )
)

process.on("disconnect", () => process.exit(1))
const stop = new Promise((resolve) => process.on("SIGTERM", resolve))
// Effect's server stops answering before it closes, and would then wait for a request that has come in between
process.on("SIGTERM", () => setTimeout(() => server.closeAllConnections(), 1_000))
const program = Effect.gen(function*() {
  yield* DurableActors.ready
  process.send!(server.address().port)
  yield* Effect.promise(() => stop)
})
await Effect.runPromise(Effect.provide(program, layer))
process.exit(0)
