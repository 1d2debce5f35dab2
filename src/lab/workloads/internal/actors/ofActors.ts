/**
 * Plain actors as a `Protocol`, with one actor on each node.
 *
 * Guarantee: each run of the protocol is one that the actors can have on real nodes. So a message of an actor to itself is
 * never lost, and is handled before any effect of its own turn or of a later one.
 *
 * Non-goals: supervision and children. A handler that crashes is a failure of the check.
 */
import * as Context from "effect/Context"
import { isRequest } from "../../../../actor/internal/DeclaredFailures.js"
import { Table } from "../../../../actor/internal/Handlers.js"
import type { ActorRef, AnyClass, AnyRequest, Behavior, Self, Tagged } from "../../../../actor/internal/types.js"
import { encode } from "../../../../core/Canonical.js"
import type * as NodeId from "../../../../core/NodeId.js"
import type { Outbox, Protocol, RequestId, Types } from "../../../../core/Protocol.js"
import * as NetworkModel from "../../../model/NetworkModel.js"
import { contextOf, refuse, sealed } from "../../../testing/internal/sealed.js"
import * as Turn from "./Turn.js"
import { asked, fromWire, isMessage, NodeRef, type Refs, toWire } from "./values.js"

/**
 * The state of a node with an actor.
 *
 * @since 0.10.0
 * @category models
 */
export interface ActorState {
  readonly node: NodeId.NodeId
  /** The state of the actor. */
  readonly actor: unknown
  readonly timers: ReadonlyMap<string, Turn.Timer>
  /** The next message of the actor to itself, and all outputs that have followed it. */
  readonly held: ReadonlyArray<Turn.Output>
}

/**
 * The vocabulary of plain actors. A timer is its key, or `{ _tag: "Mailbox" }` for a message of an actor to itself.
 *
 * @since 0.10.0
 * @category models
 */
export type Actors = Types<{
  state: ActorState
  message: Tagged
  timer: string | typeof mailbox
  request: AnyRequest
  reply: Turn.Answer
}>

/**
 * The actors of the nodes with the names `Name`.
 *
 * @since 0.10.0
 * @category models
 */
export interface ActorOptions<Name extends string> {
  /** Returns the actor of a node. `refs` has the refs to the actors of all nodes. */
  readonly actors: (node: Name, refs: Readonly<Record<Name, ActorRef<Tagged>>>) => Behavior<never, unknown, unknown>
  /** The services of the handlers. All runs share them, so they must have no state. */
  readonly services?: Context.Context<never> | undefined
}

export interface Adapted {
  readonly protocol: Protocol<Actors>
  /** Tells whether a client can make this request at this node. Throws if it can at none. */
  readonly takes: (node: NodeId.NodeId, request: unknown) => boolean
}

/** Between two nodes, messages keep their order and arrive at most once. */
export const network = NetworkModel.ordered({ lossy: true })

const mailbox = { _tag: "Mailbox" } as const

interface Resident {
  readonly behavior: Behavior<never, unknown, unknown>
  readonly self: Self<Tagged>
  /** The handlers that have got all messages of all runs. */
  veteran?: Table
}

