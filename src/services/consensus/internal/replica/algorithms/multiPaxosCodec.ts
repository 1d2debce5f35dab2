/**
 * The codecs of Multi-Paxos for messages and the disk.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"
import { boolean, list, nodeId, struct, union, varint } from "../../../../../network/codec/combinators.js"
import type { Durable, Entry, Epoch, Message, Record, Snapshot } from "../../../../../protocols/multi-paxos/Types.js"
import { operationKinds } from "./clientCodec.js"
import type { Stepwise } from "./logCodec.js"
import { chunkFields, forwardedKinds, forwardKinds, logSteps, readLog, snapshotCodec, stepwise } from "./logCodec.js"
import { configurationFields, disks, helloFields, knownFields, placedFields } from "./membershipCodec.js"

const ballot = varint
const index = varint
const epoch = struct<Epoch>({ number: varint, ...placedFields })
const snapshots = snapshotCodec<Snapshot>({ epoch, index, term: ballot })

/** A codec of entries, based on one of commands. */
export const entryCodec = <C>(command: Codec<C>): Codec<Entry<C>> =>
  union<Entry<C>>("entry", {
    Seal: [0, { term: ballot }],
    ...operationKinds(command),
    StopSign: [3, { term: ballot, ...configurationFields }]
  })

/** The records of the journal. */
export const recordCodec = <C>(entry: Codec<Entry<C>>): Codec<Record<C>> =>
  union<Record<C>>("record", {
    Promise: [0, { ballot }],
    Accept: [1, { index, entries: list(entry) }],
    Snapshot: [3, { snapshot: snapshots.whole, floor: index }],
    Disk: [4, { node: nodeId, disk: varint }]
  })

/** The content of a checkpoint. It may end with the log. */
export const durableCodec = <C>(entry: Codec<Entry<C>>): Stepwise<Durable<C>> =>
  stepwise<Durable<C>>(function*(durable, writer) {
    ballot.encode(durable.promised, writer)
    yield* snapshots.optionalSteps(durable.snapshot, writer)
    yield* logSteps(entry, durable.log, writer)
    if (durable.disks !== undefined) disks.encode(durable.disks, writer)
  }, function*(reader) {
    const promised = ballot.decode(reader)
    const snapshot = snapshots.readOptional(reader)
    const log = yield* readLog(entry, reader)
    return { promised, snapshot, log, disks: reader.remaining === 0 ? undefined : disks.decode(reader) }
  })

/**
 * The messages between nodes. `layout` is that of the images of a sender whose layout differs from this node. Results
 * of more than `maxResultBytes` are left out.
 */
export const messageCodec = <C, R>(
  command: Codec<C>,
  result: Codec<R>,
  layout?: string,
  maxResultBytes?: number
): Codec<Message<C, R>> => {
  const entries = list(entryCodec(command))
  return union<Message<C, R>>("message", {
    Prepare: [2, { ballot }],
    Promise: [3, { ballot, accepted: ballot, last: index, decided: index }],
    Refused: [4, { promised: ballot }],
    Pull: [5, { ballot, index, offset: varint }],
    Suffix: [6, { ballot, prevIndex: index, entries }],
    Accept: [7, { ballot, prevIndex: index, decided: index, position: varint, entries }],
    Accepted: [8, { ballot, match: index, position: varint }],
    Missing: [9, { ballot, prevIndex: index, match: index }],
    Forward: forwardKinds(11, 17, command),
    Forwarded: forwardedKinds(12, 18, result, maxResultBytes),
    Beat: [13, { ballot, beat: varint }],
    Alive: [14, { beat: varint, own: ballot, leader: ballot, isServed: boolean, decided: index }],
    Image: [15, { ballot, index, term: ballot, epoch, ...chunkFields(layout) }],
    Stand: [16, { ballot }],
    Hello: [19, helloFields],
    Known: [20, knownFields],
    Welcome: [21, { disk: varint, ballot }]
  })
}
