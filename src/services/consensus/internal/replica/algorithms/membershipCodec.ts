/**
 * The codecs of configurations, and of the requests of operators and their answers.
 *
 * @internal
 */
import type { Fields } from "../../../../../network/codec/combinators.js"
import {
  boolean,
  constant,
  convert,
  list,
  nodeId,
  oneOf,
  pair,
  string,
  struct,
  union,
  varint
} from "../../../../../network/codec/combinators.js"
import type { Configuration } from "../../../../../protocols/raft/Configuration.js"
import type { Disks, Placed, Wish } from "../../../../../protocols/raft/Types.js"
import type {
  Administered,
  Administration,
  Answered,
  Change,
  Refusal,
  Reply
} from "../../../../../protocols/replication/Types.js"
import { nodeOrNone } from "./clientCodec.js"

const change = union<Change>("change", {
  AddVoter: [0, { id: nodeId }],
  Remove: [1, { id: nodeId }],
  AddLearner: {
    any: [[3, { id: nodeId, promote: constant(true) }, ({ promote }) => promote === true], [2, { id: nodeId }]]
  }
})

/** The requests of operators. */
export const administrationCodec = union<Administration>("administration", {
  TransferLeadership: [0, { to: nodeOrNone }],
  ChangeMembership: [1, { id: string, changes: list(change) }]
})

const refusal = oneOf<Refusal>("refusal", ["NotReady", "Busy", "NoVoters", "NotAVoter", "Abandoned", "TooMany"])

/** The answers to operators. */
export const administeredCodec = union<Administered>("answer to an operator", {
  MembershipChanged: [0, { index: varint }],
  LeadershipTransferred: [1, {}],
  Refused: [2, { refusal }]
})

/** Whether an answer is for an operator or for the application, and not for a client. */
export const isAdministered = <R>(reply: Answered<R>): reply is Exclude<Answered<R>, Reply<R>> =>
  reply._tag === "MembershipChanged" || reply._tag === "LeadershipTransferred" || reply._tag === "Refused" ||
  reply._tag === "SnapshotKept" || reply._tag === "SnapshotUnwanted" || reply._tag === "SnapshotAwaited"

const nodes = list(nodeId)

/** A configuration and the changes that led to it. */
export const configurationFields = {
  configuration: struct<Configuration>({
    voters: nodes,
    outgoing: nodes,
    learners: nodes,
    learnersNext: nodes,
    promotable: nodes,
    autoLeave: boolean
  }),
  changes: list(string)
}

export const placedFields: Fields<Placed> = { index: varint, ...configurationFields }

/** The greetings of nodes with blank disks. */
export const helloFields = { node: nodeId, disk: varint, wish: oneOf<Wish>("wish", ["begin", "return", "join"]) }
export const knownFields = { disk: varint, own: varint, isKnown: boolean }

export const disks = convert<Disks | undefined, Disks>(
  list(pair(nodeId, varint)),
  (all) => all.length === 0 ? undefined : all,
  (all) => all ?? []
)
