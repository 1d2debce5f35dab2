/**
 * Two-phase commit with stores that outlive the nodes: `npm run model commitStores`. The protocol, its recovery and the
 * replicated store are the files that run in production.
 *
 * Guarantee: the work of one transaction is applied at most once, and after a commit no part of it is lost.
 * Model: a message arrives at once, unless it is one of the late ones. A call of a store is executed once, perhaps after
 * its process has ended. A node remembers the first disk that it has heard from each peer, and ignores any other. It
 * also takes no message from a peer that knows another disk of its own name. Writes are durable at once.
 */
import type { NodeId } from "../../src/core/NodeId.js"
import * as NodeIds from "../../src/core/NodeId.js"
import type { Protocol } from "../../src/core/Protocol.js"
import { Recorder } from "../../src/core/Recorder.js"
import type { Action, ActionModel } from "../../src/lab/model/ActionModel.js"
import type { Entry, ValuesOf } from "../../src/lab/model/Entry.js"
import { actionEntry, whole, word } from "../../src/lab/model/Entry.js"
import { own } from "../../src/protocols/two-phase-commit/Application.js"
import { statusOf } from "../../src/protocols/two-phase-commit/Coordinator.js"
import type { Decision } from "../../src/protocols/two-phase-commit/Durable.js"
import { empty } from "../../src/protocols/two-phase-commit/Durable.js"
import { epochsPerDisk } from "../../src/protocols/two-phase-commit/internal/epochs.js"
import { recovering } from "../../src/protocols/two-phase-commit/internal/recovery.js"
import * as Store from "../../src/protocols/two-phase-commit/ReplicatedStore.js"
import { protocol } from "../../src/protocols/two-phase-commit/TwoPhaseCommit.js"
import * as TxIds from "../../src/protocols/two-phase-commit/TxId.js"
import type { Message, Request, State, Timer, Words } from "../../src/protocols/two-phase-commit/Types.js"

const parameters = {
  participants: whole("number of participants", 1, 1, 2),
  stores: word("whether each participant has a store, or all enlist the same one", ["separate", "shared"]),
  crashes: whole("maximum number of crashes of an actor or a process", 2, 0, 3),
  failing: word("whether all nodes may crash or lose a disk, or only the last participant", ["all", "last"]),
  late: whole("maximum number of messages that arrive at any later time, or never", 1, 0, 3),
  disks: whole("maximum number of lost disks", 0, 0, 1)
}

const mutants = {
  "late-abort": "a restart aborts without a record, and the store obeys a former process",
  "foreign-abort": "a restart aborts without a record, and the store takes an abort from any node",
  "late-prepare": "the store prepares for a former process, after the commit",
  "blank-coordinator": "nodes listen to any disk of a peer, and each disk begins at epoch 1",
  "repeats-epochs": "each disk begins at epoch 1, and answers nodes that have not heard from the former one",
  "aborts-orphans": "a node on a new disk aborts what its store has prepared"
}

type Mutant = keyof typeof mutants
type Call = "prepare" | Decision

interface Node {
  readonly state: State<null>
  readonly disk: number
  readonly process: number
  readonly peerDisks: { readonly [node: string]: number }
  /** The last call of the branch that this process has in memory. */
  readonly branch: Call | undefined
}

interface Envelope {
  readonly from: NodeId
  readonly disk: number
  readonly to: NodeId
  readonly message: Message<null>
}

interface World {
  nodes: { [node: string]: Node }
  stores: { [name: string]: Store.State }
  messages: Array<Envelope>
  delayed: ReadonlyArray<Envelope>
  calls: { [label: string]: { by: NodeId; process: number; call: Call } }
  decision: Decision | undefined
  crashes: number
  late: number
  disks: number
}

type Variables = { readonly world: World }

const coordinator = NodeIds.make("c")
const bare = protocol<null>({ voteTimeout: 1, resendInterval: 1, inquireInterval: 1, maxInterval: 1 })

