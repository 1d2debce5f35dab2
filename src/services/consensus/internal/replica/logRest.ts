/**
 * A log rests when its node has applied all entries. Each committed entry is in the log of a majority. So if all members
 * say that they rest at one index, the state at that index was the latest one when they were asked.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Algorithm, Replicating } from "./algorithm.js"

export interface Rest {
  readonly index: number
  readonly members: ReadonlyArray<NodeId>
}

/** The property of a replica that tells whether its log rests. It is no part of the public interface. */
export const readRest: unique symbol = Symbol("synod/readRest")

export interface HasRest {
  readonly [readRest]?: () => Rest | undefined
}

/** A node without a leader does not rest. Nor does a leader while a member has not confirmed an entry. */
export const restOf = <S, C, R, P extends Replicating<S, C, R>>(
  algorithm: Algorithm<P>,
  state: P["state"] | undefined
): Rest | undefined => {
  if (state === undefined || algorithm.logOf?.(state).last !== state.applied) return undefined
  const { members, peers } = algorithm.progress(state)
  if (algorithm.leadership(state).leader === undefined || peers.some(({ lag }) => lag > 0)) return undefined
  return { index: state.applied, members: members.map(({ node }) => node) }
}
