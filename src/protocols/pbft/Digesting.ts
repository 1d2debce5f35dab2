/**
 * The digests of an application that makes the images of checkpoints (`Images`), for the checker and the simulator.
 * Combine it with `replication/Imaging`, which makes the images.
 *
 * If the protocol leaves the kind of digest open, each replica chooses one. So replicas disagree about it as they do
 * during an upgrade.
 *
 * @since 0.2.0
 */
import type { Outbox, Protocol } from "../../core/Protocol.js"
import type { StateMachine } from "../replication/Types.js"
import type { Authenticator } from "./Authenticator.js"
import type { Kind } from "./Digests.js"
import { kindOf, ofTree } from "./Digests.js"
import type { Pbft } from "./Types.js"

/**
 * Adds digests to the images that the application makes and restores.
 *
 * @since 0.2.0
 * @category transformers
 */
export const digesting = <S, C, R>(
  protocol: Protocol<Pbft<S, C, R>>,
  { encode }: Pick<StateMachine<S, never, R>, "encode">,
  { hash }: Pick<Authenticator, "hash">
): Protocol<Pbft<S, C, R>> => {
  type P = Pbft<S, C, R>
  const digest = (data: Uint8Array, kind: Kind): string => kind === "Tree" ? ofTree(hash(data)) : hash(data)
  const completed = ({ due, transfer }: P["state"], request: P["request"], out: Outbox<P>): P["request"] => {
    if (request._tag === "SnapshotMade" && due !== undefined) {
      const isOther = !due.isSettled && out.choose(2, "kind of digest") === 1
      const kind = isOther === (due.kind === "Tree") ? "Whole" : "Tree"
      return { ...request, digest: digest(request.data, kind) }
    }
    if (request._tag === "SnapshotRestored" && transfer !== undefined) {
      return { ...request, digest: digest(encode(request.image), kindOf(transfer.checkpoint.digest)) }
    }
    return request
  }
  return {
    ...protocol,
    onRequest: (state, id, request, out) =>
      protocol.onRequest?.(state, id, completed(state, request, out), out) ?? state
  }
}
