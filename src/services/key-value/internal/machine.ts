/**
 * The state machine of the key-value store, with its codecs. They are written by hand, because every command needs
 * them, and they take half of the time of derived ones.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import { trusted } from "../../../network/codec/conformance/conformance.js"
import { ledgerOf } from "../../../protocols/key-value/Entries.js"
import type { Command, Result, Store } from "../../../protocols/key-value/KeyValue.js"
import * as Semantics from "../../../protocols/key-value/KeyValue.js"
import type { LeaseRequest } from "../../../protocols/key-value/Leases.js"
import type { Operation, Transaction } from "../../../protocols/key-value/Transaction.js"
import { firstKeyOf, leased, leaseRequest, transacted, transaction } from "./commandCodecs.js"
import { packers, state } from "./stateCodec.js"

const PUT = 0
const DELETE = 1
const COMPARE = 2
const TRANSACT = 3
const LEASE = 4
/** The grant of a lease with an owner. */
const OWNED_LEASE = 5

/** A result starts with `true` or `false`, or with one of these if it has more fields. */
const TRANSACTED = 2
const LEASED = 3

/** The commands with nested parts. Without them the functions for the others are small and fast. */
type NestedCommand = Extract<Command, { readonly _tag: "Transact" | "Lease" }>

const encodeNested = (value: NestedCommand, writer: Writer): void => {
  if (value._tag === "Lease") {
    if (value.request._tag === "Grant" && value.request.owner !== undefined) {
      writer.u8(OWNED_LEASE)
      writer.number(value.request.ttl)
      return writer.string(value.request.owner)
    }
    writer.u8(LEASE)
    return leaseRequest.encode(value.request, writer)
  }
  writer.u8(TRANSACT)
  transaction.encode(value, writer)
}

const decodeNested = (kind: number, reader: Reader): NestedCommand => {
  if (kind === LEASE) return { _tag: "Lease", key: "", request: leaseRequest.decode(reader) }
  if (kind === OWNED_LEASE) {
    return { _tag: "Lease", key: "", request: { _tag: "Grant", ttl: reader.number(), owner: reader.string() } }
  }
  if (kind !== TRANSACT) return reader.fail(`unknown kind of command: ${kind}`)
  const asked = transaction.decode(reader)
  return { _tag: "Transact", key: firstKeyOf(asked), ...asked }
}

const command: Codec<Command> = {
  encode: (value, writer) => {
    switch (value._tag) {
      case "Put":
        writer.u8(PUT)
        writer.string(value.key)
        return writer.string(value.value)
      case "Delete":
        writer.u8(DELETE)
        return writer.string(value.key)
      case "CompareAndSet":
        writer.u8(COMPARE)
        writer.string(value.key)
        optional(value.from, writer)
        return writer.string(value.to)
      default:
        return encodeNested(value, writer)
    }
  },
  decode: (reader) => {
    const kind = reader.u8()
    if (kind > COMPARE) return decodeNested(kind, reader)
    const key = reader.string()
    switch (kind) {
      case PUT:
        return { _tag: "Put", key, value: reader.string() }
      case DELETE:
        return { _tag: "Delete", key }
      case COMPARE:
        return { _tag: "CompareAndSet", key, from: readOptional(reader), to: reader.string() }
      default:
        return reader.fail(`unknown kind of command: ${kind}`)
    }
  }
}

const decodeNestedResult = (reader: Reader): Result => {
  const kind = reader.u8()
  const applied = reader.boolean()
  if (kind === TRANSACTED) return { previous: undefined, applied, transacted: transacted.decode(reader) }
  if (kind === LEASED) return { previous: undefined, applied, leased: leased.decode(reader) }
  return reader.fail(`unknown kind of result: ${kind}`)
}

