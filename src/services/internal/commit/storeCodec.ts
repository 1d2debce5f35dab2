/**
 * The disk format of the transactional store, and the wire format of its operations. The numbers of the kinds are part
 * of the format, so never reuse one.
 *
 * @internal
 */
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import { combine, persistentMap } from "../../../network/Codec.js"
import type { Operation, Record, Store, Writes } from "../../../protocols/two-phase-commit/Store.js"
import { empty, fold } from "../../../protocols/two-phase-commit/Store.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import { isTxId } from "../../../protocols/two-phase-commit/TxId.js"

/** The operations of a transaction on a store. */
export const operationsCodec: Codec<ReadonlyArray<Operation>> = {
  encode: (operations, writer) => {
    writer.varint(operations.length)
    for (const operation of operations) {
      writer.string(operation.key)
      switch (operation._tag) {
        case "Put":
          writer.u8(0)
          writer.string(operation.value)
          break
        case "Delete":
          writer.u8(1)
          break
        case "Expect":
          writer.u8(2)
          writeOptional(operation.value, writer)
          break
        case "Add":
          writer.u8(3)
          writer.number(operation.amount)
          writer.boolean(operation.least !== undefined)
          if (operation.least !== undefined) writer.number(operation.least)
      }
    }
  },
  decode: (reader) => {
    const operations: Array<Operation> = []
    for (let count = reader.count(); count > 0; count--) operations.push(readOperation(reader))
    return operations
  }
}

const readOperation = (reader: Reader): Operation => {
  const key = reader.string()
  const kind = reader.u8()
  switch (kind) {
    case 0:
      return { _tag: "Put", key, value: reader.string() }
    case 1:
      return { _tag: "Delete", key }
    case 2:
      return { _tag: "Expect", key, value: readOptional(reader) }
    case 3:
      return { _tag: "Add", key, amount: reader.number(), least: reader.boolean() ? reader.number() : undefined }
    default:
      return reader.fail(`unknown kind of operation: ${kind}`)
  }
}

/** The records of the journal. */
export const recordCodec: Codec<Record> = {
  encode: (record, writer) => {
    writer.string(record.transaction)
    if (record._tag === "Held") {
      writer.u8(0)
      writeWrites(record.writes, writer)
    } else writer.u8(record.decision === "commit" ? 1 : 2)
  },
  decode: (reader) => {
    const transaction = readTx(reader)
    const kind = reader.u8()
    if (kind === 0) return { _tag: "Held", transaction, writes: readWrites(reader) }
    if (kind > 2) return reader.fail(`unknown kind of record: ${kind}`)
    return { _tag: "Released", transaction, decision: kind === 1 ? "commit" : "abort" }
  }
}

const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string()
}

const heldCodec: Codec<Store["held"]> = {
  encode: (held, writer) => {
    writer.varint(held.size)
    for (const [transaction, writes] of held) {
      writer.string(transaction)
      writeWrites(writes, writer)
    }
  },
  decode: (reader) => {
    const held = new Map<TxId, Writes>()
    for (let count = reader.count(); count > 0; count--) held.set(readTx(reader), readWrites(reader))
    return held
  }
}

/** The content of a checkpoint: the values, and what transactions hold. The locks follow from these. */
export const storeCodec = combine<Store, readonly [Store["values"], Store["held"]]>(
  [persistentMap(text), heldCodec],
  ({ held, values }) => [values, held],
  (values, held) => {
    let store: Store = { ...empty, values }
    for (const [transaction, writes] of held) store = fold(store, { _tag: "Held", transaction, writes })
    return store
  }
)

const readTx = (reader: Reader): TxId => {
  const text = reader.string()
  return isTxId(text) ? text : reader.fail("no transaction id")
}

const writeWrites = (writes: Writes, writer: Writer): void => {
  writer.varint(writes.length)
  for (const [key, value] of writes) {
    writer.string(key)
    writeOptional(value, writer)
  }
}

const readWrites = (reader: Reader): Writes => {
  const writes: Array<readonly [string, string | undefined]> = []
  for (let count = reader.count(); count > 0; count--) writes.push([reader.string(), readOptional(reader)])
  return writes
}

const writeOptional = (value: string | undefined, writer: Writer): void => {
  writer.boolean(value !== undefined)
  if (value !== undefined) writer.string(value)
}

const readOptional = (reader: Reader): string | undefined => reader.boolean() ? reader.string() : undefined
