/**
 * The wire format of the distributed sort.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import { isNodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import { fromSchema } from "../../../../network/Codec.js"
import type { NodeOptions } from "../../../../node/ProtocolNode.js"
import type { KindName, RecordName } from "../../../../protocols/sort/Kinds.js"
import { find } from "../../../../protocols/sort/Kinds.js"
import type { Label } from "../../../../protocols/sort/Shuffle.js"
import type { Plain } from "../../../../protocols/sort/Splitters.js"
import type { Words } from "../../../../protocols/sort/Words.js"

const count = Schema.Natural
const node = Schema.toType(Schema.String.pipe(Schema.refine(isNodeId)))
/** From any lifetime of the node. */
const job = Schema.toType(count.pipe(Schema.refine((id): id is RequestId => id <= Number.MAX_SAFE_INTEGER)))
const key = Schema.Union([Schema.Number, Schema.BigInt, Schema.String])
const cuts = Schema.Array(Schema.Struct({ key, split: count, index: count }))
const tally = Schema.Struct({ count, sum: count })

const order = Schema.Struct({
  job,
  attempt: count,
  workers: Schema.Array(node),
  algorithm: Schema.Literals(["sample", "merge"]),
  parts: count,
  details: Schema.String,
  task: Schema.Union([
    Schema.TaggedStruct("Sample", {}),
    Schema.TaggedStruct("Shuffle", { cuts }),
    Schema.TaggedStruct("Write", { counts: Schema.Array(count) })
  ])
})

const result = Schema.Union([
  Schema.TaggedStruct("Sampled", { sample: cuts }),
  Schema.TaggedStruct("Sorted", { read: tally, sorted: tally, ends: Schema.UndefinedOr(Schema.Tuple([key, key])) }),
  Schema.TaggedStruct("Written", {}),
  Schema.TaggedStruct("Failed", { reason: Schema.String }),
  Schema.TaggedStruct("Forgotten", {})
])

const step = Schema.Struct({ job, attempt: count, task: Schema.Literals(["Sample", "Shuffle", "Write"]) })

/** For `protocols/sort`, which writes nothing to disk. */
export const codecs: NodeOptions<Words<Plain>>["codecs"] = {
  message: fromSchema(Schema.Union([
    Schema.TaggedStruct("Order", { order }),
    Schema.TaggedStruct("Report", { step, result: Schema.UndefinedOr(result) }),
    Schema.TaggedStruct("Over", { job })
  ])),
  record: fromSchema(Schema.Never),
  durable: fromSchema(Schema.Undefined)
}

/** What a bulk frame is about: its job, and its position in it. */
export interface Header extends Label {
  readonly coordinator: string
}

export const header = fromSchema<Header, Header>(Schema.Struct({
  coordinator: Schema.String,
  job: count,
  attempt: count,
  split: count,
  sequence: count,
  last: Schema.Boolean
}))

/**
 * The details of a job: the names of the datasets, the kind and number of the elements, and whether partitions are kept
 * in files.
 */
export const Details = Schema.fromJsonString(Schema.Struct({
  isExternal: Schema.Boolean,
  kind: Schema.String.pipe(Schema.refine((name): name is KindName | RecordName => find(name) !== undefined)),
  input: Schema.String,
  output: Schema.String,
  length: count
}))
