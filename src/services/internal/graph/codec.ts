/**
 * The wire and disk format of graph partitions. Columns are raw bytes in the byte order of the machine, which the bulk
 * network requires to be equal.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../../core/NodeId.js"
import { isNodeId } from "../../../core/NodeId.js"
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import { fromSchema } from "../../../network/Codec.js"
import type { NodeOptions } from "../../../node/ProtocolNode.js"
import type { Column, Data, Said } from "../../../protocols/graph/Computation.js"
import type { Checkpoint, Job, Message, Record, Words } from "../../../protocols/graph/Words.js"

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

const list = <A>(item: Codec<A>): Codec<ReadonlyArray<A>> => ({
  encode: (items, writer) => {
    writer.varint(items.length)
    for (const one of items) item.encode(one, writer)
  },
  decode: (reader) => Array.from({ length: reader.count() }, () => item.decode(reader))
})

const number: Codec<number> = {
  encode: (value, writer) => writer.number(value),
  decode: (reader) => reader.number()
}

const said: Codec<Said> = {
  encode: ({ columns, counts }, writer) => {
    list(column).encode(columns, writer)
    list(number).encode(counts, writer)
  },
  decode: (reader) => ({ columns: list(column).decode(reader), counts: list(number).decode(reader) })
}

const entry: Codec<readonly [string, Column | number]> = {
  encode: ([name, value], writer) => {
    writer.string(name)
    writer.boolean(typeof value === "number")
    if (typeof value === "number") writer.number(value)
    else column.encode(value, writer)
  },
  decode: (reader) => [reader.string(), reader.boolean() ? reader.number() : column.decode(reader)]
}

const data: Codec<Data> = {
  encode: (value, writer) => list(entry).encode(Object.entries(value), writer),
  decode: (reader) => Object.fromEntries(list(entry).decode(reader))
}

const job: Codec<Job> = fromSchema(Schema.Struct({
  leader: Schema.typeSchema(Schema.String.pipe(Schema.filter((id): id is NodeId => isNodeId(id)))),
  number: Schema.NonNegativeInt,
  task: Schema.Struct({ name: Schema.String, parameters: Schema.Record({ key: Schema.String, value: Schema.Number }) })
}))

const enum Tag {
  Said,
  Missing,
  Part,
  Over
}

const message: Codec<Message> = {
  encode: (value, writer) => {
    writer.u8({ Said: Tag.Said, Missing: Tag.Missing, Part: Tag.Part, Over: Tag.Over }[value._tag])
    job.encode(value.job, writer)
    if (value._tag === "Said" || value._tag === "Missing") writer.varint(value.round)
    if (value._tag === "Said") said.encode(value.said, writer)
    if (value._tag === "Part") data.encode(value.part, writer)
  },
  decode: (reader) => {
    const tag = reader.u8()
    const of = job.decode(reader)
    switch (tag) {
      case Tag.Said:
        return { _tag: "Said", job: of, round: reader.varint(), said: said.decode(reader) }
      case Tag.Missing:
        return { _tag: "Missing", job: of, round: reader.varint() }
      case Tag.Part:
        return { _tag: "Part", job: of, part: data.decode(reader) }
      case Tag.Over:
        return { _tag: "Over", job: of }
      default:
        return reader.fail("an unknown message")
    }
  }
}

const checkpoint: Codec<Checkpoint> = {
  encode: (value, writer) => {
    job.encode(value.job, writer)
    writer.varint(value.round)
    data.encode(value.state, writer)
    list(said).encode(value.own, writer)
    writer.varint(value.since)
  },
  decode: (reader) => ({
    job: job.decode(reader),
    round: reader.varint(),
    state: data.decode(reader),
    own: list(said).decode(reader),
    since: reader.varint()
  })
}

const record: Codec<Record> = {
  encode: (value: Record, writer: Writer) => {
    writer.boolean(value._tag === "Kept")
    if (value._tag === "Kept") checkpoint.encode(value.checkpoint, writer)
    else job.encode(value.job, writer)
  },
  decode: (reader: Reader) =>
    reader.boolean()
      ? { _tag: "Kept", checkpoint: checkpoint.decode(reader) }
      : { _tag: "Dropped", job: job.decode(reader) }
}

/** The codecs for the node that runs the protocol. */
export const codecs: NodeOptions<Words>["codecs"] = { message, record, durable: list(checkpoint) }
