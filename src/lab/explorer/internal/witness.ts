/**
 * Observes the effects of an event. A state alone does not show who sent a message, or which reply a client received.
 *
 * The semantics also tries events that do not happen, to see which others are possible. So the effects are collected in
 * the history of the resulting state, which has only those of the event itself.
 */
import { encode } from "../../../core/Canonical.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Event } from "../../model/Event.js"
import type { Envelope, System, SystemModel } from "../../model/SystemModel.js"
import * as Transitions from "../../model/Transitions.js"
import type { Operation } from "../Trace.js"
import * as Value from "../Value.js"
import type { Messages } from "./messages.js"

/** What nodes and clients did in one event. */
export interface Effects<P extends Vocabulary> {
  readonly sent: ReadonlyArray<Envelope<P["message"]>>
  readonly delivered: ReadonlyArray<Envelope<P["message"]>>
  /** `reply` is undefined if a crash has ended the request. */
  readonly answers: ReadonlyArray<{ readonly client: string; readonly reply: Value.Value | undefined }>
}

export const effectsOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  before: System<P, H>,
  event: Event<P>
): Effects<P> => {
  const none: Effects<P> = { sent: [], delivered: [], answers: [] }
  const answer = (effects: Effects<P>, client: number, reply: Value.Value | undefined): Effects<P> => ({
    ...effects,
    answers: [...effects.answers, { client: clientName(client), reply }]
  })
  const watched = widest<P, H, Effects<P>>(model, {
    initial: none,
    onDeliver: (effects, envelope) => ({ ...effects, delivered: [...effects.delivered, envelope] }),
    onSend: (effects, envelope) => ({ ...effects, sent: [...effects.sent, envelope] }),
    onReply: (effects, client, reply) => answer(effects, client, Value.of(reply)),
    onLost: (effects, client) => answer(effects, client, undefined)
  })
  return Transitions.apply(watched, { ...before, history: none }, event).history
}

/**
 * Returns the model with this history, and with every event that a check of it can take. A run may come from a check of
 * other claims, and only those about progress make all losses a step.
 */
export const widest = <P extends Vocabulary, H, G>(
  model: SystemModel<P, H>,
  history: SystemModel<P, G>["history"]
): SystemModel<P, G> => ({
  ...model,
  history,
  boundary: () => true, // with one, a message can be ignored or lost in the most states
  properties: [{ name: "progress", kind: "noDeadlock", done: () => true }]
})

export const clientName = (client: number): string => `client ${client}`

/** Records operations. A client has one open request at a time, so a reply belongs to its latest one. */
export const operate = <P extends Vocabulary>(
  operations: Array<Operation>,
  { answers }: Effects<P>,
  event: Event<P>,
  step: number
): void => {
  if (event._tag === "Request") {
    operations.push({
      client: clientName(event.client),
      request: `${Value.gist(Value.of(event.request))} at ${event.node}`,
      reply: undefined,
      invoked: step,
      returned: undefined,
      isViolation: false
    })
  }
  for (const { client, reply } of answers) {
    const at = operations.findLastIndex((operation) => operation.client === client)
    const open = operations[at]
    if (open === undefined) continue
    operations[at] = reply === undefined
      ? { ...open, reply: "unknown: the node crashed" }
      : { ...open, reply: Value.gist(reply), returned: step }
  }
}

/** Updates the messages with the effects of an event. */
export const follow = <P extends Vocabulary, H>(
  messages: Messages,
  { delivered, sent }: Effects<P>,
  event: Event<P>,
  before: System<P, H>,
  after: System<P, H>,
  step: number
): void => {
  switch (event._tag) {
    case "Deliver":
      messages.take(event.envelope, step, "delivered")
      break
    case "Ignore":
      messages.take(event.envelope, step, "ignored")
      break
    case "Drop":
      messages.take(event.envelope, step, "lost")
      break
    case "Duplicate":
      messages.copy(event.envelope, step)
      break
    case "Round": {
      const taken = new Set(delivered.map((envelope) => encode(envelope)))
      for (const envelope of before.network) {
        const isTaken = taken.has(encode(envelope))
        const isUp = event.parts.some((part) => part._tag === "Step" && part.node === envelope.to)
        messages.take(envelope, step, isTaken ? "delivered" : isUp ? "ignored" : "lost")
      }
      break
    }
    default:
  }
  for (const envelope of sent) messages.send(envelope, step)
  messages.reconcile(after.network, step, event._tag === "Tick" ? "ignored" : "lost")
}
