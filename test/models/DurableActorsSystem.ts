/**
 * The parts of the model of durable actors: two hosts and a caller that run the production protocol, a store, and one
 * actor in each partition. An actor keeps the names of the calls that it has executed, as a text.
 */
import * as NodeIds from "../../src/core/NodeId.js"
import { requestId } from "../../src/core/Protocol.js"
import { Recorder } from "../../src/core/Recorder.js"
import { type Host, serving } from "../../src/protocols/durable-actors/Host.js"
import type { judge, Ownership, Write } from "../../src/protocols/durable-actors/Rows.js"
import type { isNext } from "../../src/protocols/durable-actors/Sessions.js"
import type * as Types from "../../src/protocols/durable-actors/Types.js"
import { loadedTables } from "../../src/protocols/durable-actors/Types.js"

/** `add` appends the name of the call. `follow` does so unless the text is empty. `send` also sends it to partition 1. */
export interface Command {
  readonly _tag: "add" | "follow" | "read" | "send"
  readonly name: string
}

/** A row of the protocol itself. */
export interface Encoded {
  readonly stored: Types.Stored<Value>
}

export type Value = string | Command | Encoded

/** The code under test. A planted bug replaces a part. */
export interface Code {
  readonly host: (name: Name) => Host<Value>
  readonly judge: typeof judge
  readonly isNext: typeof isNext<Value>
}

export const hosts = ["a", "b"] as const
export const names = [...hosts, "c"] as const
export type Name = (typeof names)[number]
export const storeId = NodeIds.make("store")

export interface Node {
  readonly state: Types.State<Value>
  /** The text of each actor that is awake, by partition. */
  readonly awake: ReadonlyArray<string | null>
}

interface Partition extends Ownership {
  readonly sequence: number
  readonly rows: Rows
}

type Rows = { readonly [tableAndKey: string]: Write<Value> }

export interface Store {
  readonly members: Rows
  readonly partitions: ReadonlyArray<Partition>
}

/** A message, or work that a node has put off. */
export type Task =
  | { readonly _tag: "Message"; readonly from: string; readonly to: string; readonly message: Types.Message<Value> }
  | { readonly _tag: "Flush"; readonly to: Name }
  | { readonly _tag: "Handle"; readonly to: Name; readonly delivery: Types.Delivery<Value> }
  | { readonly _tag: "Drain"; readonly to: Name; readonly partition: number; readonly epoch: number }

/** A call to partition 0, as its caller sees it. */
interface Ask {
  readonly name: string
  readonly session: string
  readonly sequence: number
  /** The stored text when the call was made. */
  readonly before: string
  readonly status: "waiting" | "answered" | "refused" | "unknown"
  readonly answer: string
}

/** A node that is down is null. */
export type System = Readonly<Record<Name, Node | null>> & {
  readonly store: Store
  /** The tasks in the order of their creation, and those that have been delayed. */
  readonly queue: ReadonlyArray<Task>
  readonly late: ReadonlyArray<Task>
  readonly asks: ReadonlyArray<Ask>
}

const refusal = "refused"

export const textOf = ({ partitions }: Store, partition: number): string => {
  const value = partitions[partition]?.rows["actors/actor"]?.value
  return typeof value === "string" ? value : ""
}

const enqueue = <S extends System>(system: S, task: Task): S => ({ ...system, queue: [...system.queue, task] })

const withAwake = <S extends System>(system: S, name: Name, partition: number, text: string | null): S => {
  const node = system[name]!
  return { ...system, [name]: { ...node, awake: node.awake.with(partition, text) } }
}

const observe = <S extends System>(system: S, to: Name, event: Types.Event<Value>): S => {
  switch (event._tag) {
    case "Deliver":
      return enqueue(system, { _tag: "Handle", to, delivery: event.delivery })
    case "Drain":
      return enqueue(system, { _tag: "Drain", to, partition: event.partition, epoch: event.epoch })
    case "Closed":
      return withAwake(system, to, event.partition, null)
    case "Answered": {
      const { outcome, sequence, session, status } = event.answer
      const end: Partial<Ask> = status === "Forgotten"
        ? { status: "unknown" }
        : typeof outcome === "string" && outcome !== refusal
        ? { status: "answered", answer: outcome }
        : { status: "refused" }
      const asks = system.asks.map((ask) =>
        ask.session === session && ask.sequence === sequence ? { ...ask, ...end } : ask
      )
      return { ...system, asks }
    }
    default:
      return system
  }
}

/** Runs a handler of a node, and then does what its driver does about the effects. */
const step = <S extends System>(
  before: S,
  name: Name,
  run: (state: Types.State<Value>, out: Types.Out<Value>) => Types.State<Value>
): S => {
  const node = before[name]
  if (node === null) return before
  const out = new Recorder<Types.HostTypes<Value>>(() => 0)
  const state = run(node.state, out)
  return out.effects.reduce((system, effect) => {
    if (effect._tag === "Emit") return observe(system, name, effect.event)
    if (effect._tag === "Send") {
      return enqueue(system, { _tag: "Message", from: name, to: effect.to, message: effect.message })
    }
    const isSet = [...system.queue, ...system.late].some(({ _tag, to }) => _tag === "Flush" && to === name)
    return isSet ? system : enqueue(system, { _tag: "Flush", to: name })
  }, state === node.state ? before : { ...before, [name]: { ...node, state } })
}

