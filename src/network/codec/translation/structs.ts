/**
 * Structs: a field is matched by its name on either side of the Schema. New fields are filled, and removed fields are
 * skipped.
 */
import { bytesOf, type Reader, Writer } from "../bytes.js"
import { type Described, type Field, follow, type Struct } from "../description/shape.js"
import { bare, say, tagsOf } from "../description/typeNames.js"
import { type Defaults, fillOf, noDefaults } from "../schema/defaults.js"
import { entriesOf, mayHaveField, toEntry } from "./records.js"
import { type Change, Refusal, refusing, type Relate, type Relation, type Run, type Terms } from "./relation.js"

/** The places of a field that the reader does not have. */
const skipped = -1
const entry = -2

/** A field as it was written, and its new position. */
interface Move {
  readonly run: Run
  readonly to: number
  /** The union member that represents a missing value, if the reader has a default. */
  readonly blank: number
  /**
   * For an optional field of the reader: whether a value that the reader does not accept is the default, and so may be
   * left out.
   */
  readonly isDefault?: ((reader: Reader) => boolean) | undefined
}

export const relateStruct = (
  out: Relation,
  from: Struct<Described>,
  to: Struct<Described>,
  go: Relate,
  terms: Terms
): void => {
  const tags = tagsOf({ shape: to })
  for (const [name, tag] of tagsOf({ shape: from })) {
    const other = tags.get(name)
    if (other !== undefined && other !== tag) {
      return out.refuse(say(fieldOf(from, name).of), say(fieldOf(to, name).of), name)
    }
  }
  const positions = placesOf(from, to, go)
  if (typeof positions === "string") return out.refuse("one field", "matched by the names of two", positions)
  const reused = reusedName(from, to)
  if (reused !== undefined) return out.refuse("a renamed field", reused[0], reused[1])
  out.names = new Map([
    ...to.fields.map(({ name }) => [name, name] as const),
    ...from.fields.map(({ name }, i) => [name, to.fields[positions[i]!]?.name ?? name] as const)
  ])
  const moves = from.fields.map((field, i) => moveOf(out, field, positions[i]!, from, to, go, terms))
  const fillings = to.fields.map((field, i) =>
    fillingOf(out, field, from.fields[positions.indexOf(i)], from, to, terms)
  )
  const merges = to.fields.map((field, at) =>
    mergeOf(out, from.fields.filter((_, i) => positions[i] === at), field, fillOf(to, field, terms.defaults))
  )
  const required = from.fields.filter(({ optional }) => !optional).length
  const mask = maskOf(from)
  out.isDirect = mask === maskOf(to) && (from.entries === undefined) === (to.entries === undefined) &&
    required === to.fields.filter(({ optional }) => !optional).length && positions.every((at, i) => at === i)
  const entries = entriesOf(out, from, to, [...to.fields.keys()].filter((at) => !positions.includes(at)), go)

  out.run = (reader, writer) => {
    const parts: Array<Uint8Array | undefined> = to.fields.map(() => undefined)
    const moved: Array<Uint8Array> = []
    const scratch = new Writer()
    const take = ({ blank, isDefault, run, to: at }: Move): void => {
      const start = reader.offset
      if (blank >= 0 && reader.varint() === blank) return
      reader.offset = start
      scratch.reset()
      try {
        run(reader, scratch)
      } catch (error) {
        reader.offset = start
        if (error instanceof Refusal && isDefault?.(reader)) return
        throw error
      }
      if (at === entry) moved.push(scratch.finish())
      else if (at !== skipped) parts[at] = merges[at]?.(parts[at], scratch.finish()) ?? scratch.finish()
    }
    for (let i = 0; i < required; i++) take(moves[i]!)
    const present = reader.raw(mask)
    for (let i = required; i < moves.length; i++) if (isSet(present, i - required)) take(moves[i]!)
    scratch.reset()
    const count = entries(reader, scratch, parts)

    const given = new Uint8Array(maskOf(to))
    const optional: Array<Uint8Array> = []
    let bit = 0
    for (let i = 0; i < to.fields.length; i++) {
      if (!to.fields[i]!.optional) {
        const part = parts[i]
        if (part === undefined) fillings[i]!(reader, writer)
        else writer.raw(part)
        continue
      }
      const part = parts[i]
      if (part !== undefined) {
        given[bit >> 3]! |= 1 << (bit & 7)
        optional.push(part)
      }
      bit++
    }
    writer.raw(given)
    for (const part of optional) writer.raw(part)
    if (to.entries === undefined) return
    writer.varint(moved.length + count)
    for (const part of moved) writer.raw(part)
    writer.raw(scratch.finish())
  }
}

/**
 * The position in the reader of each written field, or -1. Returns the name of a field instead if its two names lead to
 * different fields.
 */
