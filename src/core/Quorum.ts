/**
 * Quorums for votes, commits, read confirmation and check-quorum. A joint configuration combines two quorums and takes
 * the minimum. Quorums are plain data, because protocol states contain them.
 *
 * Laws, each checked by a property test:
 * - The empty majority is neutral in a joint quorum. joint(a, a) = a, and joint(a, b) = joint(b, a).
 * - Raising an acknowledgement never lowers `committed`.
 * - `committed(ack)` is the largest i for which the votes `ack >= i` are won.
 * - More votes never change `Won` or `Lost`.
 *
 * Source: etcd-io/raft `quorum/`; H. Howard, D. Malkhi, A. Spiegelman, "Flexible Paxos", 2016.
 *
 * @since 0.1.0
 */
import type { NodeId } from "./NodeId.js"

/**
 * A quorum system: any `size` of the voters, or both quorums of a joint configuration.
 *
 * @since 0.1.0
 * @category models
 */
export type Quorum =
  | { readonly _tag: "Threshold"; readonly voters: ReadonlyArray<NodeId>; readonly size: number }
  | { readonly _tag: "Joint"; readonly incoming: Quorum; readonly outgoing: Quorum }

/**
 * The state of a vote. `Won` and `Lost` are final.
 *
 * @since 0.1.0
 * @category models
 */
export type VoteResult = "Won" | "Lost" | "Pending"

