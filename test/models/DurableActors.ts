/**
 * The production protocol of durable actors, with the hosts a and b, the caller c and a store.
 *
 * Messages and the work of the nodes take turns in one queue. A task that is delayed leaves the queue, and happens at
 * any later moment. A host may stop before each of its tasks. Timers fire and calls begin in any order whenever the
 * queue is empty. Heartbeats have no numbers: one counts as missed if its node is down, or by the fault `expulsions`.
 */
import { encode } from "../../src/core/Canonical.js"
import type { Action, ActionModel, Property } from "../../src/lab/model/ActionModel.js"
import { actionEntry, type Entry, whole, word } from "../../src/lab/model/Entry.js"
import { each } from "../../src/lab/model/Fairness.js"
import { protocol } from "../../src/protocols/durable-actors/Host.js"
import { nextSequence } from "../../src/protocols/durable-actors/Lanes.js"
import { judge } from "../../src/protocols/durable-actors/Rows.js"
import { isNext } from "../../src/protocols/durable-actors/Sessions.js"
import { mutants, planted } from "./DurableActorsBugs.js"
import * as System from "./DurableActorsSystem.js"
import { type Code, type Command, hosts, type Name, names, type Task, textOf } from "./DurableActorsSystem.js"

const faults = {
  crashes: whole("whether a host may crash, and stay down", 0, 0, 1),
  restarts: whole("how often a host starts again", 0, 0, 3),
  expulsions: whole("how often a host expels the other, which still runs", 1, 0, 3),
  leaves: whole("whether a host may stop in order", 0, 0, 1),
  drops: whole("maximum number of lost messages", 0, 0, 4),
  duplicates: whole("maximum number of messages that arrive again, at any time", 0, 0, 4),
  delays: whole("maximum number of messages, handlers and commits that are late", 0, 0, 8),
  refusals: whole("how often an actor declines a call, or the store is full", 0, 0, 3),
  timeouts: whole("how often a caller gives up", 0, 0, 2),
  sweeps: whole("how often a host forgets its idle sessions", 0, 0, 2)
}

type Fault = keyof typeof faults

type Variables = System.System & { readonly faults: Readonly<Record<Fault, number>> }

/** The calls of each workload, in the order in which they begin. They do not wait for each other. */
const workloads = {
  write: [["c", "add"]],
  read: [["a", "add"], ["c", "read"]],
  condition: [["c", "follow"], ["a", "add"]],
  sends: [["c", "send"], ["c", "send"]]
} as const satisfies Record<string, ReadonlyArray<readonly [Name, Command["_tag"]]>>

type Workload = (typeof workloads)[keyof typeof workloads]

/** Returns the code without a planted bug. */
export const production = (partitions: number): Code => {
  const create = (isHost: boolean) =>
    protocol<System.Value>({
      store: System.storeId,
      partitions,
      isHost,
      lostAfterRounds: 1,
      beats: 1,
      minResendTicks: 0,
      maxResendTicks: 0,
      maxCommitBytes: Infinity,
      sizeOf: () => 0,
      encode: (stored) => ({ stored }),
      decode: (value) => (value as System.Encoded).stored // the protocol decodes only its own rows
    })
  const [host, caller] = [create(true), create(false)]
  return { host: (name) => name === "c" ? caller : host, judge, isNext }
}

const reads = [...names, "store", "queue", "late", "asks", "faults"] as const

/** It assigns only the variables that have changed, so the checker need not encode the others. */
const action = (name: string, next: (v: Variables) => ReadonlyArray<Variables>): Action<Variables> => ({
  name,
  reads,
  step: (v) =>
    next(v).map((after) => Object.fromEntries(reads.flatMap((key) => after[key] === v[key] ? [] : [[key, after[key]]])))
})

const fault = (kind: Fault, name: string, next: (v: Variables) => ReadonlyArray<Variables>): Action<Variables> =>
  action(name, (v) => v.faults[kind] === 0 ? [] : next({ ...v, faults: { ...v.faults, [kind]: v.faults[kind] - 1 } }))

/** Removes the first task from the queue. */
const take = (v: Variables, next: (rest: Variables, task: Task) => Variables | false): ReadonlyArray<Variables> => {
  const after = v.queue.length > 0 && next({ ...v, queue: v.queue.slice(1) }, v.queue[0]!)
  return after === false ? [] : [after]
}

const delay = (v: Variables, task: Task): Variables => ({
  ...v,
  late: [...v.late, task].sort((a, b) => encode(a) < encode(b) ? -1 : 1)
})

/** A round that a timer has begun is one step, so an idle system has one state. The rounds that follow are tasks. */
const finishRound = (code: Code, before: Variables): Variables => {
  const last = (v: Variables): Variables => System.perform(code, { ...v, queue: v.queue.slice(0, -1) }, v.queue.at(-1)!)
  const task = before.queue.at(-1)
  return task?._tag === "Message" && task.message._tag === "Coordinate" ? last(last(before)) : before
}

