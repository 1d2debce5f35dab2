/**
 * Whether a message repeats the one that first had its key. A row keeps ten bytes of that message: two of its tag, and
 * eight of its tag and its content. Rows contain these bytes, so the rules below never change.
 *
 * The content is read from the bytes of the message, along the description of its Schema. It has no order of fields,
 * entries or members of sets, no positions in unions, and no fields that are `undefined`. A message is compared with one
 * of another release by translating it into the Schema of that release.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { classOf, encode } from "../../../../actor/internal/remote/messageCodec.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { Digest } from "../../../../core/Canonical.js"
import * as Codec from "../../../../network/Codec.js"
import { bytesOf, Reader } from "../../../../network/codec/bytes.js"
import { sideOf } from "../../../../network/codec/description/composition.js"
import { readSide } from "../../../../network/codec/description/description.js"
import type { Described, HandWritten, Struct, Tuple } from "../../../../network/codec/description/shape.js"
import { isComposed, mapShape, valueOf } from "../../../../network/codec/description/shape.js"
import { bare } from "../../../../network/codec/description/typeNames.js"
import * as dynamic from "../../../../network/codec/schema/dynamicCodec.js"
import { isUnsafe } from "../../../../network/codec/translation/differences.js"
import { findingsOf } from "../../../../network/codec/translation/relation.js"
import { relateSides, runOf } from "../../../../network/codec/translation/sides.js"
import { untyped } from "../../../../network/codec/tree/Schemas.js"
import type { Value } from "../rows/records.js"
import type { ActorType, Format } from "../schemas/ActorType.js"
import * as manifests from "../schemas/manifests.js"

const tagBytes = 2

const digestBytes = tagBytes + 8

/** Equal messages have equal digests. `message` was decoded with `type`. */
export const digestOf = (type: ActorType, message: Tagged): Uint8Array => {
  const own = classIn(type, message._tag)
  return digestIn(own, own.root, encode(own.codec, message))
}

/**
 * `first.format` is that of the release which computed the digest, or `undefined` for this one. If that release has
 * messages of this class which this one cannot express, only the classes are compared.
 */
export const isSameMessage = (
  type: ActorType,
  message: Tagged,
  first: { readonly digest: Uint8Array; readonly format: Format | undefined }
): boolean => {
  const { digest, format } = first
  const tag = message._tag
  const own = classIn(type, tag)
  const bytes = encode(own.codec, message)
  const whole = digestIn(own, own.root, bytes)
  if (areEqual(whole, digest)) return true
  if (format === undefined || !areEqual(whole.subarray(0, tagBytes), digest.subarray(0, tagBytes))) return false
  const other = own.others.getOrInsertComputed(format, () => otherOf(type, own, format))
  if (other === undefined) return true
  const translated = Result.getOrUndefined(Result.try(() => other.translate(bytes)))
  if (translated === undefined) return false
  // a field that has a default now may have been absent
  if (![none, own.defaults].some((omitted) => areEqual(digestIn(own, other.root, translated, omitted), digest))) {
    return false
  }
  if (!format.isEarlier || own.hasChangingDefault) return true
  // the fields that the first one lacked must be absent, or have their defaults
  const read = () => type.read("message", { format: "", tag, bytes: translated }, format) as Tagged // it is a message
  const back = Result.getOrUndefined(Result.try(read))
  return back === undefined || areEqual(digestOf(type, back), whole)
}

/** Returns a name of the content of a message. A field that has its default counts as absent. */
export const contentOf = (type: ActorType, { bytes, tag }: Value): string => {
  const own = classIn(type, tag)
  return Buffer.from(digestIn(own, own.root, bytes, own.defaults, true).subarray(tagBytes)).toString("base64url")
}

/** A class of messages of this release. */
interface Own {
  readonly tag: string
  readonly tagLanes: readonly [number, number]
  readonly codec: Codec.Codec<unknown>
  /** It comes from the description, as it does at another release. */
  readonly root: Described
  /** The decoders of the parts that were written by hand, by their formats. */
  readonly byHand: ReadonlyMap<string, (reader: Reader) => unknown>
  /** The digests of the fields that have a fixed default, with that value. */
  defaults: ReadonlySet<string>
  readonly hasChangingDefault: boolean
  readonly others: WeakMap<Format, Other | undefined>
}

/** The same class at another release. `translate` throws for a message that it cannot express. */
interface Other {
  readonly root: Described
  readonly translate: (bytes: Uint8Array) => Uint8Array
}

const none: ReadonlySet<string> = new Set()

const classes = new WeakMap<ActorType, Map<string, Own>>()

const classIn = (type: ActorType, tag: string): Own =>
  classes.getOrInsertComputed(type, () => new Map()).getOrInsertComputed(tag, () => ownOf(type, tag))

