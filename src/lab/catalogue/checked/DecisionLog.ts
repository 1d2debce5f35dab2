/**
 * A log that decides instead of a coordinator, as an additional node of a model. It keeps the first decision that is
 * proposed, and reports it to every node that asks.
 *
 * It stands for a replicated state machine, so claims that need it to be up mean "while a majority is up".
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Outbox, Protocol, Types } from "../../../core/Protocol.js"
import type { Hosted } from "../../../protocols/two-phase-commit/Application.js"
import { own } from "../../../protocols/two-phase-commit/Application.js"
import type { Decision } from "../../../protocols/two-phase-commit/Durable.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Message } from "../../../protocols/two-phase-commit/Types.js"

interface Verdict {
  readonly transaction: TxId
  readonly decision: Decision
  readonly participants: ReadonlyArray<NodeId>
}

interface Propose extends Verdict {
  readonly _tag: "Propose"
}

interface Settled extends Verdict {
  readonly _tag: "Settled"
}

type Plain = Hosted<null, null, never>

/** The vocabulary of nodes that may ask a log. */
export type Words = Types<{
  state: Plain["state"] & { readonly verdict?: Verdict | undefined }
  message: Message<null> | Propose | Settled
  timer: Plain["timer"]
  request: Plain["request"]
  reply: Plain["reply"]
  event: Plain["event"]
  record: Plain["record"] | { readonly verdict: Verdict }
  durable: Plain["durable"] & { readonly verdict?: Verdict | undefined }
}>

/**
 * Sends the proposals of a node to the log, and passes its answers on.
 *
 * @internal
 */
export const asking = (protocol: Protocol<Plain>, log: NodeId): Protocol<Words> => {
  const through = (out: Outbox<Words>): Outbox<Plain> => ({
    send: (to, message) => out.send(to, message),
    reply: (id, reply) => {
      if (id !== own) out.reply(id, reply)
    },
    emit: (event) => {
      out.emit(event)
      if (event._tag !== "Proposed") return
      const { decision, participants, transaction } = event
      out.send(log, { _tag: "Propose", transaction, decision, participants })
    },
    now: out.now,
    persist: (record) => out.persist(record),
    setTimer: (timer, min, max) => out.setTimer(timer, min, max),
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label)
  })
  return {
    name: protocol.name,
    durable: {
      empty: protocol.durable!.empty,
      fold: (durable, record) => "verdict" in record ? durable : protocol.durable!.fold(durable, record)
    },
    start: (self, durable, out) => protocol.start(self, durable, through(out)),
    onMessage: (state, from, message, out) => {
      if (message._tag === "Propose") return state
      return message._tag === "Settled"
        ? protocol.onRequest!(state, own, message, through(out))
        : protocol.onMessage(state, from, message, through(out))
    },
    onTimer: (state, timer, out) => protocol.onTimer!(state, timer, through(out)),
    onRequest: (state, id, request, out) => protocol.onRequest!(state, id, request, through(out)),
    onDurable: (state, durable, out) => protocol.onDurable!(state, durable, through(out))
  }
}

/**
 * Returns the protocol of the log, for one transaction.
 *
 * @internal
 */
export const log = (protocol: Protocol<Words>): Protocol<Words> => ({
  name: "decision log",
  durable: {
    empty: protocol.durable!.empty,
    fold: (durable, record) => "verdict" in record ? { ...durable, verdict: record.verdict } : durable
  },
  start: (self, durable, out) => ({ ...protocol.start(self, durable, out), verdict: durable.verdict }),
  onMessage: (state, from, message, out) => {
    if (message._tag !== "Propose") return state
    const { decision, participants, transaction } = message
    const verdict = state.verdict ?? { transaction, decision, participants }
    if (state.verdict === undefined) out.persist({ verdict })
    out.send(from, { _tag: "Settled", ...verdict })
    return state.verdict === undefined ? { ...state, verdict } : state
  }
})