/** Each method changes a copy of the world. */
class Rules {
  readonly participants: ReadonlyArray<NodeId>
  readonly nodes: ReadonlyArray<NodeId>
  readonly transaction: TxIds.TxId

  constructor(private readonly values: ValuesOf<typeof parameters>, private readonly mutant: Mutant | undefined) {
    this.participants = ["p", "q"].slice(0, values.participants).map(NodeIds.make)
    this.nodes = [coordinator, ...this.participants]
    this.transaction = TxIds.make(coordinator, this.baseOf(1) + 1, 1)
  }

  private has(...bugs: ReadonlyArray<Mutant>): boolean {
    return bugs.some((bug) => bug === this.mutant)
  }

  private baseOf(disk: number): number {
    return this.has("blank-coordinator", "repeats-epochs") ? 0 : disk * epochsPerDisk
  }

  mayFail(node: NodeId): boolean {
    return this.values.failing === "all" || node === this.participants.at(-1)
  }

  storeOf(node: NodeId): string {
    return this.values.stores === "shared" ? "shared" : node
  }

  holds(world: World, node: NodeId): boolean {
    return world.stores[this.storeOf(node)]?.hosts.get(this.transaction) === node
  }

  private change(world: World, id: NodeId, changes: Partial<Node>): void {
    world.nodes[id] = { ...world.nodes[id]!, ...changes }
  }

  private call(world: World, by: NodeId, call: Call): void {
    const { branch, process } = world.nodes[by]!
    if (branch !== undefined && (branch !== "prepare" || call === "prepare")) return
    world.calls[`${call} by ${by} ${process}`] = { by, process, call }
    this.change(world, by, { branch: call })
  }

  step(
    world: World,
    id: NodeId,
    handle: (node: Protocol<Words<null>>, state: State<null>, out: Recorder<Words<null>>) => State<null>
  ): void {
    const { branch, disk, state } = world.nodes[id]!
    const holdings = {
      undecided: () => branch === "prepare" ? [this.transaction] : [],
      has: () => branch !== undefined
    }
    const out = new Recorder<Words<null>>(() => 0)
    this.change(world, id, {
      state: handle(recovering(bare, holdings, { baseAbove: () => this.baseOf(disk) }), state, out)
    })
    for (const effect of out.effects) {
      if (effect._tag === "Send") {
        const { message, to } = effect
        world.messages.push({ from: id, disk, to, message })
      } else if (effect._tag === "Emit") {
        const { event } = effect
        if (event._tag === "PrepareWanted") this.call(world, id, "prepare")
        else if (event._tag === "Decided") this.call(world, id, event.decision)
        else if (event._tag === "Concluded") world.decision = event.decision
      }
    }
  }

  ask(world: World, id: NodeId, request: Request<null>): void {
    this.step(world, id, (node, state, out) => node.onRequest!(state, own, request, out))
  }

  /** Starts a node that has lost its actor, its process or its disk. */
  start(world: World, id: NodeId, lost: "actor" | "process" | "disk"): void {
    const { disk = 0, process = 0, state } = world.nodes[id] ?? {}
    const durable = lost === "disk" ? empty : state!.durable
    const branch = this.holds(world, id) ? "prepare" : undefined
    if (lost !== "actor") this.change(world, id, { process: process + 1, branch })
    if (lost === "disk") this.change(world, id, { disk: disk + 1, peerDisks: {} })
    const isHasty = lost === "disk" ? this.has("aborts-orphans") : this.has("late-abort", "foreign-abort")
    if (isHasty && world.nodes[id]!.branch === "prepare" && durable.prepared.size === 0) this.call(world, id, "abort")
    this.step(world, id, (node, _, out) => node.start({ id, nodes: this.nodes }, durable, out))
  }

