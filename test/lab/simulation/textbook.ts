/** Small protocols from the textbooks, each in a correct form and with a well-known bug. */
import * as NodeId from "synod/core/NodeId"
import type * as Protocol from "synod/core/Protocol"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as SystemModel from "synod/lab/model/SystemModel"
import * as Workload from "synod/lab/model/Workload"

export type Form = "correct" | "buggy"

const a = NodeId.make("a")
const b = NodeId.make("b")
const c = NodeId.make("c")
const nodes = [a, b, c]

const ignoring = { onSend: <H>(history: H) => history, onDeliver: <H>(history: H) => history }

/** A history of the replies, in their order. */
const replies = <R>() => ({
  ...ignoring,
  initial: [] as ReadonlyArray<R>,
  onReply: (seen: ReadonlyArray<R>, _: number, reply: R) => [...seen, reply]
})

type Outbox = Protocol.Types<{
  state: boolean
  message: "mail" | "thanks"
  timer: "post"
  request: "send"
  reply: "queued"
  record: boolean
  durable: boolean
}>

/** A sender confirms a mail, and posts it until it is acknowledged. The bug: it confirms without writing it. */
export const outbox = (form: Form) =>
  SystemModel.make<Outbox, { readonly isQueued: boolean; readonly hasArrived: boolean }>({
    name: "outbox",
    nodes: [a, b],
    protocol: {
      name: "outbox",
      durable: { empty: false, fold: (_, isPending) => isPending },
      start: (_, isPending, out) => {
        if (isPending) out.setTimer("post", 10)
        return isPending
      },
      onRequest: (_, id, __, out) => {
        if (form === "correct") out.persist(true)
        out.reply(id, "queued")
        out.setTimer("post", 10)
        return true
      },
      onTimer: (isPending, _, out) => {
        if (!isPending) return false
        out.send(b, "mail")
        out.setTimer("post", 10)
        return true
      },
      onMessage: (_, from, message, out) => {
        if (message === "mail") out.send(from, "thanks")
        return false
      }
    },
    network: NetworkModel.set(),
    faults: { crashes: 1, restarts: 1 },
    clients: [Workload.script<Outbox>([a], ["send"])],
    history: {
      ...ignoring,
      initial: { isQueued: false, hasArrived: false },
      onReply: (seen) => ({ ...seen, isQueued: true }),
      onDeliver: (seen) => ({ ...seen, hasArrived: true })
    },
    properties: [{
      name: "a queued mail arrives",
      kind: "leadsTo",
      from: ({ history }) => history.isQueued,
      to: ({ history }) => history.hasArrived
    }]
  })

interface Vote {
  readonly ballot: number
  readonly value: string
}
interface Acceptor {
  readonly promised: number
  readonly vote: Vote | null
}
interface Attempt extends Vote {
  readonly id: Protocol.RequestId
  readonly awaits: "Promise" | "Accepted"
  readonly answers: { readonly [node: string]: Vote | null }
}
type Synod = Protocol.Types<{
  state: Acceptor & { readonly index: number; readonly attempt: Attempt | null }
  message:
    | { readonly _tag: "Prepare"; readonly ballot: number }
    | { readonly _tag: "Accept"; readonly ballot: number; readonly value: string }
    | { readonly _tag: "Promise" | "Accepted"; readonly ballot: number; readonly vote: Vote | null }
  request: string
  reply: string
  record: Acceptor
  durable: Acceptor
}>

