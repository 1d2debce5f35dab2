/**
 * Transactions as gRPC messages. The field numbers are those of etcd's `rpc.proto` and `kv.proto`.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { Reader } from "../../../network/Bytes.js"
import { bufferOf } from "../../../network/internal/slab.js"
import type { Comparison, Found, KeyValue, Operation, Txn, TxnResult } from "./requests.js"

/** Field numbers with their values. An undefined value is left out. */
type Message = ReadonlyArray<readonly [number, Message | Uint8Array | string | bigint | undefined]>

const [varintType, fixed64Type, bytesType, fixed32Type] = [0, 1, 2, 5]
const [createTarget, valueTarget] = [1n, 3n]

/** Before each message, gRPC has a flag for compression and the length. */
const prefixBytes = 5

const comparison = ({ key, value }: Comparison): Message =>
  value === undefined ? [[2, createTarget], [3, key], [5, 0n]] : [[2, valueTarget], [3, key], [7, value]]

const integer = (value: boolean | number | string | undefined) => value === undefined ? undefined : BigInt(value)

const operation = (asked: Operation): Message => {
  switch (asked._tag) {
    case "Range":
      return [[1, [[1, asked.key], [2, asked.end], [3, integer(asked.limit)], [9, integer(asked.isCountOnly)]]]]
    case "Put":
      return [[2, [[1, asked.key], [2, asked.value], [3, integer(asked.lease)]]]]
    case "Delete":
      return [[3, [[1, asked.key], [2, asked.end]]]]
  }
}

/** Fills a buffer from its end, so that the length of a field is known when it is written. */
class Backwards {
  readonly bytes: Buffer
  at: number

  constructor(capacity: number) {
    this.bytes = Buffer.allocUnsafe(capacity)
    this.at = capacity
  }

  message(fields: Message): void {
    for (let i = fields.length - 1; i >= 0; i--) {
      const [number, value] = fields[i]!
      if (value === undefined) continue
      const end = this.at
      if (typeof value === "bigint") this.integer(BigInt.asUintN(64, value))
      else {
        if (typeof value === "string") this.bytes.write(value, this.at -= Buffer.byteLength(value))
        else if (value instanceof Uint8Array) this.bytes.set(value, this.at -= value.length)
        else this.message(value)
        this.length(end - this.at)
      }
      this.bytes[--this.at] = number << 3 | (typeof value === "bigint" ? varintType : bytesType)
    }
  }

  private length(value: number): void {
    if (value > 127) this.length(value >>> 7)
    this.bytes[--this.at] = value & 127 | (value > 127 ? 128 : 0)
  }

  private integer(value: bigint): void {
    if (value > 127n) this.integer(value >> 7n)
    this.bytes[--this.at] = Number(value & 127n) | (value > 127n ? 128 : 0)
  }
}

/** An upper bound. A field has a tag and at most ten bytes of a number, and UTF-8 has three bytes for a code unit. */
const capacityOf = (fields: Message): number =>
  fields.reduce((sum, [, value]) => {
    if (value === undefined || typeof value === "bigint") return sum + 11
    if (typeof value === "string") return sum + 11 + 3 * value.length
    return sum + 11 + (value instanceof Uint8Array ? value.length : capacityOf(value))
  }, 0)

export const encodeTxn = ({ compare = [], failure = [], success }: Txn): Buffer => {
  const fields: Message = [
    ...compare.map((one) => [1, comparison(one)] as const),
    ...success.map((one) => [2, operation(one)] as const),
    ...failure.map((one) => [3, operation(one)] as const)
  ]
  const out = new Backwards(prefixBytes + capacityOf(fields))
  out.message(fields)
  const framed = out.bytes.subarray(out.at - prefixBytes)
  framed[0] = 0
  framed.writeUInt32BE(framed.length - prefixBytes, 1)
  return framed
}

/** Reads a message field by field. A field that its visitor does not read is skipped. */
class Fields {
  private readonly reader: Reader
  private type = varintType
  private isUnread = false

  constructor(bytes: Uint8Array, offset: number, end: number) {
    this.reader = new Reader(bytes, offset, end)
  }

  /** Returns the number of the next field, or 0 at the end. */
  next(): number {
    if (this.isUnread) this.pass()
    if (this.reader.remaining === 0) return 0
    const tag = this.reader.varint()
    this.type = tag & 7
    this.isUnread = true
    return tag >>> 3
  }

  number(): number {
    this.isUnread = false
    return this.reader.varint()
  }

  /** A signed number of 64 bits. */
  decimal(): string {
    this.isUnread = false
    let value = 0n
    for (let shift = 0n, byte = 128; byte > 127; shift += 7n) value |= BigInt((byte = this.reader.u8()) & 127) << shift
    return String(BigInt.asIntN(64, value))
  }

  bytes(): Uint8Array {
    return this.reader.bytes.subarray(this.skip(this.number()), this.reader.offset)
  }

  message(): Fields {
    return new Fields(this.reader.bytes, this.skip(this.number()), this.reader.offset)
  }

  private pass(): void {
    this.isUnread = false
    if (this.type === varintType) { while (this.reader.u8() > 127); }
    else if (this.type === bytesType) this.skip(this.number())
    else if (this.type === fixed64Type) this.skip(8)
    else if (this.type === fixed32Type) this.skip(4)
    else this.reader.fail(`a field of the unknown type ${this.type}`)
  }

  /** Returns the offset of the bytes. */
  private skip(count: number): number {
    if (count > this.reader.remaining) this.reader.fail("the message ends early")
    return (this.reader.offset += count) - count
  }
}

const pair = (fields: Fields): KeyValue => {
  const found = { key: "", value: new Uint8Array() as Uint8Array, createRevision: 0, lease: "0" }
  for (let number; (number = fields.next()) !== 0;) {
    if (number === 1) found.key = bufferOf(fields.bytes()).toString()
    else if (number === 2) found.createRevision = fields.number()
    else if (number === 5) found.value = fields.bytes()
    else if (number === 6) found.lease = fields.decimal()
  }
  return found
}

const nothing: Found = { pairs: [], count: 0, hasMore: false }

const response = (outer: Fields): Found => {
  if (outer.next() !== 1) return nothing // the response of a write
  const fields = outer.message()
  const found = { pairs: [] as Array<KeyValue>, count: 0, hasMore: false }
  for (let number; (number = fields.next()) !== 0;) {
    if (number === 2) found.pairs.push(pair(fields.message()))
    else if (number === 3) found.hasMore = fields.number() !== 0
    else if (number === 4) found.count = fields.number()
  }
  return found
}

/** Throws a `CodecError` unless the bytes are one whole message without compression. */
export const decodeResult = (framed: Uint8Array): TxnResult => {
  const prefix = new Reader(framed)
  if (prefix.u8() !== 0 || prefix.u32() !== prefix.remaining) prefix.fail("not one gRPC message")
  const fields = new Fields(framed, prefixBytes, framed.length)
  const result = { revision: 0, term: 0, succeeded: false, found: [] as Array<Found> }
  for (let number; (number = fields.next()) !== 0;) {
    if (number === 2) result.succeeded = fields.number() !== 0
    else if (number === 3) result.found.push(response(fields.message()))
    else if (number === 1) {
      const header = fields.message()
      for (let inner; (inner = header.next()) !== 0;) {
        if (inner === 3) result.revision = header.number()
        else if (inner === 4) result.term = header.number()
      }
    }
  }
  return result
}
