/**
 * Transactions with Paxos Commit. Every node is a coordinator, a participant and an acceptor, and its application
 * sometimes votes no. The rules of atomic commit are checked after every step. At the end no transaction is in doubt,
 * and acceptors have removed their records.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import { protocol } from "../../../protocols/paxos-commit/PaxosCommit.js"
import type { Event, Reply, State, Words } from "../../../protocols/paxos-commit/Words.js"
import type { Decision } from "../../../protocols/two-phase-commit/Durable.js"
import type { Client, ClientApi, Member, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Mutant } from "../checked/PaxosCommitBugs.js"
import { isMutant, planted } from "../checked/PaxosCommitBugs.js"

/**
 * `f` is the number of crashes that do not block the protocol. It defaults to the maximum for the number of nodes.
 * `bug` is one of `PaxosCommitBugs`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  readonly f?: number
  readonly bug?: Mutant
}

const times = { voteTimeout: 300, voteInterval: 60, leadTimeout: 80 }

/**
 * Returns the scenario `paxos-commit`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = ({ bug, f, nodes: count }: Shape): Scenario<Words> => {
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const whole = voting(planted(protocol({ f: f ?? Math.floor((count - 1) / 2), ...times }), bug))
  return {
    name: "paxos-commit",
    parameters: { nodes: count, ...(f === undefined ? {} : { f }), ...(bug && { bug }) },
    nodes,
    protocol: () => whole,
    session,
    leads: ({ open }) => [...open].some(([, { lead }]) => lead !== undefined),
    digest: ({ _tag, transaction }) => _tag.length * 4_096 + Number(transaction.split(".")[1])
  }
}

/** The id of a node's requests to itself. */
const own = requestId(0, 0)

/** Adds an application that votes immediately, with yes in seven of eight cases. */
const voting = (protocol: Protocol<Words>): Protocol<Words> => {
  const run = (out: Outbox<Words>, handle: (out: Outbox<Words>) => State): State => {
    const wanted: Array<string> = []
    const heard: Outbox<Words> = {
      send: (to, message) => out.send(to, message),
      now: out.now,
      persist: (record) => out.persist(record),
      setTimer: (timer, min, max) => out.setTimer(timer, min, max),
      cancelTimer: (timer) => out.cancelTimer(timer),
      choose: (n, label) => out.choose(n, label),
      reply: (id, reply) => {
        if (id !== own) out.reply(id, reply)
      },
      emit: (event) => {
        if (event._tag === "VoteWanted") wanted.push(event.transaction)
        out.emit(event)
      }
    }
    return wanted.reduce(
      (state, transaction) =>
        protocol.onRequest!(state, own, { _tag: "Vote", transaction, yes: out.choose(8, "vote") < 7 }, heard),
      handle(heard)
    )
  }
  return {
    ...protocol,
    onMessage: (state, from, message, out) => run(out, (out) => protocol.onMessage(state, from, message, out)),
    onRequest: (state, id, request, out) => run(out, (out) => protocol.onRequest!(state, id, request, out)),
    onTimer: (state, timer, out) => run(out, (out) => protocol.onTimer!(state, timer, out))
  }
}

type Broken = { readonly property: string; readonly detail: string }

/** The votes and decisions of all nodes. */
class Verdicts {
  private readonly decisions = new Map<string, { readonly decision: Decision; readonly by: string }>()
  private readonly votes = new Map<string, Map<NodeId, boolean>>()
  readonly participants = new Map<string, ReadonlyArray<NodeId>>()
  commits = 0
  broken: Broken | undefined

  hear(node: NodeId, event: Event): void {
    const { transaction } = event
    if (event._tag === "Voted") {
      const votes = this.votes.get(transaction) ?? new Map<NodeId, boolean>()
      if (votes.get(node) === !event.yes) this.break("Promise", `${node} sent two different votes on ${transaction}`)
      this.votes.set(transaction, votes.set(node, event.yes))
    } else if (event._tag === "Decided" || event._tag === "Concluded") {
      this.say(transaction, event.decision, `${node} (${event._tag})`)
    }
  }