const beat = (code: Code, v: Variables, name: Name, isMissed: boolean): Variables => {
  const after = System.fire(code, v, name, "beat")
  const node = after[name]!
  return finishRound(code, { ...after, [name]: { ...node, state: { ...node.state, isBeat: isMissed } } })
}

/** The store refuses a commit of which no other attempt is under way. */
const refuse = (code: Code, v: Variables, task: Task): Variables | false => {
  if (task._tag === "Handle") return System.decline(code, v, task.to, task.delivery)
  if (task._tag !== "Message" || task.message._tag !== "Commit") return false
  const { batches } = task.message
  const isAlone = [...v.queue, ...v.late].every((other) => other._tag !== "Message" || other.message._tag !== "Commit")
  if (!isAlone || batches.some((batch) => judge(v.store.partitions[batch.partition]!, batch) !== "write")) return false
  const results = batches.map(({ epoch, partition, sequence }) => ({
    partition,
    epoch,
    sequence,
    verdict: "Full" as const
  }))
  return System.receive(code, v, task.to, task.from as Name, { _tag: "Results", results }) // only nodes commit
}

/** Whether something may happen at a node. Before the task of another node it would only change the order of the queue. */
const hasTurn = (v: Variables, node: string): boolean => (v.queue[0]?.to ?? node) === node

const actionsOfTasks = (code: Code): ReadonlyArray<Action<Variables>> => [
  action("the next task happens", (v) => take(v, (rest, task) => System.perform(code, rest, task))),
  action(
    "a late task happens",
    (v) =>
      v.late.flatMap((task, i) =>
        hasTurn(v, task.to) ? [System.perform(code, { ...v, late: v.late.toSpliced(i, 1) }, task)] : []
      )
  ),
  fault("delays", "the next task is delayed", (v) => take(v, delay)),
  fault("drops", "the next message is lost", (v) => take(v, (rest, task) => task._tag === "Message" && rest)),
  fault(
    "duplicates",
    "the next message is copied",
    (v) => take(v, (rest, task) => task._tag === "Message" && System.perform(code, delay(rest, task), task))
  ),
  fault("refusals", "the next task is refused", (v) => take(v, (rest, task) => refuse(code, rest, task)))
]

const isMember = (v: Variables, name: Name): boolean => v[name]?.state.phase === "member"

const actionsOfNode = (code: Code, name: Name): ReadonlyArray<Action<Variables>> => {
  const timer = (next: (v: Variables) => Variables) => (v: Variables) =>
    v[name] === null || v.queue.length > 0 ? [] : [next(v)]
  const timers = [
    action(`${name} ticks`, timer((v) => finishRound(code, System.fire(code, v, name, "tick")))),
    action(`${name} beats`, timer((v) => beat(code, v, name, name !== "c" && (v.a === null || v.b === null))))
  ]
  if (name === "c") return timers
  const areMembers = (v: Variables): boolean => hosts.every((host) => isMember(v, host))
  const atTurn = (next: (v: Variables) => Variables | false) => (v: Variables) => {
    const after = hasTurn(v, name) && next(v)
    return after === false ? [] : [after]
  }
  const sweep = (v: Variables): Variables => System.fire(code, v, name, "sweep")
  return [
    ...timers,
    fault("expulsions", `${name} misses a heartbeat`, timer((v) => beat(code, v, name, true))),
    fault("sweeps", `${name} forgets sessions`, timer((v) => sweep(sweep(v)))),
    fault("crashes", `${name} crashes`, atTurn((v) => areMembers(v) && System.stop(v, name))),
    fault("restarts", `${name} restarts`, atTurn((v) => System.start(code, v, name, 1 + v.faults.restarts))),
    fault("leaves", `${name} leaves`, atTurn((v) => areMembers(v) && System.request(code, v, name, { _tag: "Leave" })))
  ]
}

const actionsOfCallers = (code: Code, workload: Workload): ReadonlyArray<Action<Variables>> => [
  action("a call begins", (v) => {
    const [wanted, _tag] = workload[v.asks.length] ?? []
    if (wanted === undefined || _tag === undefined || v.queue.length > 0) return []
    const caller = v[wanted] === null ? "c" : wanted
    const { state } = v[caller]!
    const name = "xy"[v.asks.length]!
    const ask = { name, session: state.session, sequence: nextSequence(state, 0), before: textOf(v.store, 0) }
    const asks = [...v.asks, { ...ask, status: "waiting", answer: "" } as const]
    return [
      System.request(code, { ...v, asks }, caller, { _tag: "Ask", partition: 0, sentAt: 1, body: { _tag, name } })
    ]
  }),
  fault("timeouts", "a caller gives up", (v) =>
    v.asks.flatMap((ask, i) => {
      const caller = names.find((name) => v[name]?.state.session === ask.session)
      if (ask.status !== "waiting" || caller === undefined) return []
      const asks = v.asks.with(i, { ...ask, status: "unknown" })
      return [System.request(code, { ...v, asks }, caller, { _tag: "Abandon", partition: 0, sequence: ask.sequence })]
    }))
]

