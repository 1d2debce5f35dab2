/** The commands of the machine of a store, and their results. Logs contain these bytes, so they never change. */
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"
import { trusted } from "../../../../network/codec/conformance/conformance.js"
import type { Batch, Claim, ForeignWrites, Table, Verdict, Write } from "../../../../protocols/durable-actors/Rows.js"
import { hasForeign } from "./arguments.js"

export type Command =
  /** Records the number of partitions, unless the store has one. */
  | { readonly _tag: "Create"; readonly partitions: number }
  | {
    readonly _tag: "Coordinate"
    readonly writes: ReadonlyArray<Write<Uint8Array>>
    readonly claims: ReadonlyArray<Claim>
  }
  /** With `isFull`, a batch that would make the store grow is refused. */
  | { readonly _tag: "Commit"; readonly batches: ReadonlyArray<Batch<Uint8Array>>; readonly isFull: boolean }

/** The verdicts on the batches of a commit. Other commands have none. */
export type Result = ReadonlyArray<Verdict>

/** The code of each table, in commands and in the names of rows. Codes in upper case belong to the store itself. */
export const codes: Readonly<Record<Table, string>> = {
  actors: "a",
  answers: "n",
  counters: "c",
  dead_letters: "d",
  events: "e",
  expiry: "x",
  jobs: "j",
  keys: "k",
  outbox: "o",
  reminders: "r",
  members: "m",
  schemas: "s"
}

const tables = new Map(Object.entries(codes).map(([table, code]) => [code.charCodeAt(0), table as Table]))

const list = <A>(element: Codec<A>): Codec<ReadonlyArray<A>> => ({
  encode: (all, writer) => {
    writer.varint(all.length)
    for (const one of all) element.encode(one, writer)
  },
  decode: (reader) => {
    const all: Array<A> = []
    for (let count = reader.count(); count > 0; count--) all.push(element.decode(reader))
    return all
  }
})

const writes = list<Write<Uint8Array>>({
  encode: ({ key, table, value }, writer) => {
    writer.u8(codes[table].charCodeAt(0))
    writer.string(key)
    writer.varint(value === undefined ? 0 : value.length + 1)
    if (value !== undefined) writer.raw(value)
  },
  decode: (reader) => {
    const table = tables.get(reader.u8()) ?? reader.fail("an unknown table")
    const key = reader.string()
    const length = reader.varint()
    return { table, key, value: length === 0 ? undefined : reader.raw(length - 1) }
  }
})

const claims = list<Claim>({
  encode: ({ epoch, owner, partition }, writer) => {
    writer.varint(partition)
    writer.varint(epoch)
    writer.string(owner)
  },
  decode: (reader) => ({ partition: reader.varint(), epoch: reader.varint(), owner: reader.string() })
})

const batches = list<Batch<Uint8Array>>({
  encode: (batch, writer) => {
    writer.varint(batch.partition)
    writer.varint(batch.epoch)
    writer.varint(batch.sequence)
    writes.encode(batch.writes, writer)
  },
  decode: (reader) => ({
    partition: reader.varint(),
    epoch: reader.varint(),
    sequence: reader.varint(),
    writes: writes.decode(reader)
  })
})

const foreign = list<ForeignWrites<Uint8Array>>({
  encode: (part, writer) => {
    writer.varint(part.partition)
    writer.varint(part.epoch)
    writes.encode(part.writes, writer)
  },
  decode: (reader) => ({ partition: reader.varint(), epoch: reader.varint(), writes: writes.decode(reader) })
})

const CREATE = 0
const COORDINATE = 1
const COMMIT = 2
const COMMIT_IF_NO_GROWTH = 3
/** The foreign writes of each batch follow the batches. */
const FOREIGN = 4
const FOREIGN_IF_NO_GROWTH = 5

const encode = (command: Command, writer: Writer): void => {
  switch (command._tag) {
    case "Create":
      writer.u8(CREATE)
      return writer.varint(command.partitions)
    case "Coordinate":
      writer.u8(COORDINATE)
      writes.encode(command.writes, writer)
      return claims.encode(command.claims, writer)
    case "Commit":
      if (command.batches.some(hasForeign)) {
        writer.u8(command.isFull ? FOREIGN_IF_NO_GROWTH : FOREIGN)
        batches.encode(command.batches, writer)
        return command.batches.forEach((batch) => foreign.encode(batch.foreign ?? [], writer))
      }
      writer.u8(command.isFull ? COMMIT_IF_NO_GROWTH : COMMIT)
      return batches.encode(command.batches, writer)
  }
}

const decode = (reader: Reader): Command => {
  const kind = reader.u8()
  switch (kind) {
    case CREATE:
      return { _tag: "Create", partitions: reader.varint() }
    case COORDINATE:
      return { _tag: "Coordinate", writes: writes.decode(reader), claims: claims.decode(reader) }
    case COMMIT:
    case COMMIT_IF_NO_GROWTH:
      return { _tag: "Commit", batches: batches.decode(reader), isFull: kind === COMMIT_IF_NO_GROWTH }
    case FOREIGN:
    case FOREIGN_IF_NO_GROWTH:
      return {
        _tag: "Commit",
        batches: batches.decode(reader).map((batch) => ({ ...batch, foreign: foreign.decode(reader) })),
        isFull: kind === FOREIGN_IF_NO_GROWTH
      }
    default:
      return reader.fail(`unknown kind of command: ${kind}`)
  }
}

export const command: Codec<Command> = trusted({ format: "actor-store-command/1", encode, decode })

const verdicts: ReadonlyArray<Verdict> = ["Committed", "Fenced", "Full"]

export const result: Codec<Result> = trusted({
  format: "actor-store-result/1",
  ...list<Verdict>({
    encode: (verdict, writer) => writer.u8(verdicts.indexOf(verdict)),
    decode: (reader) => verdicts[reader.u8()] ?? reader.fail("an unknown verdict")
  })
})