export const adapt = (nodes: ReadonlyArray<NodeId.NodeId>, options: ActorOptions<string>): Adapted => {
  const { actors, services = Context.empty() } = options
  if (typeof actors !== "function") throw new RangeError("`actors` must be a function: (node, refs) => behavior")
  if (!Context.isContext(services)) throw new RangeError("`services` must be a Context: Context.make(Service, stub)")
  const context = contextOf(services)
  const refs: Refs = Object.fromEntries(nodes.map((node) => [
    node,
    new NodeRef(node, (message) => Turn.tell(node, message))
  ]))
  const residents = new Map(nodes.map((node): [NodeId.NodeId, Resident] => {
    const behavior = actors(node, refs)
    if (behavior?.definition !== undefined) return [node, { behavior, self: Turn.selfOf(refs[node]!) }]
    throw new RangeError(`\`actors\` must return a plain actor for ${node}: the result of Actor.make(...).on(...)`)
  }))
  const residentOf = (node: NodeId.NodeId): Resident => residents.get(node)!

  /** Runs a handler twice, and so finds out whether it depends on more than its state and its message. */
  const receive = (state: ActorState, message: Tagged, out: Outbox<Actors>, id?: RequestId): ActorState => {
    const resident = residentOf(state.node)
    const { behavior: { definition, name }, self } = resident
    const { handlers } = definition
    // what this function does with `self` belongs to the start
    const tableOf = () => new Table(typeof handlers === "function" ? Turn.record(() => handlers(self)).state : handlers)
    const run = (table: Table) =>
      Turn.record(() => Turn.afterBatch(definition, Turn.handle(table, context, state.actor, message, id)))

    const turn = sealed(
      `the handler ${message._tag} of ${name} at ${state.node}`,
      () => repeatable(run(tableOf()), run(resident.veteran ??= tableOf()))
    )
    return carryOut(state, turn, out)
  }

  const start = (node: NodeId.NodeId, out: Outbox<Actors>): ActorState => {
    const { behavior: { definition, name }, self } = residentOf(node)
    const run = () =>
      Turn.record(() => {
        if (typeof definition.handlers === "function") definition.handlers(self) // it may set timers
        return Turn.afterBatch(definition, Turn.resultOf(definition.initial(self), context))
      })
    const turn = sealed(`\`initial\` of ${name} at ${node}`, () => repeatable(run(), run()))
    return drain(carryOut({ node, actor: undefined, timers: new Map(), held: [] }, turn, out), out)
  }

  const receiveOwn = (state: ActorState, out: Outbox<Actors>): ActorState => {
    const [next, ...held] = state.held
    return next?._tag === "Tell" ? receive({ ...state, held }, next.message, out) : state
  }

  /** Handles the messages that the actor has sent to itself so far. No client or timer can overtake them. */
  const drain = (state: ActorState, out: Outbox<Actors>): ActorState =>
    state.held.filter((output) => isOwn(state, output)).reduce((before) => receiveOwn(before, out), state)

  const messageOf = (node: NodeId.NodeId, wire: Tagged): Tagged => {
    const { definition, name } = residentOf(node).behavior
    const Class = classOf(definition.messages, wire)
    if (Class === undefined) {
      throw new TypeError(`${name} at ${node} has got ${wire._tag}, which is none of its messages`)
    }
    return fromWire(wire, Class, refs)
  }

  const protocol: Protocol<Actors> = {
    name: [...new Set(nodes.map((node) => residentOf(node).behavior.name))].join("-"),
    start: ({ id }, _, out) => start(id, out),
    onMessage: (state, _, wire, out) => receive(state, messageOf(state.node, wire), out),
    onRequest: (state, id, request, out) => receive(state, asked(messageOf(state.node, toWire(request)), id), out, id),
    onTimer: (before, key, out) => {
      if (typeof key !== "string") return receiveOwn(before, out)
      const state = drain(before, out)
      if (state.timers.get(key) !== before.timers.get(key)) return state
      const timers = new Map(state.timers)
      const { message, millis, repeats } = timers.get(key)!
      if (repeats) out.setTimer(key, millis)
      else timers.delete(key)
      return receive({ ...state, timers }, message, out)
    }
  }

  const isTaken = (node: NodeId.NodeId, request: Tagged) => {
    const Class = classOf(residentOf(node).behavior.messages, request)
    return Class !== undefined && isRequest(Class.prototype)
  }
  const takes = (node: NodeId.NodeId, made: unknown): boolean => {
    const request = made as Tagged // `requestOnWire` has returned it
    if (nodes.some((other) => isTaken(other, request))) return isTaken(node, request)
    throw new RangeError(`no actor takes the request ${request._tag}: list its class in the \`messages\` of one`)
  }
  return { protocol, takes }
}

/** Returns the request of a client as plain data. */
export const requestOnWire = (request: unknown): Tagged => {
  if (typeof request === "object" && request !== null && isMessage(request) && isRequest(request)) {
    return toWire(request as Tagged) // a message has a tag
  }
  throw new RangeError(
    `with \`actors\`, \`request\` must return an instance of an Actor.Request, not ${encode(request)}`
  )
}

const classOf = (classes: ReadonlyArray<AnyClass>, { _tag }: Tagged): AnyClass | undefined =>
  classes.find((Class) => Reflect.get(Class, "_tag") === _tag)

const repeatable = (first: Turn.Turn, second: Turn.Turn): Turn.Turn =>
  encode(first) === encode(second)
    ? first
    : refuse("a value that changes outside of its state", "Keep all that changes in the state")

const isOwn = ({ node }: ActorState, output: Turn.Output): boolean => output._tag === "Tell" && output.to === node

const carryOut = (state: ActorState, turn: Turn.Turn, out: Outbox<Actors>): ActorState => {
  const timers = new Map(state.timers)
  for (const [key, timer] of turn.timers) {
    if (timer !== null) {
      timers.set(key, timer)
      out.setTimer(key, timer.millis)
    } else if (timers.delete(key)) out.cancelTimer(key)
  }

  // no other node can answer within a turn
  const ofTurn = turn.outputs.toSorted((a, b) => Number(isOwn(state, b)) - Number(isOwn(state, a)))
  const outputs = [...state.held, ...ofTurn]
  const own = outputs.findIndex((output) => isOwn(state, output))
  const held = own < 0 ? [] : outputs.splice(own)
  for (const output of outputs) {
    if (output._tag === "Tell") out.send(output.to, toWire(output.message))
    else out.reply(output.id, output.answer)
  }
  if (held.length > 0) out.setTimer(mailbox, 0)
  return { node: state.node, actor: turn.state, timers, held }
}
