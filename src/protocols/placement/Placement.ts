/**
 * Who owns which partition. Durable and virtual actors are placed by it. Each host writes a heartbeat into the store in
 * rounds, and reads the members and the owners. A partition belongs at the member with the highest weight for it, so a
 * change of the members moves few of them.
 *
 * An owner gives up a partition that belongs elsewhere, and then assigns it. A partition whose owner is no member is
 * claimed by the member at which it belongs. Safety does not depend on any of this: each claim raises the epoch.
 *
 * Source: D. Thaler and C. Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", 1998.
 */
import type { NodeId } from "../../core/NodeId.js"

/** The owner of a partition. A new partition has the owner "" and the epoch 0. */
export interface Ownership {
  readonly owner: string
  readonly epoch: number
}

/** If the partition still has this epoch, it gets this owner, the next epoch, and the sequence number 0. */
export interface Claim extends Ownership {
  readonly partition: number
}

export interface Member {
  /** The name of one lifetime of a node: `incarnation:node`. */
  readonly id: string
  readonly beat: number
  readonly isLeaving: boolean
  /** The number of rounds in which this node has seen the same heartbeat. */
  readonly silence: number
}

/** A partition belongs at one of the members with the highest affinity for it. All hosts must come to agree on these numbers. */
export type Affinity = (member: string, partition: number) => number

/** Returns the node of a member's id. */
export const nodeOf = (id: string): NodeId => id.slice(id.indexOf(":") + 1) as NodeId // an id ends with a node id

/** FNV-1a of the UTF-16 code units, with the final mix of MurmurHash3. Stored data depend on it. */
export const hash = (text: string, seed = 0): number => {
  let h = 0x811c9dc5 ^ Math.imul(seed, 0x9e3779b1)
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193)
  h = Math.imul(h ^ h >>> 16, 0x85ebca6b)
  h = Math.imul(h ^ h >>> 13, 0xc2b2ae35)
  return (h ^ h >>> 16) >>> 0
}

/** Returns the key of a member's row. */
export const keyOf = (id: string): string =>
  encodeURIComponent(nodeOf(id).slice(0, 80).toWellFormed()) + `/${hash(nodeOf(id))}`

/** Returns the candidate at which a partition belongs, or "". */
export const homeOf = (candidates: ReadonlyArray<string>, partition: number, affinity?: Affinity): string => {
  let home = ""
  let highest = -1
  for (const id of candidates) {
    const weight = 2 ** 32 * (affinity?.(id, partition) ?? 0) + hash(nodeOf(id), partition)
    if (weight > highest || (weight === highest && id < home)) [home, highest] = [id, weight]
  }
  return home
}

/** Returns a member as it is after a round. `isBeat` says that an interval has passed, so its silence is counted. */
export const heard = (
  known: Member | undefined,
  { beat, id, isLeaving }: Omit<Member, "silence">,
  isBeat: boolean,
  lostAfterRounds: number
): Member => {
  const rounds = known?.id === id && known.beat === beat ? known.silence + (isBeat ? 1 : 0) : 0
  return { id, beat, isLeaving, silence: Math.min(rounds, lostAfterRounds) }
}

/** What a host knows when it decides on its claims. */
export interface Outlook {
  readonly id: string
  readonly routes: ReadonlyArray<Ownership>
  /** Whether the owner of a partition must be left alone: it is a member, or holds the partition for another purpose. */
  readonly isPresent: (owner: string) => boolean
  /** Whether this host has given up a partition that it owns. */
  readonly isReleased: (partition: number) => boolean
  readonly homeOf: (partition: number) => string
}

/** Returns the partitions that a host assigns, and those that it takes from owners that have gone. */
export const claimsOf = ({ homeOf, id, isPresent, isReleased, routes }: Outlook): ReadonlyArray<Claim> =>
  routes.flatMap(({ epoch, owner }, partition): ReadonlyArray<Claim> => {
    if (owner === id ? !isReleased(partition) : isPresent(owner)) return []
    const home = homeOf(partition)
    return owner === id || home === id ? [{ partition, epoch, owner: home }] : []
  })
