/** What nodes tell each other about their servers, and which of two nodes on different servers makes way. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Timeline } from "../../../../postgres/timeline.js"

/** Whether the server on the timeline `own` has been replaced by the one on `other`. */
export const isReplaced = (own: Timeline, other: Timeline): boolean =>
  other.store === own.store && other.number > own.number

export const isSameTimeline = (own: Timeline, other: Timeline): boolean =>
  other.store === own.store && other.number === own.number

/**
 * A node is idle if it is no host, still starts, has made way, or cannot write to its server. It is waiting if it would serve
 * as soon as the hosts of other servers have stopped.
 */
export const standings = { idle: 0, waiting: 1, fresh: 2, established: 3 } as const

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
  host: Schema.String,
  /** Where the sender answers inquiries, if it is a host. The port is 0 on a network without addresses. */
  address: Schema.NullOr(Schema.Struct({ host: Schema.String, port: Schema.Number })),
  /** True if the server has recorded that hosts serve it in its present run. */
  isAccepted: Schema.Boolean,
  /** True if the sender knows of a reason not to use its server. */
  isOpposed: Schema.Boolean,
  /** True if that reason is the choice of the sender's state machines. */
  isVetoed: Schema.Boolean,
  /** True if the server has recorded such a reason. */
  isRefused: Schema.Boolean,
  /** `started` of the rival that this record names. Else 0. */
  lostTo: Schema.Number,
  /** The heartbeats since the sender's server has last confirmed a write. */
  silence: Schema.Number,
  /** The ticket of the sender's `Fence`, and the last one that the sender has heard from the receiver. */
  ticket: Schema.Number,
  echo: Schema.Number,
  wantsReply: Schema.Boolean
})
export type Side = typeof Side.Type

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Side))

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