/** Paxos with two proposers, which try once. The bug: an acceptor does not write its promises. */
export const paxos = (form: Form) =>
  SystemModel.make<Synod, ReadonlyArray<string>>({
    name: "paxos",
    nodes,
    protocol: {
      name: "paxos",
      durable: { empty: { promised: 0, vote: null }, fold: (_, acceptor) => acceptor },
      start: ({ id }, acceptor) => ({ ...acceptor, index: nodes.indexOf(id), attempt: null }),
      onRequest: (state, id, value, out) => {
        const ballot = 10 * (Math.floor(state.promised / 10) + 1) + state.index
        for (const node of nodes) out.send(node, { _tag: "Prepare", ballot })
        return { ...state, attempt: { id, ballot, value, awaits: "Promise", answers: {} } }
      },
      onMessage: (state, from, message, out) => {
        const { ballot } = message
        if (message._tag === "Prepare" || message._tag === "Accept") {
          if (ballot < state.promised) return state
          const vote = message._tag === "Accept" ? { ballot, value: message.value } : state.vote
          if (message._tag === "Accept" || form === "correct") out.persist({ promised: ballot, vote })
          out.send(from, { _tag: message._tag === "Accept" ? "Accepted" : "Promise", ballot, vote })
          return { ...state, promised: ballot, vote }
        }
        const { attempt } = state
        if (attempt?.ballot !== ballot || attempt.awaits !== message._tag) return state
        const answers = { ...attempt.answers, [from]: message.vote }
        if (Object.keys(answers).length < 2) return { ...state, attempt: { ...attempt, answers } }
        if (message._tag === "Accepted") {
          out.reply(attempt.id, attempt.value)
          return { ...state, attempt: null }
        }
        const votes = Object.values(answers).flatMap((vote) => vote ?? []).toSorted((x, y) => y.ballot - x.ballot)
        const { value } = votes[0] ?? attempt
        for (const node of nodes) out.send(node, { _tag: "Accept", ballot, value })
        return { ...state, attempt: { ...attempt, value, awaits: "Accepted", answers: {} } }
      }
    },
    network: NetworkModel.ordered(),
    faults: { crashes: 1, restarts: 1 },
    clients: [Workload.script<Synod>([a], ["left"]), Workload.script<Synod>([b], ["right"])],
    history: replies<string>(),
    properties: [{ name: "agreement", kind: "always", holds: ({ history }) => new Set(history).size <= 1 }]
  })

type Poll = Protocol.Types<{
  state: {
    readonly round: number
    readonly open: { readonly id: Protocol.RequestId; readonly topic: string; readonly ayes: Array<string> } | null
  }
  message:
    | { readonly _tag: "Ask"; readonly round: number; readonly topic: string }
    | { readonly _tag: "Answer"; readonly round: number; readonly isAye: boolean }
  timer: "close"
  request: string
  reply: string
  record: number
  durable: number
}>

/** A motion passes if both voters agree in time, and `c` is against taxes. The bug: a late vote counts in the next poll. */
export const poll = (form: Form) =>
  SystemModel.make<Poll, ReadonlyArray<string>>({
    name: "poll",
    nodes,
    protocol: (self) => ({
      name: "poll",
      durable: { empty: 0, fold: (_, round) => round },
      start: (_, round) => ({ round, open: null }),
      onRequest: (state, id, topic, out) => {
        const round = state.round + 1
        out.persist(round)
        for (const voter of [b, c]) out.send(voter, { _tag: "Ask", round, topic })
        out.setTimer("close", 100)
        return { round, open: { id, topic, ayes: [] } }
      },
      onTimer: (state, _, out) => {
        if (state.open !== null) out.reply(state.open.id, "rejected")
        return { ...state, open: null }
      },
      onMessage: (state, from, message, out) => {
        const { open, round } = state
        if (message._tag === "Ask") {
          out.send(from, { _tag: "Answer", round: message.round, isAye: self !== c || message.topic !== "taxes" })
          return state
        }
        if (open === null || open.ayes.includes(from) || (form === "correct" && message.round !== round)) return state
        if (message.isAye && open.ayes.length === 0) return { round, open: { ...open, ayes: [from] } }
        out.reply(open.id, message.isAye ? open.topic : "rejected")
        return { round, open: null }
      }
    }),
    network: NetworkModel.ordered(),
    clients: [Workload.script<Poll>([a], ["parks", "taxes"])],
    history: replies<string>(),
    properties: [{ name: "a veto holds", kind: "always", holds: ({ history }) => !history.includes("taxes") }]
  })

interface Access {
  readonly id: Protocol.RequestId
  readonly phase: "Get" | "Set"
  readonly value: number
  readonly heard: ReadonlyArray<string>
}
type Register = Protocol.Types<{
  state: { readonly value: number; readonly access: Access | null }
  message: {
    readonly _tag: Access["phase"]
    readonly id: Protocol.RequestId
    readonly value: number
    readonly isAnswer: boolean
  }
  request: "write" | "read"
  reply: number
}>

