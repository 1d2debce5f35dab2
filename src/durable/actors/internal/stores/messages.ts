/** The messages between a node without a replica (`remote`) and a node that serves the store (`server`). */
import * as Schema from "effect/Schema"
import { type Codec, fromSchema } from "../../../../network/Codec.js"
import { ownedTables, sharedTables } from "../../../../protocols/durable-actors/Rows.js"

export const channel = "actor-store/calls"

const { Array: List, Boolean: Flag, Int, String: Text, Struct, TaggedStruct, UndefinedOr } = Schema

const Bytes = Schema.Uint8Array
const Table = Schema.Literals([...ownedTables, ...sharedTables])
const Rows = List(Schema.Tuple([Text, Bytes]))
const Writes = List(Struct({ table: Table, key: Text, value: UndefinedOr(Bytes) }))

const part = { partition: Int, epoch: Int, writes: Writes }
const Batch = Struct({ ...part, sequence: Int, foreign: Schema.optional(List(Struct(part))) })

const Ranges = List(Struct({
  table: Table,
  partition: Int,
  after: Text,
  before: UndefinedOr(Text),
  limit: Schema.Number,
  isReversed: Schema.optional(Flag)
}))

const reading = {
  /** The lifetime of the server that has everything which the caller has seen, if there is one. */
  upToDate: UndefinedOr(Int),
  /** The answer ends before the row that would exceed this size, unless that row is its first one. */
  maxBytes: Int
}

const Call = Schema.Union([
  /** A starting replica needs only the number of partitions, and no store that serves. */
  TaggedStruct("Describe", { isFromReplica: Flag }),
  TaggedStruct("Coordinate", { writes: Writes, claims: List(Struct({ partition: Int, epoch: Int, owner: Text })) }),
  TaggedStruct("Commit", { identity: Int, batches: List(Batch) }),
  TaggedStruct("Get", { ...reading, keys: List(Struct({ table: Table, partition: Int, key: Text })) }),
  TaggedStruct("Scan", { ...reading, ranges: Ranges }),
  TaggedStruct("Usage", {}),
  TaggedStruct("OpenSnapshot", { name: Text, level: Schema.Literals(["latest", "stale"]) }),
  /** `lifetime` is that of the server which has opened the snapshot. */
  TaggedStruct("ScanSnapshot", { name: Text, lifetime: Int, maxBytes: Int, ranges: Ranges }),
  TaggedStruct("CloseSnapshot", { name: Text })
])

const view = { members: Rows, partitions: List(Struct({ owner: Text, epoch: Int })) }
const Pages = List(Struct({ rows: Rows, hasMore: Flag }))

const Usage = Struct({
  bytes: Schema.Number,
  maxBytes: Schema.Number,
  isFull: Flag,
  tables: Schema.Record(Text, Schema.Number)
})

/** An answer has the tag of its call. That of a read may cover only the first keys or ranges. */
const Answer = Schema.Union([
  TaggedStruct("Describe", { partitions: Int, maxCommitBytes: Int, takesForeignWrites: Flag }),
  TaggedStruct("Coordinate", { ...view, loggedBeats: List(Schema.Tuple([Text, Schema.Number])) }),
  TaggedStruct("Commit", { verdicts: List(Schema.Literals(["Committed", "Fenced", "Full"])) }),
  TaggedStruct("Get", { values: List(UndefinedOr(Bytes)) }),
  TaggedStruct("Scan", { pages: Pages }),
  TaggedStruct("Usage", { usage: UndefinedOr(Usage) }),
  TaggedStruct("OpenSnapshot", { lifetime: Int, view: Struct(view) }),
  TaggedStruct("ScanSnapshot", { pages: Pages }),
  TaggedStruct("CloseSnapshot", {}),
  TaggedStruct("Failure", { detail: Text })
])

const Message = Schema.Union([
  TaggedStruct("Request", { id: Int, call: Call }),
  /** `lifetime` is drawn at each start of a server. */
  TaggedStruct("Reply", { id: Int, lifetime: Int, answer: Answer })
])

export type Call = typeof Call.Type
export type Answer = typeof Answer.Type
export type Message = typeof Message.Type

export const codec: Codec<Message> = fromSchema(Message)