  say(transaction: string, decision: Decision, by: string): void {
    const before = this.decisions.get(transaction)
    if (before !== undefined) {
      if (before.decision !== decision) {
        this.break("AC1", `${transaction}: ${before.decision} by ${before.by}, ${decision} by ${by}`)
      }
      return
    }
    this.decisions.set(transaction, { decision, by })
    if (decision === "abort") return
    this.commits++
    // a vote may have been written but not announced before a crash; a no that was announced was never a yes
    const against = this.participants.get(transaction)?.find((one) => this.votes.get(transaction)?.get(one) === false)
    if (against !== undefined) this.break("AC2", `${transaction} was committed by ${by}, although ${against} voted no`)
  }

  private break(property: string, detail: string): void {
    this.broken ??= { property, detail }
  }
}

const session = (): Session<Words> => {
  const verdicts = new Verdicts()
  const answered = { count: 0 }
  let doubts: ReadonlySet<string> | undefined
  const held = (members: ReadonlyArray<Member<Words>>) =>
    members.flatMap(({ durable, id }) => Array.from(durable.prepared, ([transaction]) => `${transaction} at ${id}`))
  return {
    clients: Array.from({ length: 3 }, (_, i) => (api: ClientApi<Words>) => new Customer(api, i, verdicts, answered)),
    operations: () => answered.count,
    onEvent: (node, event) => verdicts.hear(node, event),
    always: () => verdicts.broken,
    onHeal: () => doubts = undefined,
    eventually: [{
      property: "AC5",
      within: 3_000,
      missing: (members) => {
        const now = held(members)
        doubts ??= new Set(now)
        const stuck = now.find((one) => doubts?.has(one) === true)
        return stuck === undefined ? undefined : `in doubt since the faults ended: ${stuck}`
      }
    }],
    atEnd: (members) => {
      const [doubt] = held(members)
      const open = members.find(({ durable }) => durable.instances.size > 0)
      return [
        ...(verdicts.broken === undefined ? [] : [verdicts.broken]),
        ...(doubt === undefined ? [] : [{ property: "AC5", detail: `in doubt at the end: ${doubt}` }]),
        ...(open === undefined
          ? []
          : [{ property: "Truncation", detail: `${open.id} still stores transactions that have ended` }]),
        ...(answered.count > 50 && verdicts.commits === 0
          ? [{ property: "Progress", detail: `none of ${answered.count} transactions was committed` }]
          : [])
      ]
    }
  }
}

/** A client that starts one transaction after the other, each at a random node and with random participants. */
class Customer implements Client<Words> {
  private sequence = 0
  private transaction = ""

  constructor(
    private readonly api: ClientApi<Words>,
    private readonly index: number,
    private readonly verdicts: Verdicts,
    private readonly answered: { count: number }
  ) {}

  onWake(): void {
    if (this.api.isClosing()) return
    const { nodes } = this.api
    const first = this.api.choose(nodes.length, "participant")
    const count = 1 + this.api.choose(nodes.length, "participants")
    const participants = Array.from({ length: count }, (_, i) => nodes[(first + i) % nodes.length]!)
    this.transaction = `${this.index}.${++this.sequence}`
    this.verdicts.participants.set(this.transaction, participants)
    const coordinator = nodes[this.api.choose(nodes.length, "coordinator")]!
    this.api.ask(coordinator, { _tag: "Begin", transaction: this.transaction, participants }, 1_000)
  }

  onReply(reply: Reply | undefined): void {
    if (reply?._tag === "Decided") {
      this.verdicts.say(this.transaction, reply.decision, "the answer to its client")
      this.answered.count++
    }
    this.api.sleep(1 + this.api.choose(40, "think"))
  }
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Words> | string => {
  const { bug, f, nodes, ...rest } = given
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return `${unknown}: is not a parameter of paxos-commit`
  if (!isWhole(nodes, 1, 9)) return `nodes: must be an integer from 1 to 9, got ${JSON.stringify(nodes)}`
  const most = Math.floor((nodes - 1) / 2)
  if (f !== undefined && !isWhole(f, 0, most)) {
    return `f: must be an integer from 0 to ${most}, got ${JSON.stringify(f)}`
  }
  if (bug !== undefined && !isMutant(bug)) return `bug: unknown name ${JSON.stringify(bug)}`
  return make({ nodes, ...(f === undefined ? {} : { f }), ...(bug === undefined ? {} : { bug }) })
}

const isWhole = (value: unknown, least: number, most: number): value is number =>
  // `Number.isInteger` checked that it is a number
  Number.isInteger(value) && (value as number) >= least && (value as number) <= most
