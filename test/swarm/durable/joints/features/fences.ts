/**
 * The fences of outside clients. This file makes the calls that a gateway makes for them, each with its place in the client's order.
 * The model has the highest fence of each client and user.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import { call, targetOf } from "../../../../../src/durable/actors/internal/calls/calls.js"
import { type ClientOrder, originOfOrdered } from "../../../../../src/durable/actors/internal/rows/origins.js"
import { together } from "../../../workloads/callers.js"
import type { Failure } from "../Clients.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Plan } from "../Plan.js"
import { caller } from "../setting.js"
import type { Answer, Declined } from "../Specimen.js"

interface Order extends ClientOrder {
  readonly user: string | undefined
}

const senders = [{ client: "one", user: undefined }, { client: "one", user: "ann" }, { client: "two", user: "ann" }]

const senderOf = ({ client, user }: Order): string => `${client} of ${user ?? "nobody"}`

const begin = ({ clients, design, fleet, history, script, stage }: Run): Part => {
  const model = new Model<string, number>("never")
  const orders = new Map<Plan, Order>()
  /** For each call that a fence has stopped, the number of the last step that had begun before it. */
  const stopped: Array<{ readonly actor: string; readonly sender: string; readonly since: number }> = []
  const pass = (order: Order): Action => ({
    text: `pass as call ${order.number} of ${senderOf(order)}${order.isFence ? ", with a fence" : ""}`,
    perform: () => "in order",
    expect: () => order.number < (model.draft.get(senderOf(order)) ?? 0) ? "behind a fence" : "in order"
  })
  const fence = (order: Order): Action => ({
    text: "set the fence",
    perform: () => undefined,
    expect: () => void model.draft.set(senderOf(order), order.number)
  })
  /** A refusal need not wait for the commit of the fence, so each run of a handler counts. */
  const onStop = (plan: Plan, order: Order, since: number): void => {
    stopped.push({ actor: plan.actor, sender: senderOf(order), since })
    const isDeserved = history.steps.some(({ plan: earlier }) => {
      const other = earlier.actor === plan.actor ? orders.get(earlier) : undefined
      return other?.isFence === true && senderOf(other) === senderOf(order) && other.number > order.number
    })
    if (!isDeserved) stage.violation("a fence stops only the earlier calls of its client", describe(plan))
  }
  const attempt = (plan: Plan, order: Order) =>
    fleet.at(caller, ({ messageOf, type }) =>
      Effect.flatMap(DurableActors, (node) => {
        const origin = originOfOrdered(`${order.client}.${order.number}${order.isFence ? ".fence" : ""}`)
        const [target, since] = [targetOf(node, type, plan.actor), history.clock]
        const ask = call(target, messageOf(plan.id, 0), "ask", { caller: order.user }, { outsideOrigin: origin })
        // the internal call does not know the types of its message
        return Effect.match(ask as Effect.Effect<Answer, Declined | Failure>, {
          onSuccess: (answer) => clients.accept(plan, answer, "success"),
          onFailure: (error) => {
            if (error._tag === "Declined") return clients.accept(plan, error, "failure")
            if (!error.message.includes("a later call of its client")) return clients.explain(plan, error, since)
            onStop(plan, order, since)
            return { answer: undefined }
          }
        })
      }))
  const send = (actor: string, order: Order): Effect.Effect<unknown> => {
    const plan = Object.assign(script.plain(actor, "ask"), { stamps: script.draws.chance(0.6) })
    plan.actions = [pass(order), ...order.isFence ? [fence(order)] : []]
    orders.set(plan, order)
    return clients.repeat(
      Effect.map(Effect.suspend(() => attempt(plan, order)), Option.getOrElse(() => "again" as const))
    )
  }
  let highest = 0
  return {
    model,
    // the numbers are close to each other, and a burst arrives in any order
    probe: (actor) => {
      if (design.isRepeated) return undefined
      const { draws } = script
      const usual = draws.pick(senders)
      highest += 2
      return together(Array.from({ length: draws.between(2, 4) }, () => {
        const order = { number: Math.max(0, highest - draws.between(0, 4)), isFence: draws.chance(0.5) }
        const sender = draws.chance(0.75) ? usual : draws.pick(senders)
        return Effect.delay(send(actor, { ...sender, ...order }), draws.size(1, design.tempo))
      }))
    },
    // each fence must have lasted to the end
    audit: Effect.suspend(() => {
      const fences = [...orders].filter(([, { isFence, number }]) => isFence && number > 0)
      const last = new Map(fences.map((one) => [`${one[0].actor} ${senderOf(one[1])}`, one]))
      const late = [...last.values()].map(([{ actor }, order]) =>
        send(actor, { ...order, number: order.number - 1, isFence: false })
      )
      return Effect.as(together(late), undefined)
    }),
    isInUse: ({ actor, after, before }) =>
      stopped.some((one) => one.actor === actor && one.since >= after.id && model.after(before).has(one.sender))
  }
}

export const fences: Feature = {
  name: "fences",
  share: 0.25,
  laws: {
    "crash": "The next owner refuses the calls behind a committed fence, and no others.",
    "handover": "A fence moves with its actor, and an owner that gets the actor back knows the newer fences.",
    "sleep": "An actor that has slept refuses the calls behind its fences.",
    "deletion": "The fences of a deleted actor remain, so a late call does not create it again.",
    "pause": "A call that was refused as paused has set no fence, and a pause removes none.",
    "retry": "A fence outlasts the retry of a dead letter, and does not stop it.",
    "deploy": "The new release keeps the fences of the earlier one.",
    "rollback": "The earlier release keeps the fences of the later one.",
    "restore": "A fence of the backup still refuses the earlier calls of its client.",
    "full store": "A call that was refused as full has set no fence, and a full store loses none.",
    "slow commit": "A late call does not pass a fence whose step is not durable yet."
  },
  begin
}
