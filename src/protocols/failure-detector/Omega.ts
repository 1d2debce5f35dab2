/**
 * Omega: the eventual leader, which is the smallest node that an eventually perfect detector does not suspect.
 *
 * Guarantee: eventually all correct nodes follow the same correct node forever. Before that there may be several
 * leaders, or a crashed one, so the leader is a hint and not a permission. A leader that must be the only one needs a
 * term that others check (see `LeaderElection.layerConsensus`).
 * Model: that of the detector. Message flow: no messages of its own.
 * Source: Chandra, Hadzilacos and Toueg, "The weakest failure detector for solving consensus", JACM 43(4), 1996.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import { compare } from "../../core/NodeId.js"
import type { NodeContext } from "../../core/Protocol.js"
import type { Detector, DetectorWords, Opinion } from "./Detector.js"

/**
 * Returns the smallest trusted id. The node itself counts as trusted.
 *
 * @since 0.1.0
 * @category accessors
 */
export const leaderOf = (nodes: ReadonlyArray<NodeId>, opinion: (node: NodeId) => Opinion, self: NodeId): NodeId =>
  nodes.reduce((least, node) => compare(node, least) < 0 && opinion(node) === "trusted" ? node : least, self)

/**
 * Returns the leader in a state of a detector. The type refuses detectors without eventual accuracy, because their
 * leader might change forever.
 *
 * @since 0.1.0
 * @category constructors
 */
export const omega =
  <P extends DetectorWords & { readonly state: { readonly self: NodeContext } }>(
    { opinion }: Detector<"EventuallyP", P>
  ): (state: P["state"]) => NodeId =>
  (state) => leaderOf(state.self.nodes, (node) => opinion(state, node), state.self.id)
