/**
 * What a SWIM node knows about the others: whether they are alive, accused or down, in which incarnation, and which of
 * this is still to be spread.
 *
 * Rumours have a total order: the higher incarnation wins, then down over accused over alive. They may therefore arrive
 * in any order and any number of times.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Rumour {
  readonly node: NodeId
  readonly status: "alive" | "accused" | "down"
  readonly incarnation: number
  /** The accuser. Each of several accusers is reported once. */
  readonly by: NodeId
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Member {
  readonly status: Rumour["status"]
  readonly incarnation: number
  /** The nodes that accuse it independently, including the first one. */
  readonly accusers: ReadonlyArray<NodeId>
  /** The number of ticks since the accusation. */
  readonly age: number
  /** How often the last change must still be told. */
  readonly tellings: number
}

/**
 * All other nodes by id.
 *
 * @since 0.1.0
 * @category models
 */
export type Members = ReadonlyMap<NodeId, Member>

const rank = { alive: 0, accused: 1, down: 2 } as const

/**
 * Returns the member after a rumour, or the same member if the rumour is not new. At most `most` accusers count.
 *
 * @internal
 */
export const hear = (member: Member, rumour: Rumour, most: number, tellings: number): Member => {
  const { by, incarnation, status } = rumour
  const isNew = incarnation > member.incarnation ||
    (incarnation === member.incarnation && rank[status] > rank[member.status])
  if (isNew) {
    return { status, incarnation, accusers: status === "accused" ? [by] : [], age: 0, tellings }
  }
  const isFurther = status === "accused" && member.status === "accused" && incarnation === member.incarnation &&
    member.accusers.length < most && !member.accusers.includes(by)
  return isFurther ? { ...member, accusers: [...member.accusers, by], tellings } : member
}

/**
 * Returns how often a change is told in a group of this size: three times the number of binary digits of the size. This
 * reaches all nodes with high probability.
 *
 * @since 0.1.0
 * @category accessors
 */
export const tellingsIn = (size: number): number => 3 * (32 - Math.clz32(size))

/** Maximum number of rumours in one message. */
const most = 6

/**
 * Returns the rumours for a message to a node, and the members with their counts reduced. Accusations of the receiver
 * come first, even if they were told before, so that it can object. Then come the rumours that were told least.
 *
 * @internal
 */
export const tell = (
  members: Members,
  to: NodeId,
  self: Omit<Rumour, "by">
): readonly [rumours: ReadonlyArray<Rumour>, members: Members] => {
  const accused = members.get(to)
  let rumours: ReadonlyArray<Rumour> = [
    { ...self, by: self.node },
    ...(accused === undefined || accused.status === "alive" ? [] : rumoursOf(to, accused))
  ]
  const updates = [...members].filter(([node, { tellings }]) => tellings > 0 && node !== to)
  if (updates.length === 0) return [rumours, members]
  const next = new Map(members)
  for (const [node, member] of updates.sort(([, one], [, other]) => other.tellings - one.tellings)) {
    if (rumours.length >= most) break
    rumours = [...rumours, ...rumoursOf(node, member)]
    next.set(node, { ...member, tellings: member.tellings - 1 })
  }
  return [rumours, next]
}

const rumoursOf = (node: NodeId, { accusers, incarnation, status }: Member): ReadonlyArray<Rumour> =>
  accusers.length === 0
    ? [{ node, status, incarnation, by: node }]
    : accusers.map((by) => ({ node, status, incarnation, by }))