const ownOf = (type: ActorType, tag: string): Own => {
  const { jobs = [], messages, private: hidden = [] } = type.declared
  const Class = classOf([...messages, ...hidden, ...jobs], tag)
  const description = descriptionIn(type, tag)
  if (Class === undefined || description === undefined) throw new TypeError(`${type.name} has no message ${tag}`)
  // `ActorType` has checked that the class is a Schema or has one
  const schema = (Schema.isSchema(Class) ? Class : Reflect.get(Class, "schema")) as Schema.Top
  const codec = Codec.fromSchema(untyped(schema))
  const root = Result.getOrThrow(readSide(description)).node
  const own: Own = {
    tag,
    tagLanes: new Digest().string(tag).lanes(),
    codec,
    root,
    byHand: new Map(
      partsOf(sideOf(codec).node).flatMap(({ decode, shape }) =>
        shape.kind === "codec" && decode !== undefined ? [[shape.format, decode] as const] : []
      )
    ),
    defaults: none,
    hasChangingDefault: fieldsOf(root).some((field) => field.default === null),
    others: new WeakMap()
  }
  own.defaults = defaultsOf(own)
  return own
}

const fieldsOf = (root: Described) => partsOf(root).flatMap(({ shape }) => shape.kind === "struct" ? shape.fields : [])

const defaultsOf = (own: Own): ReadonlySet<string> => {
  const defaults = new Set<string>()
  for (const { default: hex, name, of } of fieldsOf(own.root)) {
    if (typeof hex !== "string") continue
    const digest = new Digest().string(name)
    Result.try(() => new Content(Buffer.from(hex, "hex"), own, none).add(digest, of))
    defaults.add(digest.toString())
  }
  return defaults
}

const descriptionIn = ({ manifest }: Pick<Format, "manifest">, tag: string): string | undefined =>
  manifest.parts.find(([name]) => name === `message ${tag}`)?.[1]

const partsOf = (root: Described): ReadonlyArray<Described> => {
  const found = new Set([root])
  for (const { shape } of found) mapShape(shape, (part) => found.add(part))
  return [...found]
}

/** Returns `undefined` if the messages of the two releases cannot be compared. */
const otherOf = (type: ActorType, own: Own, format: Format): Other | undefined => {
  const [ours, theirs] = [type.manifest, format.manifest]
  const description = descriptionIn(format, own.tag)
  const isMigrated = theirs.version < ours.messageVersion || ours.version < theirs.messageVersion
  if (description === undefined || isMigrated) return undefined
  return Result.getOrUndefined(Result.try((): Other | undefined => {
    const [written, side] = [
      manifests.sideOf(theirs, manifests.partOf("message", own.tag))!,
      type.side("message", own.tag, format)
    ]
    const findings = findingsOf(relateSides(written, side, { isDry: true }))
    if (findings.some((one) => isUnsafe(one) || one.change === "skipped")) return undefined
    const run = runOf(relateSides(side, written))
    return {
      root: written.node,
      translate: (bytes) => run === undefined ? bytes : bytesOf((writer) => run(new Reader(bytes), writer))
    }
  }))
}

const areEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

const digestIn = (own: Own, root: Described, bytes: Uint8Array, omitted = none, omitsRequired = false): Uint8Array => {
  let digest = Digest.ofLanes(own.tagLanes)
  try {
    new Content(bytes, own, omitted, omitsRequired).add(digest, root)
  } catch { // a decoder that was written by hand may need a context
    digest = Digest.ofLanes(own.tagLanes).bytes(bytes)
  }
  const [tag, [a, b]] = [own.tagLanes[1], digest.int(0).lanes()]
  const out = new Uint8Array(digestBytes)
  for (let i = 0; i < tagBytes; i++) out[i] = tag >> 8 * i
  for (let i = 0; i < 4; i++) {
    out[tagBytes + i] = a >> 8 * i
    out[tagBytes + 4 + i] = b >> 8 * i
  }
  return out
}

/** What comes before a value in a digest, so that values of different kinds differ. */
const marks = {
  undefined: 1,
  null: 2,
  boolean: 3,
  number: 4,
  string: 5,
  bigint: 6,
  bytes: 7,
  date: 8,
  list: 9,
  record: 10,
  set: 11,
  map: 12,
  option: 13,
  either: 14,
  error: 15,
  opaque: 16
}

/** The encodings of Effect's collections whose order means nothing. Each is a list. */
const unordered = /effect\/Hash(Map|Set)$/

/** Reads the bytes of one message into digests. */
class Content {
  private readonly reader: Reader

  /** An optional field whose digest is in `omitted` counts as absent. With `omitsRequired`, any such field does. */
  constructor(
    bytes: Uint8Array,
    private readonly own: Own,
    private readonly omitted: ReadonlySet<string>,
    private readonly omitsRequired = false
  ) {
    this.reader = new Reader(bytes)
  }

