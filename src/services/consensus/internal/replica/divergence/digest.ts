/**
 * The digest of a machine's state, by which replicas are compared. It is computed in parts, so that a large state is
 * digested between other work. States with equal encodings have equal digests.
 *
 * The codec of a Schema knows the parts of a value. A codec that was written by hand may have its own `digest`, which
 * may cache the digests of unchanged parts.
 *
 * A lenient digest takes an optional field that is `undefined` for an absent one. It reads the whole state, because the
 * digests that a `PersistentMap` caches, and stores in its pages, are exact.
 *
 * @internal
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import { Digest } from "../../../../../core/Canonical.js"
import type { PersistentMap } from "../../../../../core/PersistentMap.js"
import type { Codec } from "../../../../../network/Codec.js"
import { Writer } from "../../../../../network/Codec.js"
import { combinations, compositions, derivations, originalOf } from "../../../../../network/codec/derivations.js"
import type { Described, Struct } from "../../../../../network/codec/description/shape.js"
import { OmittingWriter } from "../../../../../network/codec/OmittingWriter.js"
import { fieldIn, hasField } from "../../../../../network/codec/schema/fields.js"
import { undeclaring } from "../../../../../network/codec/translation/declared.js"

/** The approximate number of bytes between two pauses. A single value without parts may be longer. */
const partBytes = 16_384

/** Pauses so often that no step takes long. */
export function* digestOf<A>(codec: Codec<A>, value: A): Generator<void, Digest> {
  const digest = new Digest()
  const node = derivations.get(undeclaring(codec))?.node
  if (codec.digest !== undefined) yield* codec.digest(value, digest)
  else if (node === undefined) yield* encoded(codec, value, digest)
  else {
    const parts = new Parts(digest, false)
    yield* walk(node, value, parts)
    parts.flush()
  }
  return digest
}

/** Equal for states that differ only in whether optional fields are absent or `undefined`. */
export function* lenientDigestOf<A>(codec: Codec<A>, value: A): Generator<void, Digest> {
  const parts = new Parts(new Digest(), true)
  yield* lenient(codec as Codec<unknown>, value, parts) // it receives only the values of this codec
  parts.flush()
  return parts.digest
}

function* lenient(codec: Codec<unknown>, value: unknown, parts: Parts): Generator<void> {
  const node = derivations.get(originalOf(codec))?.node
  const composition = compositions.get(originalOf(codec))
  const combination = combinations.get(codec.encode)
  if (node !== undefined) yield* walk(node, value, parts)
  else if (combination !== undefined) {
    const all = combination.split(value as never) // a value of this codec, here and below
    for (const [i, part] of combination.codecs.entries()) yield* lenient(part, all[i], parts)
  } else if (composition?.kind === "persistentMap") {
    const map = value as PersistentMap<unknown>
    parts.writer.varint(map.size)
    for (const [key, one] of map) {
      parts.writer.string(key)
      yield* lenient(composition.parts[0]!, one, parts)
    }
  } else if (composition !== undefined) yield* lenient(composition.parts[0]!, value, parts) // `Codec.cached`
  else {
    parts.flush()
    yield* codec.digest?.(value, parts.digest) ?? encoded(codec, value, parts.digest, new OmittingWriter())
  }
}

/** Whether states with different digests may have equal lenient ones. */
export const hasOptionalFields = <A>(codec: Codec<A>): boolean => {
  const node = derivations.get(originalOf(codec))?.node
  if (node === undefined) return compositions.get(originalOf(codec))?.parts.some(hasOptionalFields) === true
  const nodes = new Set([node])
  for (const { shape } of nodes) {
    if (shape.kind === "struct" && shape.fields.some(({ optional }) => optional)) return true
    if (shape.kind === "codec" && shape.codec !== undefined && hasOptionalFields(shape.codec)) return true
    for (const child of childrenOf(shape)) nodes.add(child)
  }
  return false
}

const childrenOf = (shape: Described["shape"]): ReadonlyArray<Described> => {
  switch (shape.kind) {
    case "struct":
      return [...shape.fields.map(({ of }) => of), ...shape.entries === undefined ? [] : [shape.entries.value]]
    case "tuple":
      return [...shape.elements.map(({ of }) => of), ...shape.rest]
    case "union":
      return shape.members
    default:
      return "of" in shape ? [shape.of ?? []].flat() : []
  }
}

/** Runs in steps if the codec has them. */
function* encoded<A>(codec: Codec<A>, value: A, digest: Digest, writer = new Writer()): Generator<void> {
  if (codec.steps === undefined) codec.encode(value, writer)
  else yield* codec.steps(value, writer)
  for (let at = 0; at < writer.length; at += partBytes) {
    digest.bytes(writer.bytes.subarray(at, Math.min(at + partBytes, writer.length)))
    yield
  }
}

/** Collects bytes, so that small values need no separate call. */
class Parts {
  readonly writer: Writer
  constructor(readonly digest: Digest, readonly isLenient: boolean) {
    this.writer = new (isLenient ? OmittingWriter : Writer)(2 * partBytes)
  }