const placesOf = (from: Struct<Described>, to: Struct<Described>, go: Relate): ReadonlyArray<number> | string => {
  const positions: Array<number> = []
  for (const { name, alias = name } of from.fields) {
    const byName = to.fields.findIndex((other) => other.name === name)
    const byAlias = to.fields.findIndex((other) => (other.alias ?? other.name) === alias)
    const at = Math.max(byName, byAlias)
    if (at >= 0 && (positions.includes(at) || (byName !== byAlias && Math.min(byName, byAlias) >= 0))) return name
    positions.push(isCarried(to, at) && isRemoved(from, to, name) ? skipped : at)
  }
  from.fields.forEach(({ name }, i) => {
    if ((positions[i]! >= 0 && !isCarried(to, positions[i]!)) || to.edits?.removed.has(name) === true) return
    const at = to.fields.findIndex((other, j) => !isCarried(to, j) && isRenamed(from, to, name, other.name))
    if (at >= 0) positions[i] = at
  })
  // A removal of one name does not delete a field that lives on under its other name, and has no other source.
  from.fields.forEach(({ name, of }, i) => {
    if (positions[i]! >= 0 || to.edits?.removed.has(name) !== true) return
    positions[i] = to.fields.findIndex((other, j) =>
      !isCarried(to, j) && !positions.includes(j) && isRenamed(from, to, name, other.name) &&
      !go(of, other.of).isForeign
    )
  })
  return positions
}

/** Returns the former and the present name of a field that the writer has renamed, if the reader has two fields for them. */
const reusedName = (from: Struct<Described>, to: Struct<Described>): readonly [string, string] | undefined => {
  const has = (struct: Struct<Described>, name: string) =>
    struct.fields.some((field, at) => field.name === name && !isCarried(struct, at))
  return [...from.edits?.renamed ?? []].find(([former, present]) =>
    has(from, present) && !has(from, former) && has(to, present) && has(to, former)
  )
}

/**
 * A release that has forgotten a rename leaves both names in a value. The one that is not blank wins, and two values are
 * refused.
 */
const mergeOf = (
  out: Relation,
  written: ReadonlyArray<Field<Described>>,
  { name, of }: Field<Described>,
  fill: (() => Uint8Array) | undefined
) => {
  if (written.length < 2) return undefined
  const both = written.map((field) => field.name).join(" and ")
  const type = follow(of).shape
  const blank = type.kind === "union" ? type.members.findIndex(isUndefined) : -1
  const isBlank = (bytes: Uint8Array) =>
    (bytes.length === 1 && bytes[0] === blank) || (fill !== undefined && areSame(bytes, fill()))
  out.note("removed", both, "one field", name)
  return (first: Uint8Array | undefined, second: Uint8Array): Uint8Array => {
    if (first === undefined || isBlank(first)) return second
    if (isBlank(second)) return first
    throw new Refusal(both, "one field", name)
  }
}

const isCarried = ({ carried = 0, fields }: Struct<Described>, at: number): boolean => at >= fields.length - carried

/** Returns the names that a field has had, by what either release declares. */
const namesOf = (from: Struct<Described>, to: Struct<Described>, name: string): ReadonlySet<string> => {
  const pairs = [...from.edits?.renamed ?? [], ...to.edits?.renamed ?? []]
  const names = new Set([name])
  for (const known of names) for (const pair of pairs) if (pair.includes(known)) pair.forEach((one) => names.add(one))
  return names
}

const isRenamed = (from: Struct<Described>, to: Struct<Described>, written: string, read: string): boolean =>
  written !== read && namesOf(from, to, written).has(read)

/** A removal names a field under the reader's name for it. */
const isRemoved = (from: Struct<Described>, { edits }: Struct<Described>, name: string): boolean =>
  edits !== undefined && (edits.removed.has(name) || edits.removed.has(edits.renamed.get(name) ?? name) ||
    [...from.edits?.renamed ?? []].some(([former, present]) => present === name && edits.removed.has(former)))

const fieldOf = (struct: Struct<Described>, name: string): Field<Described> =>
  struct.fields.find((field) => field.name === name)!

const maskOf = ({ fields }: Struct<Described>): number => (fields.filter(({ optional }) => optional).length + 7) >> 3

const isSet = (mask: Uint8Array, bit: number): boolean => (mask[bit >> 3]! & (1 << (bit & 7))) !== 0

