/**
 * A bank with two-phase commit. Each node keeps accounts, and clients transfer money between them. The rules of atomic
 * commit are checked after every step, and the sum of all accounts at the end: transfers must not create or destroy
 * money.
 *
 * A client without an answer repeats its question or abandons the transaction. Each client is the only one of its
 * coordinator, so that transaction ids grow.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Application, Hosted } from "../../../protocols/two-phase-commit/Application.js"
import { hosted } from "../../../protocols/two-phase-commit/Application.js"
import type { Decision } from "../../../protocols/two-phase-commit/Durable.js"
import * as Store from "../../../protocols/two-phase-commit/Store.js"
import { protocol } from "../../../protocols/two-phase-commit/TwoPhaseCommit.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import type { Event, Reply, Request } from "../../../protocols/two-phase-commit/Types.js"
import type { Client, ClientApi, Member, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import { bugs } from "../checked/TwoPhaseCommitBugs.js"

type Work = ReadonlyArray<Store.Operation>

/**
 * @since 0.1.0
 * @category models
 */
export type Vocabulary = Hosted<Work, Store.Store, Store.Record>

/**
 * `accounts` is the number of accounts at each node and defaults to 2. `bug` is one of `TwoPhaseCommitBugs`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  readonly accounts?: number
  readonly bug?: string
}

/** The initial balance of each account. */
const opening = 100

const times = { voteTimeout: 400, resendInterval: 60, inquireInterval: 60, maxInterval: 480 }

const bank = (accounts: number): Application<Work, Store.Store, Store.Record> => ({
  empty: Array.from({ length: accounts }, (_, i) => `account ${i}`).reduce(
    (store, key) => ({ ...store, values: store.values.set(key, String(opening)) }),
    Store.empty
  ),
  fold: Store.fold,
  prepare: (store, transaction, operations) => {
    if (Store.holder(store, transaction, operations) !== undefined) return undefined
    const writes = Store.evaluate(store, operations)
    return typeof writes === "string"
      ? { vote: "no", refusal: { detail: writes } }
      : { vote: "yes", record: { _tag: "Held", transaction, writes } }
  },
  decide: (store, transaction, decision) =>
    store.held.has(transaction) ? { _tag: "Released", transaction, decision } : undefined
})

/**
 * Returns the scenario `two-phase-commit`. Throws a `RangeError` for an unknown bug.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (shape: Shape): Scenario<Vocabulary> => {
  const { accounts = 2, bug, nodes: count } = shape
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const planted = bugs.find(({ name }) => name === bug)
  if (bug !== undefined && planted === undefined) throw new RangeError(`no bug of two-phase commit is called ${bug}`)
  const bare = protocol<Work>(times)
  const whole = hosted(planted?.wrap(bare) ?? bare, bank(accounts))
  return {
    name: "two-phase-commit",
    parameters: { nodes: count, ...(shape.accounts === undefined ? {} : { accounts }), ...(bug && { bug }) },
    nodes,
    protocol: () => whole,
    session: () => session(count, accounts),
    leads: ({ commit }) => commit.rounds.size > 0,
    digest: (message) => TxIds.partsOf(message.transaction).sequence * 16 + message._tag.length
  }
}

/** The decisions of all nodes on each transaction. Two different decisions are a violation. */
class Verdicts {
  private readonly all = new Map<TxId, { readonly decision: Decision; readonly by: string }>()
  hasCommitted = false
  broken: { readonly property: string; readonly detail: string } | undefined

  say(transaction: TxId, decision: Decision, by: string): void {
    const before = this.all.get(transaction)
    if (decision === "commit") this.hasCommitted = true
    if (before === undefined) this.all.set(transaction, { decision, by })
    else if (before.decision !== decision && this.broken === undefined) {
      this.broken = {
        property: "AC1",
        detail: `${transaction}: ${before.decision} by ${before.by}, ${decision} by ${by}`
      }
    }
  }

  hear(node: NodeId, event: Event<Work>): void {
    if (event._tag === "Decided") this.say(event.transaction, event.decision, `participant ${node}`)
    if (event._tag === "Concluded") this.say(event.transaction, event.decision, `coordinator ${node}`)
  }
}