export const request = <S extends System>(code: Code, system: S, name: Name, wish: Types.Request<Value>): S =>
  step(system, name, (state, out) => code.host(name).onRequest(state, requestId(0, 0), wish, out))

export const fire = <S extends System>(code: Code, system: S, name: Name, timer: Types.Timer): S =>
  step(system, name, (state, out) => code.host(name).onTimer(state, timer, out))

export const receive = <S extends System>(
  code: Code,
  system: S,
  from: string,
  name: Name,
  message: Types.Message<Value>
): S => step(system, name, (state, out) => code.host(name).onMessage(state, NodeIds.make(from), message, out))

/** Ends the process of a node. Its messages stay under way, and its callers learn nothing. */
export const stop = <S extends System>(system: S, name: Name): S => {
  const remains = ({ _tag, to }: Task): boolean => _tag === "Message" || to !== name
  const asks = system.asks.map((ask): Ask =>
    ask.status === "waiting" && ask.session === system[name]?.state.session ? { ...ask, status: "unknown" } : ask
  )
  return { ...system, [name]: null, queue: system.queue.filter(remains), late: system.late.filter(remains), asks }
}

export const start = <S extends System>(code: Code, system: S, name: Name, incarnation: number): S => {
  const id = NodeIds.make(name)
  const run = (out: Types.Out<Value>) => code.host(name).start({ id, nodes: [id] }, incarnation, out)
  const node: Node = { state: run(new Recorder(() => 0)), awake: system.store.partitions.map(() => null) }
  return step({ ...stop(system, name), [name]: node }, name, (_, out) => run(out))
}

export const decline = <S extends System>(code: Code, system: S, name: Name, delivery: Types.Delivery<Value>): S =>
  request(code, system, name, { _tag: "Decline", delivery, outcome: refusal })

/** Runs the actor. It reads its row when it wakes, whoever owns the partition by then. */
const handle = <S extends System>(code: Code, system: S, name: Name, delivery: Types.Delivery<Value>): S => {
  const { body, epoch, partition } = delivery.call
  const { awake, state } = system[name]!
  const owned = serving(state, partition, epoch)
  if (owned === undefined) return system
  if (!code.isNext(owned, delivery.call)) return decline(code, system, name, delivery)
  const command = body as Command // calls carry nothing else
  const before = awake[partition] ?? textOf(system.store, partition)
  const isWrite = command._tag !== "read" && (command._tag !== "follow" || before !== "")
  const text = isWrite ? before + command.name : before
  return request(code, withAwake(system, name, partition, text), name, {
    _tag: "Step",
    partition,
    epoch,
    ticket: 0,
    writes: isWrite ? [{ table: "actors", key: "actor", value: text }] : [],
    sends: command._tag === "send" ? [{ partition: 1, from: "0", to: "1", body: { ...command, _tag: "add" } }] : [],
    answer: { delivery, outcome: text }
  })
}

const write = (before: Rows, writes: ReadonlyArray<Write<Value>>): Rows => {
  const rows = new Map(Object.entries(before))
  for (const row of writes) {
    if (row.value === undefined) rows.delete(`${row.table}/${row.key}`)
    else rows.set(`${row.table}/${row.key}`, row)
  }
  return Object.fromEntries([...rows].sort(([a], [b]) => a < b ? -1 : 1))
}

const execute = (code: Code, store: Store, wish: Types.StoreRequest<Value>): [Store, Types.StoreReply<Value>] => {
  const partitions = [...store.partitions]
  switch (wish._tag) {
    case "Coordinate": {
      for (const { epoch, owner, partition } of wish.claims) {
        const known = partitions[partition]!
        if (known.epoch === epoch) partitions[partition] = { ...known, owner, epoch: epoch + 1, sequence: 0 }
      }
      const members = write(store.members, wish.writes)
      const view = {
        members: Object.values(members).map(({ key, value }) => [key, value!] as const),
        partitions: partitions.map(({ epoch, owner }) => ({ epoch, owner }))
      }
      return [{ members, partitions }, { _tag: "View", round: wish.round, view }]
    }
    case "Load": {
      const all = Object.values(partitions[wish.partition]!.rows)
      const rows = loadedTables.flatMap((table) => all.filter((row) => row.table === table))
      return [store, { ...wish, _tag: "Loaded", rows }]
    }
    case "Commit": {
      const results = wish.batches.map((batch): Types.Result => {
        const { epoch, partition, sequence, writes } = batch
        const known = partitions[partition]!
        const decision = code.judge(known, batch)
        if (decision === "write") partitions[partition] = { ...known, sequence, rows: write(known.rows, writes) }
        return { partition, epoch, sequence, verdict: decision === "refuse" ? "Fenced" : "Committed" }
      })
      return [{ ...store, partitions }, { _tag: "Results", results }]
    }
  }
}

export const perform = <S extends System>(code: Code, system: S, task: Task): S => {
  switch (task._tag) {
    case "Flush":
      return fire(code, system, task.to, "flush")
    case "Handle":
      return handle(code, system, task.to, task.delivery)
    case "Drain":
      return request(code, system, task.to, { _tag: "Drained", partition: task.partition, epoch: task.epoch })
    case "Message": {
      const { from, message, to } = task
      if (to !== storeId) return receive(code, system, from, to as Name, message) // there is no other address
      const [store, reply] = execute(code, system.store, message as Types.StoreRequest<Value>) // it gets nothing else
      return enqueue({ ...system, store }, { _tag: "Message", from: to, to: from, message: reply })
    }
  }
}