const moveOf = (
  out: Relation,
  field: Field<Described>,
  at: number,
  from: Struct<Described>,
  to: Struct<Described>,
  go: Relate,
  terms: Terms
): Move => {
  const { name, of, optional } = field
  if (at < 0) {
    if (to.entries !== undefined) return { run: toEntry(out, field, to.entries, go), to: entry, blank: -1 }
    const isDeclared = isRemoved(from, to, name)
    const finding = { change: "skipped", before: say(of), after: "nothing", path: name, isDeclared } as const
    out.findings.push({ ...finding, skipped: { field, reader: to } })
    const skip = out.use(name, go(of, of), !optional)
    const { lossless, onLoss } = terms
    const refuse = (): never => {
      throw new Refusal(say(of), "nothing", name)
    }
    const run = isDeclared
      ? skip
      : lossless !== undefined
      ? skipNothing(field, fillOf(from, field, lossless), skip, refuse)
      : onLoss === undefined
      ? skip
      : skipNothing(field, undefined, skip, () => onLoss(field))
    return { run, to: skipped, blank: -1 }
  }
  const type = follow(of)
  const target = to.fields[at]!
  const hasDefault = fillOf(to, target, terms.defaults) !== undefined
  const blank = hasDefault && !acceptsUndefined(target.of) && type.shape.kind === "union"
    ? type.shape.members.findIndex(isUndefined)
    : -1
  if (blank < 0 || type.shape.kind !== "union") {
    const run = out.use(name, go(of, target.of), !optional)
    const isDefault = target.optional ? defaultTest(field, from, go, terms.lossless ?? noDefaults) : undefined
    return { run, to: at, blank: -1, isDefault }
  }
  // `undefined` gets the default and is never related, because another member keeps its index
  const other = type.shape.members.find((_, i) => i !== blank)
  if (other === undefined) return { run: refusing("undefined", say(target.of)), to: at, blank }
  const members = type.shape.members.map((member, i) => i === blank ? other : member)
  return { run: out.use(name, go({ shape: { kind: "union", members } }, target.of)), to: at, blank }
}

const defaultTest = (field: Field<Described>, struct: Struct<Described>, go: Relate, defaults: Defaults) => {
  const fill = fillOf(struct, field, defaults)
  if (fill === undefined) return undefined
  const copy = go(field.of, field.of)
  return (reader: Reader): boolean => areSame(bytesOf((writer) => copy.run(reader, writer)), fill())
}

/** Skips only values without information: the default, `undefined`, or the only possible value. It reports others. */
const skipNothing = (
  { of, optional }: Field<Described>,
  fill: (() => Uint8Array) | undefined,
  skip: Run,
  onValue: () => void
): Run => {
  if (isUndefined(of) || (!optional && bare(of).base.shape.kind === "constant")) return skip
  const type = follow(of).shape
  const blank = type.kind === "union" ? type.members.findIndex(isUndefined) : -1
  return (reader, writer) => {
    const start = reader.offset
    if (blank >= 0 && reader.varint() === blank) return
    reader.offset = start
    const bytes = bytesOf((scratch) => skip(reader, scratch))
    if (fill && areSame(bytes, fill())) return writer.raw(bytes)
    onValue()
  }
}

const areSame = (a: Uint8Array, b: Uint8Array): boolean => a.length === b.length && a.every((byte, i) => byte === b[i])

const isUndefined = (node: Described): boolean => {
  const { shape } = bare(node).base
  return shape.kind === "constant" && shape.type === "undefined"
}

const acceptsUndefined = (node: Described): boolean => {
  const { shape } = bare(node).base
  return isUndefined(node) || (shape.kind === "union" && shape.members.some(acceptsUndefined))
}

/** Returns how to fill a field that the old value does not have. */
const fillingOf = (
  out: Relation,
  field: Field<Described>,
  before: Field<Described> | undefined,
  from: Struct<Described>,
  to: Struct<Described>,
  { defaults }: Terms
): Run => {
  const { name, of, optional } = field
  const fill = fillOf(to, field, defaults)
  const isTag = name === "_tag" && bare(of).base.shape.kind === "constant" // the default of TaggedStruct
  const noteNew = (change: Change) =>
    out.findings.push({ change, path: name, before: "nothing", after: say(of), added: { field, reader: to } })
  if (optional) {
    if (before === undefined) noteNew("absent")
    return refusing(say(of), "another")
  }
  if (before !== undefined && !before.optional && fill === undefined) return refusing("nothing", say(of))
  if (isTag && before === undefined) {
    out.note("filled", "nothing", say(of), name)
    return () => {}
  }
  if (fill === undefined) {
    if (field.default === null) out.note("refused", "no fixed default", say(of), name)
    else if (before === undefined && !mayHaveField(from)) noteNew("refused")
    else out.note("removed", "optional", say(of), name)
    return missing(name, say(of))
  }
  if (before === undefined) noteNew("filled")
  else if (before.optional) out.note("filled", "nothing", say(of), name)
  return (_, writer) => writer.raw(fill())
}

const missing = (name: string, type: string): Run => () => {
  throw new Refusal("optional", type, name)
}