/** The register of Attiya, Bar-Noy and Dolev, which is written once. The bug: a read does not write its value back. */
export const register = (form: Form) =>
  SystemModel.make<Register, ReadonlyArray<number>>({
    name: "register",
    nodes,
    protocol: {
      name: "register",
      start: () => ({ value: 0, access: null }),
      onRequest: (state, id, request, out) => {
        const access: Access = request === "write"
          ? { id, phase: "Set", value: 1, heard: [] }
          : { id, phase: "Get", value: 0, heard: [] }
        for (const node of nodes) out.send(node, { _tag: access.phase, id, value: access.value, isAnswer: false })
        return { ...state, access }
      },
      onMessage: (state, from, { _tag, id, isAnswer, value }, out) => {
        if (!isAnswer) {
          const newest = Math.max(state.value, value)
          out.send(from, { _tag, id, value: newest, isAnswer: true })
          return { ...state, value: newest }
        }
        const { access } = state
        if (access?.id !== id || access.phase !== _tag || access.heard.includes(from)) return state
        const found = _tag === "Get" ? Math.max(access.value, value) : access.value
        if (access.heard.length === 0) return { ...state, access: { ...access, value: found, heard: [from] } }
        if (_tag === "Set" || form === "buggy") {
          out.reply(id, found)
          return { ...state, access: null }
        }
        for (const node of nodes) out.send(node, { _tag: "Set", id, value: found, isAnswer: false })
        return { ...state, access: { id, phase: "Set", value: found, heard: [] } }
      }
    },
    network: NetworkModel.unordered(),
    clients: [Workload.script<Register>([a], ["write"]), Workload.script<Register>([b, c], ["read", "read", "read"])],
    history: { ...replies<number>(), onReply: (seen, client, value) => client === 1 ? [...seen, value] : seen },
    properties: [{
      name: "reads do not go back",
      kind: "always",
      holds: ({ history }) => !history.join("").includes("10")
    }]
  })

type Commit = Protocol.Types<{
  state: { readonly yes: ReadonlyArray<string>; readonly isPrepared: boolean }
  message: "prepare" | "yes" | "commit"
  request: "begin"
  reply: "begun"
  event: "commits" | "has no such transaction"
  record: true
  durable: boolean
}>

/** The commit path of two-phase commit. The bug: a participant does not write its vote. */
export const commit = (form: Form) =>
  SystemModel.make<Commit, ReadonlyArray<string>>({
    name: "commit",
    nodes,
    protocol: {
      name: "commit",
      durable: { empty: false, fold: () => true },
      start: (_, isPrepared) => ({ yes: [], isPrepared }),
      onRequest: (state, id, _, out) => {
        for (const node of [b, c]) out.send(node, "prepare")
        out.reply(id, "begun")
        return state
      },
      onMessage: (state, from, message, out) => {
        if (message === "commit") {
          out.emit(state.isPrepared ? "commits" : "has no such transaction")
          return state
        }
        if (message === "prepare") {
          if (form === "correct") out.persist(true)
          out.send(from, "yes")
          return { ...state, isPrepared: true }
        }
        if (state.yes.includes(from)) return state
        if (state.yes.length === 1) { for (const node of [b, c]) out.send(node, "commit") }
        return { ...state, yes: [...state.yes, from] }
      }
    },
    network: NetworkModel.ordered(),
    faults: { crashes: 1, restarts: 1 },
    clients: [Workload.script<Commit>([a], ["begin"])],
    history: { ...ignoring, initial: [], onEmit: (seen, _, event) => [...seen, event] },
    properties: [{
      name: "all commit",
      kind: "always",
      holds: ({ history }) => history.every((one) => one === "commits")
    }]
  })

type Lease = Protocol.Types<{
  /** The last epoch that the node has granted or stored. */
  state: number
  message: { readonly _tag: "Acquire" | "Granted" | "Write"; readonly epoch: number }
  timer: "expire"
  request: "work"
  reply: "started"
  event: number
  record: number
  durable: number
}>

