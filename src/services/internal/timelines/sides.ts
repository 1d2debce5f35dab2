/** What nodes tell each other about their servers, and which of two nodes on different servers makes way. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** A node is idle if it is no host, still starts, has made way, or gets no answers from its server. */
export const standings = { idle: 0, fresh: 1, established: 2 } as const

/** It begins with the fields of a `Timeline`. */
export const Side = Schema.Struct({
  store: Schema.String,
  number: Schema.Number,
  started: Schema.Number,
  /** An operator changes it to make a copy a store of its own. */
  identity: Schema.Number,
  /** `started` of the receiver's server, if the sender's server has answered since the sender heard of that one. Else 0. */
  outlived: Schema.Number,
  /** True if a running host has moved to this server from a lower timeline. No host does that for a mere copy. */
  isFailover: Schema.Boolean,
  standing: Schema.Number,
  /** The heartbeats since the sender's server has last answered. */
  silence: Schema.Number,
  wantsReply: Schema.Boolean
})
export type Side = typeof Side.Type

const decode = Schema.decodeUnknownOption(Schema.parseJson(Side))

export const parseSide = (json: string | undefined): Side | undefined => Option.getOrUndefined(decode(json))

/**
 * Whether a node must not serve beside a host of another server. A failover has priority, and then the side that was
 * serving first. If neither was, the lower timeline stays, or else the server that has run longer: the other may be a copy.
 */
export const makesWay = (own: Side, other: Side): boolean => {
  const lead = own.store === other.store ? own.number - other.number : undefined
  if (other.standing === standings.idle || (own.isFailover && (lead ?? 0) > 0)) return false
  if (lead === 0 && own.isFailover !== other.isFailover) return other.isFailover
  return (other.standing - own.standing || lead || own.started - other.started) > 0
}
