// Effect's workflows on durable actors, in virtual time: a signal, a timeout with a compensation, and a restart.
import { Activity, DurableClock, DurableDeferred, Workflow } from "@effect/workflow"
import { Effect, Layer, Schema } from "effect"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as TestCluster from "synod/lab/testing/TestCluster"

class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
const Wallet = DurableActor.make("Wallet", { messages: [Add], state: Schema.Int, initial: () => 100 })
  .on({ Add: (balance, { amount }) => Actor.reply(balance + amount, balance + amount) })
const add = (amount: number) =>
  Effect.orDie(Effect.flatMap(DurableActor.ref(Wallet, "ann"), DurableActor.ask(new Add({ amount }))))

const Payout = Workflow.make({
  name: "Payout",
  payload: { id: Schema.String, amount: Schema.Int },
  idempotencyKey: ({ id }) => id,
  success: Schema.String,
  error: Schema.String
}).annotate(ActorWorkflows.Version, 2)
const Settled = DurableDeferred.make("settled", { success: Schema.Boolean })

const payouts = Payout.toLayer(({ amount }) =>
  Effect.gen(function*() {
    yield* Activity.make({ name: "debit", execute: Effect.asVoid(add(-amount)) }).pipe(
      Workflow.withCompensation(() => Activity.make({ name: "refund", execute: Effect.asVoid(add(amount)) }))
    )
    const timeout = Effect.as(DurableClock.sleep({ name: "timeout", duration: "2 minutes" }), false)
    const effects = [DurableDeferred.await(Settled), timeout] as const
    const isPaid = yield* DurableDeferred.raceAll({ name: "end", success: Schema.Boolean, error: Schema.Never, effects })
    if (!isPaid) return yield* Effect.fail("not paid")
    return (yield* ActorWorkflows.patched("receipt")) ? "paid, with a receipt" : "paid"
  })
)
const main = Layer.provideMerge(payouts, ActorNode.layer([Wallet, ActorWorkflows.engine()], { partitions: 2 }))

const [settled, forgotten] = [{ id: "settled", amount: 30 }, { id: "forgotten", amount: 5 }]
const waiting = Effect.map(ActorWorkflows.list({ workflow: "Payout", status: "waiting" }), ({ items }) => items.length)
const settle = Effect.flatMap(
  DurableDeferred.tokenFromPayload(Settled, { workflow: Payout, payload: settled }),
  (token) => DurableDeferred.succeed(Settled, { token, value: true })
)

const story = Effect.gen(function*() {
  const { nodes: { a } } = yield* TestCluster.make(main, { nodes: ["a"] })
  for (const payload of [settled, forgotten]) yield* a.run(Payout.execute(payload, { discard: true }))
  yield* TestCluster.eventually(a.run(Effect.filterOrFail(waiting, (count) => count === 2)), { within: "1 minute" })
  const lines = [`while both wait: ${yield* a.run(add(0))}`]
  yield* a.restart()
  yield* a.run(settle)
  for (const payload of [settled, forgotten, settled]) {
    lines.push(`${payload.id}: ${yield* a.run(Effect.merge(Payout.execute(payload)))}`)
  }
  return [...lines, `in the end: ${yield* a.run(add(0))}`, `waiting: ${yield* a.run(waiting)}`].join("\n")
})

console.log(await Effect.runPromise(Effect.flatMap(Deterministic.run(Effect.scoped(story), { seed: 1 }), ({ exit }) => exit)))
/* prints
while both wait: 65
settled: paid, with a receipt
forgotten: not paid
settled: paid, with a receipt
in the end: 70
waiting: 0
*/