/** Node `c` grants a lock when the last lease has expired, and stores the holders' writes. The bug: it checks no epoch. */
export const lease = (form: Form) =>
  SystemModel.make<Lease, ReadonlyArray<number>>({
    name: "lease",
    nodes: [...nodes, NodeId.make("store")],
    protocol: (self) => ({
      name: "lease",
      durable: { empty: 0, fold: (_, epoch) => epoch },
      start: (_, epoch) => epoch,
      onRequest: (epoch, id, _, out) => {
        out.send(c, { _tag: "Acquire", epoch })
        out.reply(id, "started")
        return epoch
      },
      onMessage: (last, from, { _tag, epoch }, out) => {
        if (_tag === "Granted") {
          out.send(NodeId.make("store"), { _tag: "Write", epoch })
          return last
        }
        if (self === c && last === 0) {
          out.persist(1)
          out.send(from, { _tag: "Granted", epoch: 1 })
          return 1
        }
        if (self === c) {
          out.setTimer("expire", 100)
          return last
        }
        if (form === "correct" && epoch < last) return last
        out.persist(epoch)
        out.emit(epoch)
        return epoch
      },
      onTimer: (last, _, out) => {
        out.persist(last + 1)
        out.send(b, { _tag: "Granted", epoch: last + 1 })
        return last + 1
      }
    }),
    network: NetworkModel.ordered(),
    clients: [Workload.script<Lease>([a], ["work"]), Workload.script<Lease>([b], ["work"])],
    history: { ...ignoring, initial: [], onEmit: (seen, _, epoch) => [...seen, epoch] },
    properties: [{
      name: "no write of an old holder",
      kind: "always",
      holds: ({ history }) => history.every((epoch, i) => epoch >= (history[i - 1] ?? 0))
    }]
  })

type Payment = Protocol.Types<{
  /** At the payer, whether it waits for a receipt. At the bank, whether it has booked the payment. */
  state: boolean
  message: "pay" | "receipt"
  timer: "again"
  request: "pay"
  reply: "sent"
  event: "booked"
  record: true
  durable: boolean
}>

/** A payer repeats a payment until it has a receipt. The bug: the bank does not recognize a repetition. */
export const payment = (form: Form) =>
  SystemModel.make<Payment, number>({
    name: "payment",
    nodes: [a, b],
    protocol: {
      name: "payment",
      durable: { empty: false, fold: () => true },
      start: (_, isBooked) => isBooked,
      onRequest: (_, id, __, out) => {
        out.send(b, "pay")
        out.setTimer("again", 500)
        out.reply(id, "sent")
        return true
      },
      onTimer: (isWaiting, _, out) => {
        if (!isWaiting) return false
        out.send(b, "pay")
        out.setTimer("again", 500)
        return true
      },
      onMessage: (isBooked, from, message, out) => {
        if (message === "receipt") return false
        if (!isBooked || form === "buggy") {
          out.persist(true)
          out.emit("booked")
        }
        out.send(from, "receipt")
        return true
      }
    },
    network: NetworkModel.ordered({ lossy: true }),
    clients: [Workload.script<Payment>([a], ["pay"])],
    history: { ...ignoring, initial: 0, onEmit: (bookings) => bookings + 1 },
    properties: [{ name: "booked at most once", kind: "always", holds: ({ history }) => history <= 1 }]
  })

type Bracha = Protocol.Types<{
  state: { readonly votes: ReadonlyArray<string>; readonly said: ReadonlyArray<string>; readonly value: number | null }
  message: { readonly kind: "init" | "echo" | "ready"; readonly value: number }
}>

/** Bracha's reliable broadcast on four nodes, of which the first is the sender. */
export const bracha = (form: "correct" | "counts a vote twice" | "delivers at two readies" | "believes the sender") => {
  const nodes = ["a", "b", "c", "d"].map(NodeId.make)
  const values = (system: SystemModel.System<Bracha, unknown>) =>
    system.nodes.filter(({ up }) => up).map(({ state }) => state.value)
  return SystemModel.make<Bracha, unknown>({
    name: "bracha",
    nodes,
    network: NetworkModel.unordered(),
    history: { initial: null, onSend: (seen) => seen, onDeliver: (seen) => seen },
    protocol: {
      name: "bracha",
      start: ({ id }, _, out) => {
        if (id === nodes[0]) { for (const node of nodes) out.send(node, { kind: "init", value: 0 }) }
        return { votes: [], said: [], value: null }
      },
      onMessage: (state, from, { kind, value }, out) => {
        const isInit = kind === "init" && from === nodes[0]
        if (form === "believes the sender") return isInit ? { ...state, value: state.value ?? value } : state
        const vote = `${kind} ${value} ${from}`
        if (state.votes.includes(vote) && form !== "counts a vote twice") return state

        const votes = [...state.votes, vote]
        const count = (of: string) => votes.filter((other) => other.startsWith(`${of} ${value} `)).length
        const next = isInit ? "echo" : count("echo") >= 3 || count("ready") >= 2 ? "ready" : undefined
        const isNew = next !== undefined && !state.said.includes(next)
        if (isNew) { for (const node of nodes) out.send(node, { kind: next, value }) }
        const delivers = count("ready") >= (form === "delivers at two readies" ? 2 : 3)
        return {
          votes,
          said: isNew ? [...state.said, next] : state.said,
          value: state.value ?? (delivers ? value : null)
        }
      }
    },
    properties: [
      {
        name: "agreement",
        kind: "always",
        holds: (system) => new Set(values(system).filter((value) => value !== null)).size <= 1
      },
      {
        name: "totality",
        kind: "eventuallyAlways",
        holds: (system) => new Set(values(system).map((value) => value === null)).size <= 1
      }
    ]
  })
}

