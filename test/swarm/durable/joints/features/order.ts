/**
 * The order of a sender's messages across failures. Its actions make a send that fails, often with later ones behind it. In a
 * third of the runs the type has strict order.
 */
import type { Feature, Part, Run } from "../Feature.js"
import { judgeDiscards, judgeOrder, judgeWithdrawals } from "../passing.js"
import type { Plan } from "../Plan.js"
import { isStrict } from "../setting.js"
import { sendsOf } from "./sends.js"

/** A run draws no more failing sends than this. With strict order, each holds the next one back for seconds. */
const maxFailing = 4

const begin = (run: Run): Part => {
  const { design, history, script, script: { draws } } = run
  const { all, missing, model, send } = sendsOf(run)
  let drawn = 0
  const failingSend = (plan: Plan, receiver: string): Plan => {
    drawn++
    const failing = Object.assign(script.plain(receiver, "send", plan), { mayDie: true })
    if (draws.chance(0.5)) failing.isBroken = true
    else failing.crashes = script.lastingCrashes("send")
    return failing
  }
  return {
    model,
    missing,
    draw: (plan) => {
      // a dead letter would come back at no fixed time in a script that runs twice
      if (design.isRepeated || drawn >= maxFailing || draws.chance(0.6)) return []
      const failing = failingSend(plan, draws.pick(design.actors))
      const later = Array.from(
        { length: draws.pick([0, 0, 1, 2]) },
        () =>
          drawn < maxFailing && draws.chance(0.3)
            ? failingSend(plan, failing.actor)
            : script.child(plan, failing.actor, "send")
      )
      return [failing, ...later].map(send)
    },
    stall: (plan) =>
      drawn + 2 > maxFailing ? [] : [failingSend(plan, plan.actor), failingSend(plan, plan.actor)].map(send),
    judge: (replay) => [judgeOrder, judgeWithdrawals, judgeDiscards].flatMap((judge) => [...judge(run, replay)]),
    isInUse: ({ actor, after }, replay) =>
      all(replay).some(([plan]) =>
        plan.actor === actor && plan.mayDie && (replay.stepOf(plan)?.id ?? 0) >= after.id &&
        history.steps.some((step) => step.plan === plan && step.id < after.id)
      )
  }
}

export const order: Feature = {
  name: "order",
  share: 0.5,
  laws: {
    "crash": "The next owner knows what has passed a dead letter, and still holds the sends behind a strict one.",
    "handover": "A failed send keeps its place and its record when its receiver moves.",
    "sleep": "A message that wakes its actor is recorded as passing a dead letter, or waits behind a strict one.",
    "deletion": "The deletion of the receiver neither frees the later sends nor clears the record of a dead letter.",
    "pause": "A dead letter that is retried during a pause still comes before the later sends.",
    "retry": "A retry needs force exactly if later messages have passed, and one without force keeps the order.",
    "deploy": "The new release keeps the order behind a send that has failed in the earlier one.",
    "rollback": "The earlier release keeps the order behind a send that has failed in the later one.",
    "restore": "A dead letter of the backup keeps its record, and a strict one still holds the later sends.",
    "full store": "No message passes a dead letter without a record because the store has no room for it.",
    "slow commit": "A retry does not overtake a later message whose step is not durable yet."
  },
  declare: ({ variant }) => isStrict(variant) ? {} : { order: "relaxed" },
  begin
}
