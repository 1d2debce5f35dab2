/** A call of the joints never reaches its timeout, so without this the engine would never repeat one that has taken effect. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { DurableActors } from "../../../../durable/DurableActors.js"
import { OutcomeUnknown } from "../../../../services/ReplicatedStateMachine.js"
import type { Stage } from "../../Setting.js"

export const lostAnswer = "a workflow loses an answer"

/** Lets a host lose this share of the answers of executions, queues, rate limits and ledgers, until the faults end. */
export const losingAnswers = ({ count, draws, isHealed, tell }: Stage, share: number) =>
  Layer.effectDiscard(Effect.map(DurableActors, ({ caller }) => {
    const call = caller.call.bind(caller)
    caller.call = (outgoing) =>
      Effect.tap(call(outgoing), () => {
        if (isHealed() || outgoing.callee?.startsWith("Workflow") !== true || !draws.chance(share)) return Effect.void
        count(lostAnswer)
        tell(`an answer of ${outgoing.callee} is lost`)
        return Effect.fail(new OutcomeUnknown({ reason: "Deadline" }))
      })
  }))