  private hears(world: World, to: NodeId, from: NodeId, disk: number): boolean {
    const peerDisks = { [from]: disk, ...world.nodes[to]!.peerDisks }
    if (this.values.disks === 0 || this.has("blank-coordinator")) return true
    const mark = world.nodes[from]!.peerDisks[to]
    if (mark !== undefined && mark !== world.nodes[to]!.disk) return false
    this.change(world, to, { peerDisks })
    return peerDisks[from] === disk
  }

  deliver(world: World, { disk, from, message, to }: Envelope): void {
    if (!this.hears(world, to, from, disk)) return
    this.step(world, to, (node, state, out) => node.onMessage(state, from, message, out))
  }

  /** Returns whether the store has obeyed. */
  private apply(world: World, { by, call, process }: World["calls"][string]): boolean {
    const { transaction } = this
    const store = world.stores[this.storeOf(by)]!
    const isAbort = call === "abort"
    const name = isAbort && this.has("foreign-abort") ? store.hosts.get(transaction) ?? by : by
    const isUnchecked = name !== by || this.has(isAbort ? "late-abort" : "late-prepare")
    const [next, { replies }] = Store.apply(store, {
      by: name,
      process: isUnchecked ? Math.max(process, store.processes?.get(name) ?? 0) : process,
      request: call === "prepare"
        ? { _tag: "Prepare", transaction, operations: [{ _tag: "Add", key: by, amount: 1 }] }
        : { _tag: "Decide", transaction, decision: call }
    }, 2)
    world.stores[this.storeOf(by)] = { ...next, revision: 0 }
    return replies[0]![1]._tag === "Done"
  }

  execute(world: World, label: string): void {
    const { [label]: made, ...others } = world.calls
    const { by, call, process } = made!
    const { transaction } = this
    const vote = this.apply(world, made!) ? "yes" : "no"
    world.calls = others
    if (world.nodes[by]!.process !== process || world.nodes[by]!.branch !== call) return
    if (call === "prepare") this.ask(world, by, { _tag: "Vote", transaction, vote })
    else if (call === "commit") this.ask(world, by, { _tag: "Done", transaction })
  }

  /** Another replica of a store asks the coordinator, whose former disk it may not know, and ends the transaction. */
  attend(world: World, by: NodeId): void {
    const status = statusOf(world.nodes[coordinator]!.state, this.transaction)
    if (status === undefined || status === "pending" || this.has("blank-coordinator")) return
    const process = world.stores[this.storeOf(by)]!.processes?.get(by) ?? 0
    this.apply(world, { by, process, call: status === "committed" ? "commit" : "abort" })
  }
}

const copy = (world: World): World => ({
  ...world,
  calls: { ...world.calls },
  messages: [...world.messages],
  nodes: { ...world.nodes },
  stores: { ...world.stores }
})

/** Delivers or delays each message of a step, and its answers. */
const flush = (rules: Rules, world: World): ReadonlyArray<Variables> => {
  const next = world.messages.shift()
  if (next === undefined) return [{ world }]
  const late = world.late === 0
    ? []
    : flush(rules, { ...copy(world), late: world.late - 1, delayed: [...world.delayed, next] })
  rules.deliver(world, next)
  return [...flush(rules, world), ...late]
}

const action = <A>(
  rules: Rules,
  name: string,
  choices: (world: World) => ReadonlyArray<A>,
  change: (world: World, choice: A) => void
): Action<Variables> => ({
  name,
  reads: ["world"],
  step: ({ world: before }) =>
    choices(before).flatMap((choice) => {
      const world = copy(before)
      change(world, choice)
      return flush(rules, world)
    })
})