  /** Adds the next value. Returns false if it is `undefined`. */
  add(digest: Digest, { shape }: Described, isUnordered = false): boolean {
    const { reader } = this
    switch (shape.kind) {
      case "string":
        return addPlain(digest, reader.string())
      case "number":
        return addPlain(digest, reader.number())
      case "boolean":
        return addPlain(digest, reader.boolean())
      case "bigint":
        return addPlain(digest, reader.bigint())
      case "bytes":
        return addPlain(digest, reader.blob())
      case "unknown":
        return addPlain(digest, dynamic.decode(reader))
      case "constant":
        return addPlain(digest, shape.type === "symbol" ? shape.text : valueOf(shape))
      case "date":
        return addPlain(digest.int(marks.date), reader.number())
      case "padded":
        reader.u8()
        return this.add(digest, shape.of, isUnordered)
      case "refined":
      case "suspended":
        return this.add(digest, shape.of, isUnordered)
      case "encoded":
        return this.add(digest, shape.of, isUnordered || unordered.test(shape.by))
      case "union":
        return this.add(digest, shape.members[reader.varint()]!, isUnordered)
      case "option":
        if (reader.boolean()) this.add(digest.int(marks.option).int(1), shape.of[0]!)
        else digest.int(marks.option).int(0)
        return true
      case "either": {
        const side = reader.boolean() ? 0 : 1
        this.add(digest.int(marks.either).int(side), shape.of[side]!)
        return true
      }
      case "map":
      case "set": {
        const all = new Digest()
        for (let left = reader.count(); left > 0; left--) {
          const member = new Digest()
          for (const part of shape.of) this.add(member, part)
          all.member(member.int(0))
        }
        digest.int(marks[shape.kind]).digest(all)
        return true
      }
      case "tuple":
        return this.addList(digest, shape, isUnordered)
      case "struct":
        return this.addStruct(digest, shape)
      case "codec":
        return this.addByHand(digest, shape)
      default:
        return reader.fail(`a value of the kind ${shape.kind}`)
    }
  }

  private addList(digest: Digest, { elements, rest }: Tuple<Described>, isUnordered: boolean): true {
    const count = this.reader.count()
    const all = new Digest()
    for (let i = 0; i < count; i++) {
      const part = elements[i]?.of ?? rest[Math.max(0, rest.length - (count - i))]!
      const member = isUnordered ? new Digest() : all
      this.add(member, part)
      if (isUnordered) all.member(member.int(0))
    }
    digest.int(isUnordered ? marks.set : marks.list).int(count).digest(all)
    return true
  }

  private addStruct(digest: Digest, { entries, fields }: Struct<Described>): true {
    const { omitted, reader } = this
    const all = new Digest()
    let mask: Uint8Array | undefined
    let bit = -1
    for (let i = 0; i < fields.length; i++) {
      const { name, of, optional } = fields[i]!
      if (optional) {
        mask ??= reader.raw((fields.length - i + 7) >> 3)
        if ((mask[++bit >> 3]! & 1 << (bit & 7)) === 0) continue
      }
      const field = new Digest().string(name)
      const mayOmit = (optional || this.omitsRequired) && omitted.size > 0
      if (!this.add(field, of) || (mayOmit && omitted.has(field.toString()))) continue
      all.member(field.int(0))
    }
    for (let left = entries === undefined ? 0 : reader.count(); left > 0; left--) {
      const entry = new Digest()
      this.add(entry, entries!.key)
      this.add(entry, entries!.value)
      all.member(entry.int(0))
    }
    digest.int(marks.record).digest(all)
    return true
  }

  private addByHand(digest: Digest, { format, of }: HandWritten<Described>): boolean {
    if (of !== undefined && !isComposed(bare(of).base.shape)) return this.add(digest, of)
    const { reader } = this
    const start = reader.offset
    this.own.byHand.get(format)!(reader)
    digest.int(marks.opaque).bytes(reader.bytes.subarray(start, reader.offset))
    return true
  }
}

/** Adds plain data, as `dynamicCodec` decodes them. Returns false for `undefined`. */
const addPlain = (digest: Digest, value: unknown): boolean => {
  if (typeof value === "string") digest.int(marks.string).string(value)
  else if (typeof value === "number") digest.int(marks.number).number(value === 0 ? 0 : value)
  else if (typeof value === "boolean") digest.int(marks.boolean).int(Number(value))
  else if (typeof value === "bigint") digest.int(marks.bigint).string(value.toString(16))
  else if (value === undefined || value === null) digest.int(value === null ? marks.null : marks.undefined)
  else if (value instanceof Uint8Array) digest.int(marks.bytes).bytes(value)
  else if (value instanceof Error) digest.int(marks.error).string(value.name).string(value.message)
  else if (Array.isArray(value)) {
    digest.int(marks.list).int(value.length)
    for (const element of value) addPlain(digest, element)
  } else {
    const all = new Digest()
    for (const [name, member] of Object.entries(value)) {
      const field = new Digest().string(name)
      if (addPlain(field, member)) all.member(field.int(0))
    }
    digest.int(marks.record).digest(all)
  }
  return value !== undefined
}
