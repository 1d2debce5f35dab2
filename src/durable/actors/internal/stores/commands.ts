/** The commands of the machine of a store, and their results. Logs contain these bytes, so they never change. */
import type { Codec } from "../../../../network/Codec.js"
import type { Layout } from "../../../../network/codec/combinators.js"
import { constant, list, oneOf, string, struct, union, varint } from "../../../../network/codec/combinators.js"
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

const claims = list(struct<Claim>({ partition: varint, epoch: varint, owner: string }))
const batches = list(struct<Batch<Uint8Array>>({ partition: varint, epoch: varint, sequence: varint, writes }))
const foreign = list(struct<ForeignWrites<Uint8Array>>({ partition: varint, epoch: varint, writes }))

/** The foreign writes of each batch follow the batches. */
const withForeign: Layout<ReadonlyArray<Batch<Uint8Array>>> = {
  encode: (all, writer) => {
    batches.encode(all, writer)
    for (const batch of all) foreign.encode(batch.foreign ?? [], writer)
  },
  decode: (reader) => batches.decode(reader).map((batch) => ({ ...batch, foreign: foreign.decode(reader) }))
}

export const command: Codec<Command> = trusted({
  format: "actor-store-command/1",
  ...union<Command>("command", {
    Create: [0, { partitions: varint }],
    Coordinate: [1, { writes, claims }],
    Commit: {
      any: [
        [5, { batches: withForeign, isFull: constant(true) }, (one) => one.isFull && one.batches.some(hasForeign)],
        [4, { batches: withForeign, isFull: constant(false) }, (one) => one.batches.some(hasForeign)],
        [3, { batches, isFull: constant(true) }, (one) => one.isFull],
        [2, { batches, isFull: constant(false) }]
      ]
    }
  })
})

export const result: Codec<Result> = trusted({
  format: "actor-store-result/1",
  ...list(oneOf<Verdict>("verdict", ["Committed", "Fenced", "Full"]))
})