const actionsOf = (rules: Rules, id: NodeId): ReadonlyArray<Action<Variables>> => [
  action(rules, `ReceiveLate(${id})`, ({ delayed }) => delayed.filter(({ to }) => to === id), (world, message) => {
    world.delayed = world.delayed.filter((other) => other !== message)
    rules.deliver(world, message)
  }),
  action(
    rules,
    `Timeout(${id})`,
    ({ nodes }): ReadonlyArray<Timer[0]> => {
      const { deliveries, doubts, rounds } = nodes[id]!.state
      return rounds.size > 0
        ? ["collect", "resend"]
        : deliveries.size > 0
        ? ["resend"]
        : doubts.size > 0
        ? ["inquire"]
        : []
    },
    (world, name) => rules.step(world, id, (node, state, out) => node.onTimer!(state, [name, rules.transaction], out))
  ),
  ...(["actor", "process", "disk"] as const).slice(id === coordinator ? 1 : 0).map((lost) => {
    const budget = lost === "disk" ? "disks" : "crashes"
    return action(
      rules,
      `Lose(${id}, ${lost})`,
      (world) => world[budget] > 0 && rules.mayFail(id) ? [id] : [],
      (world) => {
        world[budget]--
        rules.start(world, id, lost)
      }
    )
  })
]

const model = (values: ValuesOf<typeof parameters>, mutant: Mutant | undefined): ActionModel<Variables> => {
  const rules = new Rules(values, mutant)
  const { nodes, participants, transaction } = rules
  const { crashes, disks, late } = values
  const stores = Object.fromEntries(participants.map((id) => [rules.storeOf(id), Store.initial]))
  const world: World = {
    nodes: {},
    stores,
    messages: [],
    delayed: [],
    calls: {},
    decision: undefined,
    crashes,
    late,
    disks
  }
  for (const id of nodes) rules.start(world, id, "disk")
  rules.ask(world, coordinator, {
    _tag: "Begin",
    transaction,
    work: participants.map((node) => ({ node, work: null }))
  })
  const applied = (world: World, id: NodeId) => Number(world.stores[rules.storeOf(id)]!.store.store.values.get(id) ?? 0)
  const everywhere = (holds: (world: World, id: NodeId) => boolean) => ({ world }: Variables) =>
    participants.every((id) => holds(world, id))
  return {
    name: "commit-stores",
    strict: false, // a budget of 0 turns its action off
    initial: flush(rules, world),
    actions: [
      ...nodes.flatMap((id) => actionsOf(rules, id)),
      ...["prepare", "commit", "abort"].map((call) =>
        action(
          rules,
          `Store(${call})`,
          ({ calls }) => Object.keys(calls).filter((label) => label.startsWith(call)),
          (world, label) => rules.execute(world, label)
        )
      ),
      action(
        rules,
        "Attend",
        (world) => participants.filter((id) => rules.holds(world, id)),
        (world, id) => rules.attend(world, id)
      )
    ],
    properties: [
      {
        name: "a commit loses no work",
        kind: "always",
        holds: everywhere((world, id) =>
          world.decision !== "commit" || rules.holds(world, id) || applied(world, id) > 0
        )
      },
      {
        name: "only a commit applies work, and once",
        kind: "always",
        holds: everywhere((world, id) => applied(world, id) <= Number(world.decision === "commit"))
      },
      values.stores === "shared" && participants.length > 1
        ? { name: "abort possible", kind: "sometimes", holds: ({ world }) => world.decision === "abort" }
        : { name: "commit possible", kind: "sometimes", holds: everywhere((world, id) => applied(world, id) === 1) }
    ]
  }
}

export const commitStoresEntry: Entry = actionEntry({
  name: "commit-stores",
  summary: "two-phase commit over replicated stores, with late calls and lost disks",
  parameters,
  mutants,
  bounds: {
    "late-abort": { late: 0 },
    "foreign-abort": { participants: 2, stores: "shared", failing: "last", late: 0 },
    "late-prepare": { crashes: 1, late: 0 },
    "blank-coordinator": { crashes: 1, disks: 1 },
    "repeats-epochs": { crashes: 1, late: 0, disks: 1 },
    "aborts-orphans": { crashes: 0, late: 0, disks: 1 }
  }
}, model)
