/**
 * Known bugs of two-phase commit, each planted as a wrapper around the protocol: `synod check two-phase-commit-protocol
 * --mutant NAME`, `synod simulate two-phase-commit --bug NAME`.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import * as Durable from "../../../protocols/two-phase-commit/Durable.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import { coordinatorOf } from "../../../protocols/two-phase-commit/TxId.js"
import type { Message, State, Words } from "../../../protocols/two-phase-commit/Types.js"

/**
 * Changes a protocol, for any kind of work.
 *
 * @since 0.1.0
 * @category models
 */
export type Wrap = <W>(protocol: Protocol<Words<W>>) => Protocol<Words<W>>

/** A protocol whose disk loses some records. */
const forgetting = (isLost: (record: Durable.Record) => boolean): Wrap => (protocol) => ({
  ...protocol,
  durable: {
    empty: Durable.empty,
    fold: (durable, record) => isLost(record) ? durable : Durable.fold(durable, record)
  }
})

/** A protocol that receives changed messages, or misses some. */
const hearing =
  (hear: <W>(message: Message<W>, state: State, from: NodeId) => Message<W> | undefined): Wrap => (protocol) => ({
    ...protocol,
    onMessage: (state, from, message, out) => {
      const heard = hear(message, state, from)
      return heard === undefined ? state : protocol.onMessage(state, from, heard, out)
    }
  })

/** A coordinator that does not answer a vote on a finished transaction. */
const forgetful: Wrap = hearing((message, state) =>
  message._tag === "Vote" && !state.rounds.has(message.transaction) ? undefined : message
)

/** A protocol without one of its timers. */
const untimed = (name: "resend" | "inquire"): Wrap => (protocol) => ({
  ...protocol,
  onTimer: (state, timer, out) => timer[0] === name ? state : protocol.onTimer!(state, timer, out)
})

/** An outbox that sends messages in another way. */
const sending = <W>(out: Outbox<Words<W>>, send: Outbox<Words<W>>["send"], now = send): Outbox<Words<W>> => ({
  send,
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  now: { send: now, reply: (id, reply) => out.now.reply(id, reply), emit: (event) => out.now.emit(event) },
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  choose: (n, label) => out.choose(n, label)
})

/** A protocol with a changed outbox in every handler that sends. */
const through = (other: <W>(out: Outbox<Words<W>>) => Outbox<Words<W>>): Wrap => (protocol) => ({
  ...protocol,
  onMessage: (state, from, message, out) => protocol.onMessage(state, from, message, other(out)),
  onRequest: (state, id, request, out) => protocol.onRequest!(state, id, request, other(out)),
  onTimer: (state, timer, out) => protocol.onTimer!(state, timer, other(out))
})

/** Messages of a kind do not wait for the disk. */
const hasty = (isHasty: (message: Message<unknown>) => boolean): Wrap =>
  through((out) =>
    sending(
      out,
      (to, message) => isHasty(message) ? out.now.send(to, message) : out.send(to, message),
      (to, message) => out.now.send(to, message)
    )
  )

const withDurable = <W>(state: State<W>, durable: Partial<Durable.Durable>): State<W> => ({
  ...state,
  durable: { ...state.durable, ...durable }
})

/** Returns a participant whose vote is still missing, instead of the one that votes again. */
const another = (state: State, from: NodeId, transaction: TxId): NodeId => {
  const round = state.rounds.get(transaction)
  return round?.votes.has(from) === true
    ? [...round.questions.keys()].find((one) => !round.votes.has(one)) ?? from
    : from
}

/**
 * A bug: its description, and how it is planted.
 *
 * @since 0.1.0
 * @category models
 */
export interface Bug {
  readonly name: string
  readonly bug: string
  readonly wrap: Wrap
}

/**
 * All bugs, in the order in which a list shows them.
 *
 * @since 0.1.0
 * @category constants
 */
