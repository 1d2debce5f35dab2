/**
 * Two-phase commit with a log of decisions, among members that change.
 *
 * With `Config.mayForget` the journal of a node is only a cache, and these rules replace it:
 * - A lifetime takes part only when the log has opened its epoch, so no two lifetimes share one.
 * - It prepares only what the coordinator has addressed to that epoch. So a branch is prepared at most once, and only
 *   the lifetime that could vote for it may abort it without the log.
 * - It acknowledges a commit of which it has no record only after all its stores have carried that out.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { TxId } from "../TxId.js"
import type { Request, Words } from "../Types.js"

/** A node has left, and others have carried out its part of a commit. */
export interface Excused {
  readonly _tag: "Excused"
  readonly transaction: TxId
  readonly node: NodeId
}

export interface Following<W> extends Omit<Words<W>, "request"> {
  readonly request: Request<W> | Excused
}

export interface Surroundings {
  readonly members: () => ReadonlyArray<NodeId>
  readonly mayPrepare: (epoch: number) => boolean
}

export const following = <W>(
  protocol: Protocol<Words<W>>,
  { mayPrepare, members }: Surroundings
): Protocol<Following<W>> => {
  const inner = protocol as unknown as Protocol<Following<W>> // it gets no `Excused`, and all else is the same
  return {
    ...inner,
    start: ({ id }, durable, out) =>
      inner.start(
        {
          id,
          get nodes() {
            return members()
          }
        },
        durable,
        out
      ),
    onMessage: (state, from, message, out) =>
      // the coordinator repeats its question
      message._tag === "Prepare" && !mayPrepare(state.epoch) ? state : inner.onMessage(state, from, message, out),
    onRequest: (state, id, request, out) => {
      if (request._tag !== "Excused") return inner.onRequest!(state, id, request, out)
      out.reply(id, { _tag: "Noted" })
      return inner.onMessage(state, request.node, { _tag: "Ack", transaction: request.transaction }, out)
    }
  }
}