const distinct = (voters: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> => [...new Set(voters)].sort()

/**
 * Returns the quorum of more than half of the voters. Without voters it wins every vote and commits infinity, which
 * makes it neutral in a joint quorum.
 *
 * @since 0.1.0
 * @category constructors
 */
export const majority = (voters: ReadonlyArray<NodeId>): Quorum => {
  const unique = distinct(voters)
  return { _tag: "Threshold", voters: unique, size: unique.length === 0 ? 0 : Math.floor(unique.length / 2) + 1 }
}

/**
 * Returns the quorum that needs both quorums (Raft's joint consensus).
 *
 * @example
 * ```ts
 * import { NodeId, Quorum } from "synod"
 *
 * const [a, b, c, d] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c"), NodeId.make("d")]
 * // while d replaces a, a decision needs a majority of the new voters and one of the old voters
 * const changing = Quorum.joint(Quorum.majority([b, c, d]), Quorum.majority([a, b, c]))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const joint = (incoming: Quorum, outgoing: Quorum): Quorum => ({ _tag: "Joint", incoming, outgoing })

/**
 * Returns different quorums for elections (`q1` nodes) and commits (`q2` nodes). Throws a `RangeError` unless they
 * always intersect: q1 + q2 > n, with both in [1, n]. Reads are confirmed by a commit quorum.
 *
 * @example
 * ```ts
 * import { NodeId, Quorum } from "synod"
 *
 * const nodes = ["a", "b", "c", "d", "e"].map(NodeId.make)
 * const { commit, elect } = Quorum.flexible(nodes, 4, 2) // two nodes commit, and four elect a leader
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const flexible = (
  voters: ReadonlyArray<NodeId>,
  q1: number,
  q2: number
): { readonly elect: Quorum; readonly commit: Quorum } => {
  const unique = distinct(voters)
  const n = unique.length
  const isSize = (q: number) => Number.isInteger(q) && q >= 1 && q <= n
  if (!isSize(q1) || !isSize(q2) || q1 + q2 <= n) {
    throw new RangeError(`flexible quorums of ${q1} and ${q2} do not always intersect among ${n} nodes`)
  }
  return {
    elect: { _tag: "Threshold", voters: unique, size: q1 },
    commit: { _tag: "Threshold", voters: unique, size: q2 }
  }
}

/**
 * Returns quorums for `f` Byzantine faults. A quorum has ceil((n + f + 1) / 2) nodes, so any two intersect in at least
 * f + 1 nodes. A weak certificate has f + 1 nodes, at least one of which is correct. Throws a `RangeError` if n < 3f +
 * 1, or if an id is repeated.
 *
 * @example
 * ```ts
 * import { NodeId, Quorum } from "synod"
 *
 * const { quorum, weak } = Quorum.byzantine(["a", "b", "c", "d"].map(NodeId.make), 1) // of 3 and of 2 nodes
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const byzantine = (
  voters: ReadonlyArray<NodeId>,
  f: number
): { readonly quorum: Quorum; readonly weak: Quorum } => {
  const unique = distinct(voters)
  const n = unique.length
  if (n !== voters.length) throw new RangeError(`Byzantine quorums need distinct ids, got ${voters.join(", ")}`)
  if (!Number.isInteger(f) || f < 0 || n < 3 * f + 1) {
    throw new RangeError(`${n} nodes cannot tolerate ${f} Byzantine faults: at least ${3 * f + 1} are needed`)
  }
  return {
    quorum: { _tag: "Threshold", voters: unique, size: Math.ceil((n + f + 1) / 2) },
    weak: { _tag: "Threshold", voters: unique, size: f + 1 }
  }
}

/**
 * Returns all voters.
 *
 * @since 0.1.0
 * @category accessors
 */
export const members = (quorum: Quorum): ReadonlyArray<NodeId> =>
  quorum._tag === "Threshold" ? quorum.voters : distinct([...members(quorum.incoming), ...members(quorum.outgoing)])

/**
 * Returns the largest index that a quorum has acknowledged, or Infinity if there are no voters. `ack` returns 0 for a
 * voter without an acknowledgement.
 *
 * @example
 * ```ts
 * import { NodeId, Quorum } from "synod"
 *
 * const acknowledged = new Map([[NodeId.make("a"), 7], [NodeId.make("b"), 5], [NodeId.make("c"), 2]])
 * Quorum.committed(Quorum.majority([...acknowledged.keys()]), (id) => acknowledged.get(id) ?? 0) // 5
 * ```
 *
 * @since 0.1.0
 * @category algebra
 */
export const committed = (quorum: Quorum, ack: (id: NodeId) => number): number => {
  if (quorum._tag === "Joint") return Math.min(committed(quorum.incoming, ack), committed(quorum.outgoing, ack))
  const { size, voters } = quorum
  const n = voters.length
  if (size === 0) return Infinity
  // the size-th largest acknowledgement, by insertion into a preallocated array, so that clusters of up to 16 nodes
  // need no allocation
  const sorted = n <= scratch.length ? scratch : new Float64Array(n)
  for (let i = 0; i < n; i++) {
    const value = ack(voters[i]!)
    let j = i
    while (j > 0 && sorted[j - 1]! < value) {
      sorted[j] = sorted[j - 1]!
      j--
    }
    sorted[j] = value
  }
  return sorted[size - 1]!
}

const scratch = new Float64Array(16)

/**
 * Returns the state of a vote. `votes` returns `undefined` for a voter that has not answered.
 *
 * @example
 * ```ts
 * import { NodeId, Quorum } from "synod"
 *
 * const [a, b, c, d] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c"), NodeId.make("d")]
 * const changing = Quorum.joint(Quorum.majority([b, c, d]), Quorum.majority([a, b, c])) // d replaces a
 * const votes = new Map([[a, true], [b, true]])
 * Quorum.vote(changing, (id) => votes.get(id)) // "Pending": a and b are a majority of the old voters only
 * ```
 *
 * @since 0.1.0
 * @category algebra
 */
export const vote = (quorum: Quorum, votes: (id: NodeId) => boolean | undefined): VoteResult => {
  if (quorum._tag === "Joint") {
    const a = vote(quorum.incoming, votes)
    const b = vote(quorum.outgoing, votes)
    return a === "Lost" || b === "Lost" ? "Lost" : a === "Won" && b === "Won" ? "Won" : "Pending"
  }
  let granted = 0
  let open = 0
  for (const voter of quorum.voters) {
    const answer = votes(voter)
    if (answer === undefined) open++
    else if (answer) granted++
  }
  return granted >= quorum.size ? "Won" : granted + open < quorum.size ? "Lost" : "Pending"
}
