/**
 * How a node handles the requests of its clients, for every algorithm: it turns them into entries or forwards them to
 * the leader, and answers them.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import type { Limits } from "./Limits.js"
import type { Administered, Administration, Operation, Reply, Request } from "./Types.js"

/** A request that a node forwards to its leader, and the answer of that leader. */
type Forwarding<C, R> =
  | { readonly _tag: "Forward"; readonly id: RequestId; readonly request: Request<C> | Administration }
  | { readonly _tag: "Forwarded"; readonly id: RequestId; readonly reply: Reply<R> | Administered }

/**
 * The part of an outbox that answers clients, of this node and of others.
 *
 * @since 0.2.0
 * @category models
 */
export interface Outlet<R, C = never> {
  readonly now: {
    readonly send: (to: NodeId, message: Forwarding<C, R>) => void
    readonly reply: (id: RequestId, reply: Reply<R> | Administered) => void
  }
}

/**
 * Answers a request of a client of this node (`from` is undefined) or of another node. Every answer depends on a
 * quorum, so it waits for no write of this node.
 *
 * @internal
 */
export const answer = <R>(
  from: NodeId | undefined,
  id: RequestId,
  reply: Reply<R> | Administered,
  out: Outlet<R>
): void => {
  if (from === undefined) out.now.reply(id, reply)
  else out.now.send(from, { _tag: "Forwarded", id, reply })
}

/**
 * Handles a request at a node that does not lead: forwards the request of an own client to the leader.
 *
 * @internal
 */
export const forward = <C, R>(
  { maxReads }: Pick<Limits<never>, "maxReads">,
  { leader, reads }: { readonly leader: NodeId | undefined; readonly reads: Confirmed },
  from: NodeId | undefined,
  id: RequestId,
  request: Request<C> | Administration,
  out: Outlet<R, C>
): void => {
  if (from !== undefined || leader === undefined) answer(from, id, { _tag: "NotLeader", leader }, out)
  else if (request._tag === "Read" && reads.length >= maxReads) answer(from, id, { _tag: "Overloaded" }, out)
  else out.now.send(leader, { _tag: "Forward", id, request })
}

/**
 * Tells the clients that wait at a leader that it no longer leads. The outcome of a command is unknown. A read was not
 * executed.
 *
 * @internal
 */
export const abandon = <R>(
  { pending, reads }: { readonly pending: Queue; readonly reads: Queue },
  leader: NodeId | undefined,
  out: Outlet<R>
): void => {
  for (const { from, id } of pending.entries()) {
    if (id !== undefined) answer(from, id, { _tag: "LeadershipLost" }, out)
  }
  for (const { from, id } of reads.entries()) {
    if (id !== undefined) answer(from, id, { _tag: "NotLeader", leader }, out)
  }
}

interface Queue {
  readonly entries: () => Iterable<{ readonly from: NodeId | undefined; readonly id: RequestId | undefined }>
}

/**
 * Returns the entry of a request in a leader's term.
 *
 * @internal
 */
export const entryOf = <C>(
  request: Exclude<Request<C>, { readonly _tag: "Read" }>,
  term: number
): Operation<C> & { readonly term: number } =>
  request._tag === "OpenSession"
    ? { _tag: "OpenSession", term }
    : {
      _tag: "Command",
      term,
      session: request.session,
      sequence: request.sequence,
      lowest: request.lowest,
      command: request.command
    }

/**
 * Handles the answer of another node to a request that this node has forwarded. A refusal concerns only the copy of the
 * request that reached that node.
 *
 * @internal
 */
export const forwarded = <R>(reply: Reply<R> | Administered): Reply<R> | Administered =>
  reply._tag === "NotLeader"
    ? { _tag: "NotLeader", leader: reply.leader, forwarded: true }
    : reply._tag === "Overloaded"
    ? { _tag: "Overloaded", forwarded: true }
    : reply

/**
 * Reads of this node's clients that the leader confirmed. Each waits until its index is applied at this node.
 *
 * @since 0.1.0
 * @category models
 */
export type Confirmed = ReadonlyArray<{ readonly id: RequestId; readonly index: number }>

/**
 * Answers the reads whose index is applied, and returns the others.
 *
 * @internal
 */
export const serve = (
  reads: Confirmed,
  applied: number,
  out: { readonly reply: (id: RequestId, reply: Reply<never>) => void }
): Confirmed => {
  if (!reads.some(({ index }) => index <= applied)) return reads
  for (const { id, index } of reads) if (index <= applied) out.reply(id, { _tag: "Readable", index })
  return reads.filter(({ index }) => index > applied)
}

/**
 * Returns the handler of a read that the leader confirmed. The read is answered once its index is applied at this node.
 *
 * @internal
 */
export const confirming =
  <State extends { readonly applied: number; readonly reads: Confirmed }>(
    copy: (state: State) => State & { reads: Confirmed }
  ) =>
  (
    state: State,
    id: RequestId,
    index: number,
    out: { readonly now: { readonly reply: (id: RequestId, reply: Reply<never>) => void } }
  ): State => {
    if (index <= state.applied) {
      out.now.reply(id, { _tag: "Readable", index })
      return state
    }
    const draft = copy(state)
    draft.reads = [...state.reads, { id, index }]
    return draft
  }
