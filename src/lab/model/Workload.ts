/**
 * The clients of a system. A client makes one request at a time to a node, and is part of the system's state.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId, Vocabulary } from "../../core/Protocol.js"

/**
 * A possible next request of a client, and its node.
 *
 * @since 0.1.0
 * @category models
 */
export interface Ask<P extends Vocabulary> {
  readonly node: NodeId
  readonly request: P["request"]
}

/**
 * A client as a state machine. It must end, because a client that makes requests forever has infinitely many states.
 *
 * @since 0.1.0
 * @category models
 */
export interface Client<P extends Vocabulary> {
  readonly initial: unknown
  /**
   * Returns the possible requests, each of which is a branch, or nothing if the client has finished. Nodes that are
   * down receive no requests.
   */
  readonly asks: (state: unknown) => ReadonlyArray<Ask<P>>
  readonly onReply: (state: unknown, reply: P["reply"], ask: Ask<P>) => unknown
  /** The node crashed before it answered, so the outcome is unknown. */
  readonly onLost: (state: unknown, ask: Ask<P>) => unknown
}

/**
 * The state of a client between two events.
 *
 * @since 0.1.0
 * @category models
 */
export interface ClientLocal<P extends Vocabulary> {
  readonly state: unknown
  /** The number of its requests. */
  readonly asked: number
  readonly open: (Ask<P> & { readonly id: RequestId }) | undefined
}

/**
 * Creates a client with states S.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import { NodeId } from "synod"
 * import { Workload } from "synod/lab"
 *
 * type ProtocolTypes = Protocol.Types<{ request: "lock"; reply: "granted" | "busy" }>
 * // asks until it has the lock, at most three times
 * const client = Workload.client<ProtocolTypes, number>({
 *   initial: 3,
 *   asks: (left) => left === 0 ? [] : [{ node: NodeId.make("a"), request: "lock" }],
 *   onReply: (left, reply) => reply === "granted" ? 0 : left - 1,
 *   onLost: (left) => left - 1
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const client = <P extends Vocabulary, S>(of: {
  readonly initial: S
  readonly asks: (state: S) => ReadonlyArray<Ask<P>>
  readonly onReply: (state: S, reply: P["reply"], ask: Ask<P>) => S
  readonly onLost?: (state: S, ask: Ask<P>) => S
}): Client<P> => ({
  initial: of.initial,
  // the model returns only states that the client has created
  asks: (state) => of.asks(state as S),
  onReply: (state, reply, ask) => of.onReply(state as S, reply, ask),
  onLost: (state, ask) => {
    const after = of.onLost === undefined ? state : of.onLost(state as S, ask)
    return after === undefined && of.initial !== undefined ? state : after
  }
})

/**
 * Creates a client that makes a list of requests, each to any of the nodes, whatever the answers are.
 *
 * @example
 * ```ts
 * import { NodeId } from "synod"
 * import { Workload } from "synod/lab"
 *
 * // for the `clients` of a model: two increments, each at any node
 * const client = Workload.script(["a", "b"].map(NodeId.make), [{ add: 1 }, { add: 2 }])
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const script = <P extends Vocabulary>(
  nodes: ReadonlyArray<NodeId>,
  requests: ReadonlyArray<P["request"]>
): Client<P> =>
  client<P, number>({
    initial: 0,
    asks: (done) => done < requests.length ? nodes.map((node) => ({ node, request: requests[done]! })) : [],
    onReply: (done) => done + 1,
    onLost: (done) => done + 1
  })
