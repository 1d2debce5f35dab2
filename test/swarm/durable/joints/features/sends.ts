/** Sends between actors. The model lists what each actor has sent. `passing.ts` judges their order. */
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Plan, type Step } from "../Plan.js"
import type { Replay } from "../Replay.js"

export const sendAction = (next: Plan): Action => ({
  text: `send plan ${next.id} to ${next.actor}`,
  changes: "send",
  perform: ({ release, self, step }) => self.send(release.type, next.actor, release.messageOf(next.id, step.id))
})

/** The sends of one feature, each of which must arrive. */
export const sendsOf = ({ design: { actors }, history }: Run) => {
  /** For each message, the step that has sent it. */
  const model = new Model<Plan, Step>("never")
  const all = (replay: Replay) => actors.flatMap((actor) => [...model.after(replay.lastOf(actor))])
  return {
    model,
    all,
    send: (next: Plan): Action => ({ ...sendAction(next), expect: (step) => void model.draft.set(next, step) }),
    missing: (replay: Replay): Iterable<string> =>
      all(replay).flatMap(([plan, by]) =>
        replay.successesOf(by.plan).some(({ id }) => replay.successesOf(plan, id).length === 0) &&
          !history.isDiscarded(plan)
          ? [`${describe(plan)} has not arrived`]
          : []
      )
  }
}

const begin = (run: Run): Part => {
  const { design: { actors }, script } = run
  const { all, missing, model, send } = sendsOf(run)
  return {
    model,
    missing,
    draw: (plan) => {
      const receiver = script.draws.pick(actors)
      return Array.from({ length: script.draws.pick([1, 1, 2]) }, () => send(script.child(plan, receiver, "send")))
    },
    isInUse: ({ actor, after, before }, replay) =>
      all(replay).some(([plan, by]) =>
        (by.plan.actor === actor || plan.actor === actor) && by.id <= before.id &&
        (replay.stepOf(plan)?.id ?? Infinity) >= after.id
      )
  }
}

export const sends: Feature = {
  name: "sends",
  share: 0.7,
  laws: {
    "crash": "The sends of committed steps arrive once and in order, and those of lost steps never do.",
    "handover": "The next owner continues the sends of its actors, once and in order.",
    "sleep": "A send leaves a sender that sleeps, and wakes its receiver.",
    "deletion": "The sends of a deleted actor still arrive, and a send to it finds the initial state.",
    "pause": "Sends to a paused actor wait, and arrive in order after the resume.",
    "retry": "A resent message takes effect once, and the other sends keep their order.",
    "deploy": "A send of the earlier release arrives once at the new one.",
    "rollback": "A send of the later release arrives once at the earlier one.",
    "restore": "A send that was under way during the backup arrives exactly once.",
    "full store": "A send waits for room, and is neither lost nor passed.",
    "slow commit": "No send leaves before its step is durable."
  },
  begin
}
