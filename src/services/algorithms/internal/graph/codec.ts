/**
 * The wire and disk format of graph partitions. Columns are raw bytes in the byte order of the machine, which the bulk
 * network requires to be equal.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../../../core/NodeId.js"
import { isNodeId } from "../../../../core/NodeId.js"
import type { Codec } from "../../../../network/Codec.js"
import { fromSchema } from "../../../../network/Codec.js"
import { convert, list, number, pair, string, struct, union, varint } from "../../../../network/codec/combinators.js"
import type { NodeOptions } from "../../../../node/ProtocolNode.js"
import type { Column, Data, Said } from "../../../../protocols/graph/Computation.js"
import type { Checkpoint, Job, Message, Record, Words } from "../../../../protocols/graph/Words.js"

const classes = [Uint8Array, Int32Array, Uint32Array, Float64Array] as const

const column: Codec<Column> = {
  encode: (value, writer) => {
    writer.u8(classes.findIndex((array) => value instanceof array))
    writer.varint(value.length)
    writer.raw(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))
  },
  decode: (reader) => {
    const array = classes[reader.u8()] ?? reader.fail("a column of an unknown kind")
    const length = reader.varint()
    const bytes = reader.raw(length * array.BYTES_PER_ELEMENT)
    // an array must start at a multiple of its element size
    const { buffer, byteOffset } = bytes.byteOffset % array.BYTES_PER_ELEMENT === 0 ? bytes : bytes.slice()
    return new array(buffer as ArrayBuffer, byteOffset, length) // the reader copies bytes into its own buffers
  }
}

const said = struct<Said>({ columns: list(column), counts: list(number) })

const columnOrNumber: Codec<Column | number> = {
  encode: (value, writer) => {
    writer.boolean(typeof value === "number")
    if (typeof value === "number") writer.number(value)
    else column.encode(value, writer)
  },
  decode: (reader) => reader.boolean() ? reader.number() : column.decode(reader)
}

const data = convert(list(pair(string, columnOrNumber)), (pairs): Data => Object.fromEntries(pairs), Object.entries)

const job: Codec<Job> = fromSchema(Schema.Struct({
  leader: Schema.toType(Schema.String.pipe(Schema.refine((id): id is NodeId => isNodeId(id)))),
  number: Schema.Natural,
  task: Schema.Struct({ name: Schema.String, parameters: Schema.Record(Schema.String, Schema.Number) })
}))

const message = union<Message>("message", {
  Said: [0, { job, round: varint, said }],
  Missing: [1, { job, round: varint }],
  Part: [2, { job, part: data }],
  Over: [3, { job }]
})

const checkpoint = struct<Checkpoint>({ job, round: varint, state: data, own: list(said), since: varint })

const record = union<Record>("record", { Dropped: [0, { job }], Kept: [1, { checkpoint }] })

/** The codecs for the node that runs the protocol. */
export const codecs: NodeOptions<Words>["codecs"] = { message, record, durable: list(checkpoint) }