const propertiesOf = (workload: Workload): ReadonlyArray<Property<Variables>> => [
  {
    name: "a call takes effect at most once",
    kind: "always",
    reads: ["store"],
    holds: ({ store }) => new Set(textOf(store, 0)).size === textOf(store, 0).length
  },
  {
    name: "an answer is durable and true",
    kind: "always",
    reads: ["asks", "store"],
    holds: ({ asks, store }) =>
      asks.every(({ answer, name, status }) =>
        status === "waiting" || status === "unknown" ||
        (textOf(store, 0).startsWith(answer) && textOf(store, 0).includes(name) === answer.includes(name))
      )
  },
  {
    name: "no answer is stale",
    kind: "always",
    reads: ["asks"],
    holds: ({ asks }) => asks.every(({ answer, before, status }) => status !== "answered" || answer.startsWith(before))
  },
  {
    name: "sends arrive once and in order",
    kind: "always",
    reads: ["store"],
    holds: ({ store }) => textOf(store, 0).startsWith(textOf(store, 1))
  },
  {
    name: "each partition is served, and each handover ends",
    kind: "eventuallyAlways",
    reads: [...hosts, "store"],
    holds: (v) =>
      hosts.every((name) => v[name]?.state.phase !== "leaving") &&
      v.store.partitions.every(({ epoch }, i) =>
        hosts.some((name) => {
          const owned = v[name]?.state.owned[i]
          return isMember(v, name) && owned?.epoch === epoch && owned.phase === "active"
        })
      )
  },
  {
    name: "each call ends, and each send arrives",
    kind: "eventuallyAlways",
    reads: ["asks", "store"],
    holds: ({ asks, store }) =>
      asks.length === workload.length && asks.every(({ status }) => status !== "waiting") &&
      (store.partitions.length === 1 || textOf(store, 1) === textOf(store, 0)) &&
      Object.values(store.partitions[0]!.rows).every(({ table }) => table !== "outbox")
  }
]

/** Starts the nodes, and runs them without faults until each partition is at its place. The actors are awake. */
const settled = (code: Code, partitions: number, budgets: Variables["faults"]): Variables => {
  const blank = { owner: "", epoch: 0, sequence: 0, rows: {} }
  const store = { members: {}, partitions: Array.from({ length: partitions }, () => blank) }
  let v: Variables = { a: null, b: null, c: null, store, queue: [], late: [], asks: [], faults: budgets }
  for (const name of [...names, ...names, ...names, ...names]) {
    v = v[name] === null ? System.start(code, v, name, 0) : beat(code, v, name, false)
    while (v.queue.length > 0) v = System.perform(code, { ...v, queue: v.queue.slice(1) }, v.queue[0]!)
  }
  const wake = (node: System.Node): System.Node => ({
    ...node,
    awake: node.state.owned.map((owned) => owned?.phase === "active" ? "" : null)
  })
  return { ...v, a: wake(v.a!), b: wake(v.b!) }
}

/** For the catalogue. */
export const durableActorsEntry: Entry = actionEntry({
  name: "durable-actors",
  summary: "the ownership, the commits and the calls of durable actors",
  elsewhere: "the code that runs in production",
  parameters: {
    workload: word("a write; a write and a read; a write that depends on another; two sends to another partition", [
      "write",
      "read",
      "condition",
      "sends"
    ]),
    ...faults
  },
  mutants,
  bounds: {
    "no-fence": { workload: "read" },
    "answer-early": { expulsions: 0, crashes: 1 },
    "unconfirmed-read": { workload: "read" },
    "deliver-copies": { expulsions: 0, drops: 1 },
    "no-receipts": { expulsions: 0, crashes: 1, drops: 1 },
    "no-tombstones": { expulsions: 0, delays: 1, sweeps: 1 },
    "earlier-epoch": { workload: "condition", expulsions: 0, crashes: 1, delays: 1 },
    "any-order": { workload: "sends", expulsions: 0, drops: 1 },
    "no-outbox": { workload: "sends", expulsions: 0, crashes: 1 },
    "no-expulsion": { expulsions: 0, crashes: 1 }
  }
}, ({ workload, ...budgets }, mutant): ActionModel<Variables> => {
  const partitions = workload === "sends" ? 2 : 1
  const code = planted(production(partitions), mutant)
  return {
    name: "durable actors",
    strict: false, // a budget of 0 turns its action off
    initial: [settled(code, partitions, budgets)],
    actions: [
      ...actionsOfTasks(code),
      ...names.flatMap((name) => actionsOfNode(code, name)),
      ...actionsOfCallers(code, workloads[workload])
    ],
    properties: propertiesOf(workloads[workload]),
    fairness: [
      ...each("weak", ["the next task happens"]),
      ...each("strong", [
        "a late task happens",
        "a call begins",
        ...names.flatMap((name) => [`${name} ticks`, `${name} beats`])
      ])
    ]
  }
})