type Announcement = Protocol.Types<{
  state: string
  message: string
  request: null
  reply: null
  record: string
  durable: string
}>

/** A coordinator announces a commit. After a restart it announces what its disk has, or else an abort. */
export const announcement = (form: Form) => {
  const nodes = ["coordinator", "p", "q"].map(NodeId.make)
  const participants = nodes.slice(1)
  return SystemModel.make<Announcement, unknown>({
    name: "announcement",
    nodes,
    network: NetworkModel.ordered(),
    faults: { crashes: 1, restarts: 1 },
    history: { initial: null, onSend: (seen) => seen, onDeliver: (seen) => seen },
    clients: [Workload.script<Announcement>([nodes[0]!], [null])],
    protocol: {
      name: "announcement",
      durable: { empty: "none", fold: (_, record) => record },
      start: ({ id }, durable, out) => {
        const decision = durable === "commit" ? "commit" : "abort"
        if (id === nodes[0] && durable !== "none") { for (const to of participants) out.send(to, decision) }
        return durable
      },
      onRequest: (_, __, ___, out) => {
        out.persist(form === "correct" ? "commit" : "begun")
        for (const to of participants) out.send(to, "commit")
        return "commit"
      },
      onMessage: (state, _, decision, out) => {
        if (state !== "none") return state
        out.persist(decision)
        return decision
      }
    },
    properties: [{
      name: "atomic",
      kind: "always",
      holds: ({ nodes: [, p, q] }) => p!.durable === q!.durable || [p!.durable, q!.durable].includes("none")
    }]
  })
}

type Retry = Protocol.Types<{
  state: { readonly attempt: number; readonly answered: number | null }
  message: { readonly kind: "ask" | "answer"; readonly attempt: number }
  timer: "retry"
}>

/** A node asks two others, and asks again after 1.5 s. Only an answer to its last attempt may count. */
export const retry = (form: Form) => {
  const nodes = ["a", "b", "c"].map(NodeId.make)
  const ask = (attempt: number, out: Protocol.Outbox<Retry>): Retry["state"] => {
    for (const to of nodes.slice(1)) out.send(to, { kind: "ask", attempt })
    out.setTimer("retry", 1_500)
    return { attempt, answered: null }
  }
  return SystemModel.make<Retry, unknown>({
    name: "retry",
    nodes,
    network: NetworkModel.ordered(),
    history: { initial: null, onSend: (seen) => seen, onDeliver: (seen) => seen },
    protocol: {
      name: "retry",
      start: ({ id }, _, out) => id === nodes[0] ? ask(1, out) : { attempt: 0, answered: null },
      onTimer: (state, _, out) => state.answered === null ? ask(state.attempt + 1, out) : state,
      onMessage: (state, from, { attempt, kind }, out) => {
        if (kind === "ask") out.send(from, { kind: "answer", attempt })
        const isStale = form === "correct" && attempt !== state.attempt
        return kind === "ask" || isStale || state.answered !== null ? state : { ...state, answered: attempt }
      }
    },
    properties: [{
      name: "the answer is fresh",
      kind: "always",
      holds: ({ nodes: [a] }) => !a!.up || a!.state.answered === null || a!.state.answered === a!.state.attempt
    }]
  })
}