const result: Codec<Result> = {
  encode: (value, writer) => {
    if (value.transacted !== undefined) {
      writer.u8(TRANSACTED)
      writer.boolean(value.applied)
      return transacted.encode(value.transacted, writer)
    }
    if (value.leased !== undefined) {
      writer.u8(LEASED)
      writer.boolean(value.applied)
      return leased.encode(value.leased, writer)
    }
    writer.boolean(value.applied)
    optional(value.previous, writer)
  },
  decode: (reader) => {
    if (reader.bytes[reader.offset]! > 1) return decodeNestedResult(reader)
    const applied = reader.boolean()
    return { previous: readOptional(reader), applied }
  }
}

const optional = (value: string | undefined, writer: Writer): void => {
  writer.boolean(value !== undefined)
  if (value !== undefined) writer.string(value)
}

const readOptional = (reader: Reader): string | undefined => reader.boolean() ? reader.string() : undefined

/** A key and its value, with their lengths. */
const entryBytes = (key: string, value: string | undefined): number =>
  value === undefined ? 0 : Buffer.byteLength(key) + Buffer.byteLength(value) + 4

/** The size of the revisions and the version of a key. */
const detailBytes = 16

const growth = (store: Store, command: Command): number => {
  if (command._tag === "Transact") {
    return growthOf(store, (succeeds(store, command) ? command.success : command.failure) ?? [])
  }
  if (command._tag === "Lease") return leaseGrowth(store, command.request)
  const { key } = command
  const before = store.get(key)
  const after = command._tag === "Put"
    ? command.value
    : command._tag === "Delete"
    ? undefined
    : before === command.from
    ? command.to
    : before
  return entryBytes(key, after) - entryBytes(key, before) + detailsGrowth(store, key, before, after)
}

/** Whether the comparisons of a transaction hold. */
const succeeds = (store: Store, { compare = [] }: Transaction): boolean => {
  if (compare.length === 0) return true
  const [, { transacted }] = Semantics.apply(store, { _tag: "Transact", key: "", compare })
  return typeof transacted === "object" && transacted.succeeded
}

const leaseBytes = (owner = ""): number => detailBytes + Buffer.byteLength(owner)

/** The end of a lease deletes its keys. */
const leaseGrowth = (store: Store, request: LeaseRequest): number => {
  if (request._tag === "Grant") return leaseBytes(request.owner)
  const lease = request._tag === "Renew" ? undefined : ledgerOf(store)?.leases.get(String(request.lease))
  if (lease === undefined || (request._tag === "Expire" && request.renewals !== lease.renewals)) return 0
  return growthOf(store, Array.from(lease.keys, ([key]) => ({ _tag: "Delete", key }))) - leaseBytes(lease.owner)
}

/** Returns the growth by the details of a key, which contain the key once more. */
const detailsGrowth = (store: Store, key: string, before: string | undefined, after: string | undefined): number =>
  ledgerOf(store) === undefined || (before === undefined) === (after === undefined)
    ? 0
    : (after === undefined ? -1 : 1) * (Buffer.byteLength(key) + detailBytes)

const growthOf = (store: Store, operations: ReadonlyArray<Operation>): number => {
  let bytes = 0
  for (const one of operations) {
    if (one._tag === "Get") continue
    const before = store.get(one.key)
    const after = one._tag === "Put" ? one.value : undefined
    bytes += entryBytes(one.key, after) - entryBytes(one.key, before) + detailsGrowth(store, one.key, before, after)
    if (one._tag === "Put") bytes += (one.contentType?.length ?? 0) + (one.lease === undefined ? 0 : one.key.length + 8)
  }
  return bytes
}

/** @internal */
export const definition = {
  initial: Semantics.initial,
  isInitialFixed: true,
  backup: { _tag: "KeyValue" } as const,
  apply: (store: Store, one: Command, _version?: number, revision?: number) => Semantics.apply(store, one, revision),
  applyAll: (
    store: Store,
    commands: ReadonlyArray<Command>,
    _version?: number,
    revision?: number,
    series?: object
  ) => Semantics.applyAll(store, commands, revision, series, packers),
  growth,
  command: trusted(command),
  result: trusted(result),
  state: trusted(state)
}
