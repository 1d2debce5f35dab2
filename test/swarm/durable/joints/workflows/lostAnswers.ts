/** A call of the joints never reaches its timeout, so without this the engine would never repeat one that has taken effect. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import type { MailboxItem } from "../../../../../src/durable/actors/internal/activation/types.js"
import { OutcomeUnknown } from "../../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Stage } from "../../Setting.js"

export const lostAnswer = "a workflow loses an answer"

/** Lets a host lose this share of the answers of executions, queues, rate limits and ledgers, until the faults end. */
export const losingAnswers = ({ count, draws, isHealed, tell }: Stage, share: number) =>
  Layer.effectDiscard(Effect.map(DurableActors, ({ caller, hosting }) => {
    // a run calls only after a refusal or a move. This stands for such a call that arrives late, behind a later request
    const [offer, held] = [hosting.offer.bind(hosting), new Map<string, MailboxItem>()]
    hosting.offer = (epoch, type, id, item) => {
      offer(epoch, type, id, item)
      const late = held.get(id)
      if (isHealed() || !type.startsWith("Workflow")) return
      if (late !== undefined && draws.chance(0.3) && held.delete(id)) offer(epoch, type, id, late)
      if (item.delivery !== undefined || item.message?.tag !== "Write" || !draws.chance(3 * share)) return
      held.set(id, Object.assign(Object.create(item), { hasEnded: false, committed: () => {}, onDeclined: () => {} }))
    }
    const call = caller.call.bind(caller)
    caller.call = (outgoing) =>
      Effect.tap(call(outgoing), () => {
        if (isHealed() || outgoing.callee?.startsWith("Workflow") !== true || !draws.chance(share)) return Effect.void
        count(lostAnswer)
        tell(`an answer of ${outgoing.callee} is lost`)
        return Effect.fail(new OutcomeUnknown({ reason: "Deadline" }))
      })
  }))
