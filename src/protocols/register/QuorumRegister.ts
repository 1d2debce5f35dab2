/**
 * The atomic register of Attiya, Bar-Noy and Dolev with several writers: always linearizable, and available to nodes
 * that reach a quorum.
 *
 * Guarantee: linearizable, whatever the network does, if any two quorums intersect. An operation ends when its node has
 * heard from a quorum, which may include itself.
 * Model: asynchronous, crash-stop, fewer than half of the nodes crash. Links may lose messages if operations are
 * repeated.
 * Message flow: Query -> Answer from a quorum, then Store -> Stored from a quorum. A write stores a newer version, and
 * a read stores the newest version that it received.
 * Non-goals: recovery from a crash. Source: Attiya, Bar-Noy, Dolev, Sharing memory robustly in message-passing systems
 * (1995); Lynch and Shvartsman (1997) for several writers.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"
import type { Reply, Request, Version } from "./Register.js"
import { isNewer, unwritten } from "./Register.js"

/**
 * An operation of this node. It has the nodes that have answered in this phase, and the newest version that was
 * received, which the second phase stores.
 *
 * @since 0.1.0
 * @category models
 */
export interface Operation {
  readonly id: RequestId
  readonly request: Request
  readonly phase: "query" | "store"
  readonly heard: ReadonlySet<NodeId>
  readonly version: Version
}

/**
 * `count` is the number of operations begun. One operation runs at a time, and others wait.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly version: Version
  readonly count: number
  readonly operation: Operation | undefined
  readonly waiting: ReadonlyArray<{ readonly id: RequestId; readonly request: Request }>
}

/**
 * `of` is the number of the operation at its node.
 *
 * @since 0.1.0
 * @category models
 */
export type Message =
  | { readonly _tag: "Query"; readonly of: number }
  | { readonly _tag: "Answer"; readonly of: number; readonly version: Version }
  | { readonly _tag: "Store"; readonly of: number; readonly version: Version }
  | { readonly _tag: "Stored"; readonly of: number }

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{ state: State; message: Message; timer: "repeat"; request: Request; reply: Reply }>

/** Maximum number of waiting requests. Further ones are dropped, as if the network had lost them. */
const maxWaiting = 64

/**
 * Creates the protocol. `quorum` defaults to a majority; with a smaller one the register is not linearizable. `repeat`
 * is the interval in milliseconds at which an operation asks again. Defaults to never.
 *
 * @since 0.1.0
 * @category constructors
 */
export const quorumRegister = (
  options: { readonly quorum?: number; readonly repeat?: number } = {}
): Protocol<Words> => {
  const { repeat } = options
  const quorumOf = ({ nodes }: NodeContext): number => options.quorum ?? Math.floor(nodes.length / 2) + 1
  return {
    name: options.quorum === undefined ? "quorum register" : `register with quorums of ${options.quorum}`,
    start: (self) => ({ self, version: unwritten(self.id), count: 0, operation: undefined, waiting: [] }),
    onRequest: (state, id, request, out) => {
      if (state.operation === undefined) return begin(state, id, request, out)
      if (state.waiting.length >= maxWaiting) return state
      return { ...state, waiting: [...state.waiting, { id, request }] }
    },
    onTimer: (state, _, out) => {
      if (state.operation !== undefined) ask(state, state.operation, out)
      return state
    },
    onMessage: (state, from, message, out) => {
      switch (message._tag) {
        case "Query":
          out.send(from, { _tag: "Answer", of: message.of, version: state.version })
          return state
        case "Store": {
          out.send(from, { _tag: "Stored", of: message.of })
          return isNewer(message.version, state.version) ? { ...state, version: message.version } : state
        }
        default:
          return onAnswer(state, from, message, out)
      }
    }
  }

  function begin(before: State, id: RequestId, request: Request, out: Outbox<Words>): State {
    const { self, version } = before
    const operation: Operation = { id, request, phase: "query", heard: new Set([self.id]), version }
    const state = { ...before, count: before.count + 1, operation }
    ask(state, operation, out)
    return settle(state, operation, out)
  }

  /** Sends the question to the nodes that have not answered. */
  function ask({ count, self }: State, { heard, phase, version }: Operation, out: Outbox<Words>): void {
    if (repeat !== undefined) out.setTimer("repeat", repeat)
    const message: Message = phase === "query" ? { _tag: "Query", of: count } : { _tag: "Store", of: count, version }
    for (const peer of self.nodes) if (!heard.has(peer)) out.send(peer, message)
  }

  function onAnswer(
    state: State,
    from: NodeId,
    message: Extract<Message, { readonly _tag: "Answer" | "Stored" }>,
    out: Outbox<Words>
  ): State {
    const { operation } = state
    const phase = message._tag === "Answer" ? "query" : "store"
    if (
      operation === undefined || message.of !== state.count || operation.phase !== phase || operation.heard.has(from)
    ) return state
    const next: Operation = {
      ...operation,
      heard: new Set(operation.heard).add(from),
      version: message._tag === "Answer" && isNewer(message.version, operation.version)
        ? message.version
        : operation.version
    }
    return settle({ ...state, operation: next }, next, out)
  }

  /** Continues when a quorum has answered: with the second phase, the reply, or the next operation. */
  function settle(state: State, operation: Operation, out: Outbox<Words>): State {
    const { self } = state
    if (operation.heard.size < quorumOf(self)) return state
    const { id, request, version: newest } = operation
    if (operation.phase === "query") {
      const version = request._tag === "Write"
        ? { clock: newest.clock + 1, node: self.id, value: request.value }
        : newest
      const storing: Operation = { id, request, phase: "store", heard: new Set([self.id]), version }
      const next = { ...state, version: isNewer(version, state.version) ? version : state.version, operation: storing }
      ask(next, storing, out)
      return settle(next, storing, out)
    }
    if (repeat !== undefined) out.cancelTimer("repeat")
    out.reply(id, request._tag === "Write" ? { _tag: "Written" } : { _tag: "Value", value: newest.value })
    const [first, ...waiting] = state.waiting
    const free = { ...state, operation: undefined, waiting }
    return first === undefined ? free : begin(free, first.id, first.request, out)
  }
}
