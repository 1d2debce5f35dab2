/**
 * The transactional store as a replicated state machine. It uses the handler of `StoreNode`, and returns its answers as
 * results.
 *
 * Promises, locks and waiting requests are in the log, so they survive the node that made them. `hosts` has this node
 * for each transaction. From version 2 on, an abort counts only in the name of this node, and a node's former processes
 * can neither prepare nor abort. A node that knows the outcome aborts in the name of the host. A command with
 * `process` has these rules in version 1 too, which PBFT never leaves.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import { requestId } from "../../core/Protocol.js"
import { Recorder } from "../../core/Recorder.js"
import { empty } from "./Store.js"
import type { Reply, Request, Words } from "./StoreNode.js"
import { protocol } from "./StoreNode.js"
import type { TxId } from "./TxId.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface State {
  /** The number of the last command, from 1. */
  readonly revision: number
  readonly store: Words["state"]
  /** The node of each transaction that holds locks or waits for them. */
  readonly hosts: ReadonlyMap<TxId, NodeId>
  /**
   * The latest process of each node.
   *
   * @since 0.4.0
   */
  readonly processes?: ReadonlyMap<NodeId, number> | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Command {
  readonly by: NodeId
  readonly request: Exclude<Request, { readonly _tag: "Held" }>
  /**
   * A number that grows with each process of the node. Defaults to 0.
   *
   * @since 0.4.0
   */
  readonly process?: number | undefined
}

/**
 * The requests that a command has answered, often including its own. Each is identified by the revision of its command.
 *
 * @since 0.1.0
 * @category models
 */
export interface Result {
  readonly revision: number
  readonly replies: ReadonlyArray<readonly [to: RequestId, reply: Reply]>
}

/**
 * @since 0.1.0
 * @category constants
 */
export const initial: State = { revision: 0, store: { store: empty, waiting: [] }, hosts: new Map() }

/**
 * Returns the request id for a command with this revision.
 *
 * @since 0.1.0
 * @category constructors
 */
export const idOf = (revision: number): RequestId => requestId(Math.floor(revision / 2 ** 32), revision % 2 ** 32)

const isOpen = ({ store, waiting }: Words["state"], transaction: TxId): boolean =>
  store.held.has(transaction) ||
  waiting.some(([, request]) => request._tag !== "Read" && request.transaction === transaction)

/**
 * Executes one command. Returns the next state, and the requests that it has answered.
 *
 * @since 0.1.0
 * @category semantics
 */
export const apply = (before: State, { by, process = 0, request }: Command, version = 1): readonly [State, Result] => {
  const revision = before.revision + 1
  const id = idOf(revision)
  const latest = before.processes?.get(by) ?? 0
  const state = process > latest
    ? { ...before, processes: new Map(before.processes).set(by, process) }
    : before
  const answer = (
    reply: Reply
  ): readonly [State, Result] => [{ ...state, revision }, { revision, replies: [[id, reply]] }]
  const host = "transaction" in request ? state.hosts.get(request.transaction) ?? by : by
  const isAbort = request._tag === "Decide" && request.decision === "abort"
  if (process < latest && (isAbort || request._tag === "Prepare")) {
    return answer({ _tag: "Refused", reason: `a later process of ${by} has opened the store` })
  }
  if (request._tag === "Prepare" && host !== by) {
    return answer({ _tag: "Refused", reason: `the store already takes part in this transaction at ${host}` })
  }
  if ((version >= 2 || process > 0) && isAbort && host !== by) return answer({ _tag: "Done" })
  const out = new Recorder<Words>(() => 0)
  const store = protocol.onRequest!(state.store, id, request, out)
  const hosts = "transaction" in request ? [...state.hosts, [request.transaction, host] as const] : [...state.hosts]
  return [
    { ...state, revision, store, hosts: new Map(hosts.filter(([transaction]) => isOpen(store, transaction))) },
    { revision, replies: out.effects.flatMap((one) => one._tag === "Reply" ? [[one.id, one.reply] as const] : []) }
  ]
}