export const bugs: ReadonlyArray<Bug> = [
  {
    name: "no-is-yes",
    bug: "the coordinator counts every vote as a yes",
    wrap: hearing((message) => message._tag === "Vote" ? { ...message, vote: "yes" } : message)
  },
  {
    name: "yes-is-no",
    bug: "the coordinator counts every vote as a no",
    wrap: hearing((message) => message._tag === "Vote" ? { ...message, vote: "no" } : message)
  },
  {
    name: "counts-votes-twice",
    bug: "a repeated vote counts for another participant",
    wrap: (protocol) => ({
      ...protocol,
      onMessage: (state, from, message, out) =>
        protocol.onMessage(
          state,
          message._tag === "Vote" ? another(state, from, message.transaction) : from,
          message,
          out
        )
    })
  },
  {
    name: "abort-in-doubt",
    bug: "a participant that waits long for the decision aborts alone",
    wrap: (protocol) => ({
      ...protocol,
      onTimer: (state, timer, out) => {
        const [name, transaction] = timer
        return name === "inquire" && state.durable.prepared.has(transaction)
          ? protocol.onMessage(
            state,
            coordinatorOf(transaction),
            { _tag: "Decision", transaction, decision: "abort" },
            out
          )
          : protocol.onTimer!(state, timer, out)
      }
    })
  },
  {
    name: "forget-promise",
    bug: "a participant's yes is not on its disk",
    wrap: forgetting((record) => record._tag === "Prepared")
  },
  {
    name: "forget-commit",
    bug: "the coordinator's commit is not on its disk",
    wrap: forgetting((record) => record._tag === "Commit")
  },
  {
    name: "forget-outcome",
    bug: "a participant's outcome is not on its disk",
    wrap: forgetting((record) => record._tag === "Outcome")
  },
  {
    name: "forget-epoch",
    bug: "a coordinator that restarts gives its transactions ids that it has used before",
    wrap: forgetting((record) => record._tag === "Epoch")
  },
  {
    name: "hasty-vote",
    bug: "a yes leaves before it is on the disk",
    wrap: hasty((message) => message._tag === "Vote")
  },
  {
    name: "hasty-commit",
    bug: "the decision leaves before it is on the disk",
    wrap: hasty((message) => message._tag === "Decision")
  },
  {
    name: "unlogged-refusal",
    bug: "a participant that refuses when a peer asks does not write it down",
    wrap: (protocol) => ({
      ...protocol,
      onMessage: (state, from, message, out) => {
        const isRefusal = message._tag === "Inquire" && coordinatorOf(message.transaction) !== state.self.id &&
          !state.durable.prepared.has(message.transaction)
        const next = protocol.onMessage(
          state,
          from,
          message,
          isRefusal
            ? { ...sending(out, out.send.bind(out), out.now.send.bind(out.now)), persist: () => undefined }
            : out
        )
        return isRefusal ? { ...next, durable: state.durable } : next
      }
    })
  },
  {
    name: "refuses-after-restart",
    bug:
      "a participant that restarted refuses a transaction on which it may have voted; a vote of a participant with nothing to commit is not written down",
    wrap: (protocol) => ({
      ...protocol,
      onMessage: (state, from, message, out) =>
        protocol.onMessage(
          state,
          from,
          message._tag === "Inquire" ? { ...message, life: state.epoch } : message,
          out
        )
    })
  },
  {
    name: "no-vote-timeout",
    bug: "the coordinator asks for a vote once, and waits without end",
    wrap: (protocol) => ({
      ...protocol,
      onTimer: (state, timer, out) => state.rounds.has(timer[1]) ? state : protocol.onTimer!(state, timer, out)
    })
  },
  {
    name: "no-inquiry",
    bug: "a participant in doubt does not ask, and a late vote is not answered",
    wrap: (protocol) => untimed("inquire")(forgetful(protocol))
  },
  {
    name: "silent-coordinator",
    bug: "the coordinator answers no inquiry, and sends a decision once",
    wrap: (protocol) =>
      untimed("resend")(hearing((message) => message._tag === "Inquire" ? undefined : message)(forgetful(protocol)))
  },
  {
    name: "answers-before-recovery",
    bug: "a coordinator that restarts answers inquiries before it has read its log",
    wrap: (protocol) => ({
      ...protocol,
      onMessage: (state, from, message, out) => {
        if (message._tag !== "Inquire" || state.epoch === 1) return protocol.onMessage(state, from, message, out)
        const unread = withDurable(state, { commits: new Map(), ended: [] })
        protocol.onMessage(unread, from, message, out)
        return state
      }
    })
  },
  {
    name: "error-after-commit",
    bug: "when an acknowledgement is late the client is told that the transaction failed",
    wrap: (protocol) => ({
      ...protocol,
      onTimer: (state, timer, out) => {
        const [name, transaction] = timer
        if (name !== "resend" || !state.deliveries.has(transaction)) return protocol.onTimer!(state, timer, out)
        out.emit({ _tag: "Concluded", transaction, decision: "abort" })
        return { ...state, deliveries: Durable.without(state.deliveries, transaction) }
      }
    })
  },
  {
    name: "runs-again",
    bug: "a transaction that has ended runs again when it is requested again",
    wrap: (protocol) => ({
      ...protocol,
      onRequest: (state, id, request, out) =>
        protocol.onRequest!(
          request._tag === "Begin" && !state.rounds.has(request.transaction)
            ? { ...withDurable(state, { commits: new Map(), ended: [] }), begun: 0 }
            : state,
          id,
          request,
          out
        )
    })
  },
  {
    name: "leaves-after-decision",
    bug: "a client that leaves aborts a transaction whose commit is already proposed to the log",
    wrap: (protocol) => ({
      ...protocol,
      onRequest: (state, id, request, out) => {
        const round = request._tag === "Leave" ? state.rounds.get(request.transaction) : undefined
        return round === undefined || request._tag !== "Leave"
          ? protocol.onRequest!(state, id, request, out)
          : protocol.onRequest!(
            { ...state, rounds: Durable.set(state.rounds, request.transaction, { ...round, isProposed: false }) },
            id,
            request,
            out
          )
      }
    })
  }
]