  get isFull(): boolean {
    return this.writer.length >= partBytes
  }

  flush(): void {
    this.digest.bytes(this.writer.bytes, this.writer.length)
    this.writer.reset()
  }
}

function* walk(node: Described, value: unknown, parts: Parts): Generator<void> {
  const inner = partsOf(node, value, parts.isLenient)
  if (inner !== undefined) {
    for (const { of, value } of inner) {
      if (isLong(of)) yield* walk(of, value, parts)
      else {
        of.encode!(value, parts.writer) // the node of a codec has both directions
        if (parts.isFull) yield parts.flush()
      }
    }
  } else if (node.shape.kind === "codec" && parts.isLenient && node.shape.codec !== undefined) {
    yield* lenient(node.shape.codec, value, parts)
  } else if (node.shape.kind === "codec" && node.shape.codec?.digest !== undefined) {
    parts.flush()
    yield* node.shape.codec.digest(value, parts.digest)
  } else if (HashMap.isHashMap(value) || HashSet.isHashSet(value)) {
    // equal maps may have another order, for example after a snapshot if two keys have the same hash
    parts.flush()
    const all = new Digest()
    for (const one of value as Iterable<unknown>) {
      node.encode!(HashMap.isHashMap(value) ? HashMap.make(one as [unknown, unknown]) : HashSet.make(one), parts.writer)
      all.member(new Digest().bytes(parts.writer.bytes, parts.writer.length))
      parts.writer.reset()
      yield
    }
    parts.digest.digest(all)
  } else node.encode!(value, parts.writer)
  if (parts.isFull) yield parts.flush()
}

interface Part {
  readonly of: Described
  readonly value: unknown
}

/** The parts of a value that may be large. */
const partsOf = (node: Described, value: unknown, isLenient: boolean): Iterable<Part> | undefined => {
  const { shape } = node
  if (!isLong(node)) return undefined
  switch (shape.kind) {
    case "refined":
    case "suspended":
    case "padded":
      return [{ of: shape.of, value }]
    case "union": {
      const at = shape.indexOf?.(value) ?? -1
      return at < 0 ? undefined : [number(at), { of: shape.members[at]!, value }]
    }
    case "struct":
      return fieldsOf(shape, value as Readonly<Record<string, unknown>>, isLenient) // by the Schema, here and below
    case "tuple": {
      const list = value as ReadonlyArray<unknown>
      const [item] = shape.rest
      return shape.elements.length > 0 || shape.rest.length !== 1 ? undefined : itemsOf(list.length, list, item!)
    }
    case "set":
      return itemsOf((value as ReadonlySet<unknown>).size, value as ReadonlySet<unknown>, shape.of[0]!)
    case "map":
      return entriesOf(value as ReadonlyMap<unknown, unknown>, shape.of[0]!, shape.of[1]!)
    default:
      return undefined
  }
}

function* fieldsOf(
  { entries, fields }: Struct<Described>,
  record: Readonly<Record<string, unknown>>,
  isLenient: boolean
): Iterable<Part> {
  for (const { name, of, optional } of fields) {
    const isPresent = !optional || (isLenient ? fieldIn(record, name) !== undefined : hasField(record, name))
    if (optional) yield number(isPresent ? 1 : 0)
    if (isPresent) yield { of, value: record[name] }
  }
  if (entries === undefined) return
  const names = new Set(fields.map(({ name }) => name))
  const keys = Object.keys(record).filter((key) => !names.has(key) && entries.is?.(key) !== false)
  yield number(keys.length)
  for (const key of keys) {
    yield { of: entries.key, value: key }
    yield { of: entries.value, value: record[key] }
  }
}

function* itemsOf(count: number, items: Iterable<unknown>, of: Described): Iterable<Part> {
  yield number(count)
  for (const value of items) yield { of, value }
}

function* entriesOf(map: ReadonlyMap<unknown, unknown>, key: Described, member: Described): Iterable<Part> {
  yield number(map.size)
  for (const [k, v] of map) {
    yield { of: key, value: k }
    yield { of: member, value: v }
  }
}

const counted: Described = {
  shape: { kind: "number" },
  encode: (value, writer) => writer.varint(value as number) // see below
}

const number = (value: number): Part => ({ of: counted, value })

const known = new WeakMap<Described, boolean>()

/** Whether its values may have any number of parts. */
const isLong = (node: Described): boolean => {
  const found = known.get(node)
  if (found !== undefined) return found
  known.set(node, true) // a recursive value may have any number of parts
  const { shape } = node
  let isAny = false
  switch (shape.kind) {
    case "map":
    case "set":
    case "codec":
    case "encoded":
      isAny = true
      break
    case "tuple":
      isAny = shape.rest.length > 0 || shape.elements.some(({ of }) => isLong(of))
      break
    case "struct":
      isAny = shape.entries !== undefined || shape.fields.some(({ of }) => isLong(of))
      break
    case "union":
      isAny = shape.members.some(isLong)
      break
    case "refined":
    case "suspended":
    case "padded":
      isAny = isLong(shape.of)
      break
  }
  known.set(node, isAny)
  return isAny
}
