/**
 * The digests of an application that makes the images of checkpoints (`Images`), for the checker and the simulator.
 * Combine it with `replication/Imaging`, which makes the images.
 *
 * @since 0.2.0
 */
import type { Protocol } from "../../core/Protocol.js"
import type { StateMachine } from "../replication/Types.js"
import type { Authenticator } from "./Authenticator.js"
import { ofTree } from "./Digests.js"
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
  const completed = (request: P["request"]): P["request"] => {
    if (request._tag === "SnapshotMade") return { ...request, digest: ofTree(hash(request.data)) }
    if (request._tag === "SnapshotRestored") return { ...request, digest: ofTree(hash(encode(request.image))) }
    return request
  }
  return {
    ...protocol,
    onRequest: (state, id, request, out) => protocol.onRequest?.(state, id, completed(request), out) ?? state
  }
}