const session = (nodes: number, accounts: number): Session<Vocabulary> => {
  const verdicts = new Verdicts()
  const answered = { count: 0 }
  let doubts: ReadonlySet<string> | undefined
  const held = (members: ReadonlyArray<Member<Vocabulary>>) =>
    members.flatMap(({ durable, id }) =>
      [...durable.commit.prepared.keys()].map((transaction) => `${transaction} at ${id}`)
    )
  return {
    clients: Array.from(
      { length: nodes },
      (_, i) => (api: ClientApi<Vocabulary>) => new Customer(api, api.nodes[i]!, accounts, verdicts, answered)
    ),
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
      const found: Array<{ readonly property: string; readonly detail: string }> = []
      const [doubt] = held(members)
      if (doubt !== undefined) found.push({ property: "AC5", detail: `in doubt at the end: ${doubt}` })
      const total = members.flatMap(({ durable }) => [...durable.application.values])
        .reduce((sum, [, value]) => sum + Number(value), 0)
      const due = nodes * accounts * opening
      if (total !== due) {
        found.push({
          property: "Money",
          detail: `the sum of all accounts was ${due} at the start, and is ${total} at the end`
        })
      }
      if (answered.count > 50 && !verdicts.hasCommitted) {
        found.push({ property: "Progress", detail: `none of ${answered.count} transfers was committed` })
      }
      const open = members.find(({ durable }) => durable.commit.commits.size > 0)
      if (open !== undefined) {
        found.push({
          property: "Truncation",
          detail: `${open.id} still sends the decision of a transaction that has ended`
        })
      }
      return found
    }
  }
}

/** A client that transfers money from one node to another, one transfer at a time, through one coordinator. */
class Customer implements Client<Vocabulary> {
  private epoch = 1
  private sequence = 0
  private request: (Request<Work> & { readonly _tag: "Begin" }) | undefined
  private tries = 0

  constructor(
    private readonly api: ClientApi<Vocabulary>,
    private readonly coordinator: NodeId,
    private readonly accounts: number,
    private readonly verdicts: Verdicts,
    private readonly answered: { count: number }
  ) {}

  onWake(): void {
    if (this.request !== undefined) return this.api.ask(this.coordinator, this.request, 1_000)
    if (this.api.isClosing()) return
    const { nodes } = this.api
    const from = this.api.choose(nodes.length, "from")
    const to = (from + 1 + this.api.choose(Math.max(1, nodes.length - 1), "to")) % nodes.length
    const account = () => `account ${this.api.choose(this.accounts, "account")}`
    const amount = 1 + this.api.choose(60, "amount")
    const take: Store.Operation = { _tag: "Add", key: account(), amount: -amount, least: 0 }
    const give: Store.Operation = { _tag: "Add", key: account(), amount }
    const work = from === to
      ? [{ node: nodes[from]!, work: [take, give] }]
      : [{ node: nodes[from]!, work: [take] }, { node: nodes[to]!, work: [give] }]
    const transaction = TxIds.make(this.coordinator, this.epoch, ++this.sequence)
    this.request = { _tag: "Begin", transaction, work }
    this.tries = 0
    this.api.ask(this.coordinator, this.request, 1_000)
  }

  onReply(reply: Reply | undefined, state: Vocabulary["state"] | undefined): void {
    const { request } = this
    if (state !== undefined && state.commit.epoch !== this.epoch) {
      this.epoch = state.commit.epoch
      this.sequence = 0
    }
    if (reply === undefined && request !== undefined && ++this.tries < 3) {
      // repeats the question, or abandons the transaction and later asks for its result
      if (this.api.choose(3, "leave") > 0) return this.api.sleep(50)
      return this.api.ask(this.coordinator, { _tag: "Leave", transaction: request.transaction }, 1_000)
    }
    if (reply?._tag === "Noted") return this.api.sleep(20)
    if (request !== undefined && (reply?._tag === "Committed" || reply?._tag === "Aborted")) {
      this.verdicts.say(
        request.transaction,
        reply._tag === "Committed" ? "commit" : "abort",
        "the answer to its client"
      )
      this.answered.count++
    }
    this.request = undefined
    this.api.sleep(this.api.choose(40, "think"))
  }
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = (given: Parameters): Scenario<Vocabulary> | string => {
  const { accounts, bug, nodes, ...rest } = given
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return `${unknown}: is not a parameter of two-phase-commit`
  if (!isCount(nodes, 9)) return `nodes: must be an integer from 1 to 9, got ${JSON.stringify(nodes)}`
  if (accounts !== undefined && !isCount(accounts, 1_000)) {
    return `accounts: must be an integer from 1 to 1000, got ${JSON.stringify(accounts)}`
  }
  if (bug !== undefined && !bugs.some(({ name }) => name === bug)) {
    return `bug: unknown name ${JSON.stringify(bug)}`
  }
  return make({
    nodes,
    ...(accounts === undefined ? {} : { accounts }),
    ...(bug === undefined ? {} : { bug: String(bug) })
  })
}

const isCount = (value: unknown, most: number): value is number =>
  // `Number.isInteger` checked that it is a number
  Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most
