/** A payout that waits for the webhook of its provider, and refunds the customer after three days without it. */
import { Effect, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Actor, DurableActor } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { ActorCheck } from "synod/lab"

export class Refund extends Actor.Message("Refund") {}
export const Wallet = DurableActor.make("Wallet", { messages: [Refund], state: Schema.Int, initial: () => 0 })
  .on({ Refund: (refunds) => refunds + 1 })
export const refund = Effect.orDie(
  Effect.flatMap(DurableActor.ref(Wallet, "ann"), DurableActor.tell(new Refund(), { once: "refund" }))
)

const Payout = Workflow.make("Payout", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id,
  success: Schema.String
})
const Paid = DurableDeferred.make("paid")
const transfers = ActorCheck.table<string>("transfers")

const decide = (id: string, status: string) => transfers.update(id, (present) => present ?? status)

const layerOf = (cancels: boolean) =>
  Payout.toLayer(({ id }) =>
    Effect.gen(function*() {
      const first = yield* DurableDeferred.raceAll({
        name: "webhook",
        success: Schema.String,
        error: Schema.Never,
        effects: [
          Effect.as(DurableDeferred.await(Paid), "paid"),
          Effect.as(DurableClock.sleep({ name: "deadline", duration: "3 days" }), "late")
        ]
      })
      if (first === "paid") return "paid"
      const cancel = Effect.map(decide(id, "cancelled"), (earlier) => earlier !== "paid")
      if (cancels && !(yield* Activity.make({ name: "cancel", success: Schema.Boolean, execute: cancel }))) {
        return "paid"
      }
      yield* Activity.make({ name: "refund", execute: refund })
      return "refunded"
    })
  )

const provider = Effect.gen(function*() {
  if ((yield* decide("p1", "paid")) !== undefined) return
  const token = yield* DurableDeferred.tokenFromPayload(Paid, { workflow: Payout, payload: { id: "p1" } })
  yield* DurableDeferred.succeed(Paid, { token, value: undefined })
})

const isPaid = ({ entriesOf }: ActorCheck.View) => entriesOf(transfers).some(([, status]) => status === "paid")

/** Unless it `cancels` the transfer first, the provider may still pay after the refund. */
export const payoutCheck = (cancels: boolean, options = {}) =>
  ActorCheck.make({
    actors: [Wallet, ActorWorkflows.engine()],
    services: layerOf(cancels),
    timeout: "10 minutes", // it counts real time, also on a busy machine
    clients: { shop: Payout.execute({ id: "p1" }, { discard: true }), provider },
    always: { "ann gets her money at most once": (view) => view.stateOf(Wallet, "ann") + Number(isPaid(view)) <= 1 },
    atEnd: {
      "the result is true": (view) => view.executionsOf(Payout)[0]?.result === (isPaid(view) ? "paid" : "refunded")
    },
    sometimes: { "ann gets a refund": ({ stateOf }) => stateOf(Wallet, "ann") === 1 },
    ...options
  })
