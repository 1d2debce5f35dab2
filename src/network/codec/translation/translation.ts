/**
 * Relates a written layout to that of the reader, part by part, as Avro resolves schemas: fields by name, union members
 * by tag, and literals by value. The result converts old bytes into those of the reader's codec. The codec then decodes
 * them, so every value passes the reader's own checks.
 */
import type { Reader } from "../bytes.js"
import {
  type Constant,
  type Described,
  type Encoded,
  type Field,
  follow,
  isComposed,
  isContainer,
  type Leaf,
  type Struct,
  valueOf
} from "../description/shape.js"
import { bare, memberName, say, tagNames, tagsOf } from "../description/typeNames.js"
import * as dynamic from "../schema/dynamicCodec.js"
import { isSameByHand, relateByHand, relateComposed } from "./combinators.js"
import { relateRefined } from "./refinements.js"
import { has, Refusal, refusing, type Relate, Relation, type Run, some, type Terms } from "./relation.js"
import { relateStruct } from "./structs.js"

export const relate = (written: Described, read: Described, terms: Terms): Relation => {
  const known = new Map<Described, Map<Described, Relation>>()
  const go: Relate = (w, r) => {
    const from = follow(w)
    const to = follow(r)
    const those = known.get(from) ?? new Map<Described, Relation>()
    known.set(from, those)
    const before = those.get(to)
    if (before !== undefined) return before
    const relation = new Relation()
    relation.sides = [from, to]
    those.set(to, relation)
    relateNodes(relation, from, to, go, terms)
    return relation
  }
  return go(written, read)
}

const relateNodes = (out: Relation, w: Described, r: Described, go: Relate, terms: Terms): void => {
  const from = w.shape
  const to = r.shape
  if (isSameByHand(w, r)) relateByHand(out, w, r, go, terms)
  else if (from.kind === "padded" && to.kind === "padded") {
    const inner = out.wrap(go(from.of, to.of))
    out.run = (reader, writer) => {
      writer.u8(reader.u8() === 0 ? 0 : reader.fail("a pad byte that is not zero"))
      inner(reader, writer)
    }
  } else if (from.kind === "padded") {
    out.isDirect = false
    const inner = out.wrap(go(from.of, r))
    out.run = (reader, writer) => {
      if (reader.u8() !== 0) reader.fail("a pad byte that is not zero")
      inner(reader, writer)
    }
  } else if (to.kind === "padded") {
    out.isDirect = false
    const inner = out.wrap(go(w, to.of))
    out.run = (reader, writer) => {
      writer.u8(0)
      inner(reader, writer)
    }
  } else if (from.kind === "union") {
    relateUnion(out, from.members, r, go)
  } else if (to.kind === "union" && isOneMember(w, to.members)) {
    const choices = choicesOf(to.members)
    const member = choose(w, choicesOf([w]), choices, go)
    out.isDirect = false
    if (member === undefined) return relateToConstants(out, w, r, choices.members)
    out.note("widened", say(w), say(r))
    out.run = out.wrap(member.relation, nameAt(w))
  } else if (from.kind === "refined" || to.kind === "refined") {
    relateRefined(out, w, r, go)
  } else if (from.kind === "constant") {
    relateConstant(out, from, r)
  } else if (from.kind === "struct" && to.kind === "struct") {
    relateStruct(out, from, to, go, terms)
  } else if (from.kind === "tuple" && to.kind === "tuple") {
    relateTuple(out, w, r, go)
  } else if (from.kind === "encoded" && to.kind === "encoded" && from.by === to.by) {
    relateEncoded(out, from, to, go)
  } else if (isComposed(from) && isComposed(to) && from.kind === to.kind) {
    relateComposed(out, from, to, go)
  } else if (isContainer(from) && isContainer(to) && from.kind === to.kind) {
    const parts = from.of.map((part, i) =>
      out.use(i === 0 && from.kind === "map" ? "[key]" : "[]", go(part, to.of[i]!))
    )
    out.run = containers[from.kind](parts)
  } else if (from.kind in copy && (to.kind === from.kind || (to.kind === "unknown" && from.kind !== "date"))) {
    const { read, write } = copy[from.kind as keyof typeof copy] // guaranteed by the line above
    if (to.kind === from.kind) out.run = (reader, writer) => write(read(reader), writer)
    else {
      out.note("widened", say(w), say(r))
      out.isDirect = false
      out.run = (reader, writer) => dynamic.encode(read(reader), writer)
    }
  } else if (from.kind === "never" && to.kind === "never") out.run = refusing("never", "never")
  else relateToConstants(out, w, r, [{ of: r, path: [] }])
}

/** Whether a written type is one member of a union. A union with markers is, if the reader has such a member. */
const isOneMember = (w: Described, members: ReadonlyArray<Described>): boolean => {
  const isUnion = (node: Described) => bare(node).base.shape.kind === "union"
  return !isUnion(w) || membersOf(members).some(({ of }) => isUnion(of))
}

const relateEncoded = (out: Relation, from: Encoded<Described>, to: Encoded<Described>, go: Relate): void => {
  const inner = go(from.of, to.of)
  out.run = out.wrap(inner)
  // a new field may get a default when it is decoded, and the value then has other bytes
  if (has(inner, ["absent"])) out.isDirect = false
  const [before, after] = [keyOf(from), keyOf(to)]
  if (before !== undefined && after !== undefined && has(go(before, after), ["skipped"])) {
    out.refuse(`${say({ shape: from })} by ${say(before)}`, `${say({ shape: to })} by ${say(after)}`)
  }
}

/** The keys of a collection that keeps only one of equal keys. They may become equal if they lose a field. */
const keyOf = ({ by, of }: Encoded<Described>): Described | undefined => {
  const list = bare(of).base.shape
  const entry = list.kind === "tuple" ? list.rest[0] : undefined
  if (/effect\/(Hash|Sorted)Set$/.test(by)) return entry
  const pair = entry !== undefined && by.endsWith("effect/HashMap") ? bare(entry).base.shape : undefined
  return pair?.kind === "tuple" ? pair.elements[0]?.of : undefined
}

/** A type whose values may be among the literals of the reader, as from `String` to `Literal("a", "b")`. */
const relateToConstants = (out: Relation, w: Described, r: Described, members: ReadonlyArray<Member>): void => {
  const { kind } = bare(w).base.shape
  const known = new Map<unknown, ReadonlyArray<number>>()
  for (const { of, path } of members) {
    const { shape } = bare(of).base
    if (shape.kind === "constant" && shape.type === kind) known.set(valueOf(shape), path)
  }
  if (known.size === 0 || !(kind in copy)) return out.refuse(say(w), say(r))
  const { read } = copy[kind as keyof typeof copy] // guaranteed by the line above
  out.note("narrowed", say(w), say(r))
  out.isDirect = false
  out.run = (reader, writer) => {
    const path = known.get(read(reader))
    if (path === undefined) throw new Refusal(say(w), say(r))
    for (const index of path) writer.varint(index)
  }
}

/** The values of a leaf, read and written as in the codec. */
const leaf = <A>(read: (reader: Reader) => A, write: (value: A, writer: Parameters<Run>[1]) => void) => ({
  read,
  write: write as (value: unknown, writer: Parameters<Run>[1]) => void // the result of `read`
})
const number = leaf((reader) => reader.number(), (value, writer) => writer.number(value))
const copy = {
  string: leaf((reader) => reader.string(), (value, writer) => writer.string(value)),
  number,
  date: number,
  boolean: leaf((reader) => reader.boolean(), (value, writer) => writer.boolean(value)),
  bigint: leaf((reader) => reader.bigint(), (value, writer) => writer.bigint(value)),
  bytes: leaf((reader) => reader.blob(), (value, writer) => writer.blob(value)),
  unknown: leaf(dynamic.decode, dynamic.encode)
} satisfies Partial<Record<Leaf, unknown>>

const counted = (each: Run): Run => (reader, writer) => {
  const n = reader.count()
  writer.varint(n)
  for (let i = 0; i < n; i++) each(reader, writer)
}
const containers = {
  option: ([of]: ReadonlyArray<Run>): Run => (reader, writer) => {
    const isSome = reader.boolean()
    writer.boolean(isSome)
    if (isSome) of!(reader, writer)
  },
  either: ([right, left]: ReadonlyArray<Run>): Run => (reader, writer) => {
    const isRight = reader.boolean()
    writer.boolean(isRight)
    if (isRight) right!(reader, writer)
    else left!(reader, writer)
  },
  map: ([key, value]: ReadonlyArray<Run>): Run =>
    counted((reader, writer) => {
      key!(reader, writer)
      value!(reader, writer)
    }),
  set: ([of]: ReadonlyArray<Run>): Run => counted(of!)
}

const relateConstant = (out: Relation, from: Constant, r: Described): void => {
  const to = r.shape
  if (to.kind === "constant") {
    if (from.type !== to.type || from.text !== to.text) return out.refuse(say({ shape: from }), say(r))
    out.run = () => {}
  } else if (to.kind === from.type && to.kind in copy) {
    const { write } = copy[to.kind]
    out.note("widened", say({ shape: from }), say(r))
    out.isDirect = false
    out.run = (_, writer) => write(valueOf(from), writer)
  } else out.refuse(say({ shape: from }), say(r))
}

const relateTuple = (out: Relation, w: Described, r: Described, go: Relate): void => {
  const from = w.shape
  const to = r.shape
  if (from.kind !== "tuple" || to.kind !== "tuple") return
  const hasTrailing = from.rest.length > 1 || to.rest.length > 1
  const least = from.elements.filter(({ optional }) => !optional).length + Math.max(0, from.rest.length - 1)
  const most = to.rest.length === 0 ? to.elements.length : Infinity
  const isMissing = to.elements.some((element, i) =>
    !element.optional && (from.elements[i]?.optional ?? from.elements[i] === undefined)
  )
  const isMoved = hasTrailing && (from.rest.length !== to.rest.length || from.elements.length !== to.elements.length)
  if (least > most || isMissing || isMoved) return out.refuse(say(w), `${say(r)} of other elements`)
  const isNarrower = (from.rest.length === 0 ? from.elements.length : Infinity) > most
  if (isNarrower) out.note("narrowed", say(w), `${say(r)} of ${most}`)
  else if (from.elements.length < to.elements.length || from.rest.length < to.rest.length) {
    out.note("widened", say(w), say(r))
  }
  const at = ({ elements, rest }: typeof from, i: number) => elements[i]?.of ?? rest[0]
  const first: Array<Run> = []
  for (let i = 0; i < Math.max(from.elements.length, from.rest.length > 0 ? to.elements.length : 0) && i < most; i++) {
    const isInEach = from.elements[i]?.optional === undefined && i < from.elements.length
    first.push(out.use(`[${i}]`, go(at(from, i)!, at(to, i)!), isInEach))
  }
  const rest = to.rest.length === 0 ? [] : from.rest.map((part, i) => out.use("[]", go(part, to.rest[i]!)))
  const trailing = rest.slice(1)
  out.run = (reader, writer) => {
    const n = reader.count()
    if (n > most) throw new Refusal(`${say(w)} of ${n}`, `${say(r)} of ${most}`)
    writer.varint(n)
    for (let i = 0; i < n; i++) {
      const fromEnd = i - (n - trailing.length)
      const run = first[i] ?? trailing[fromEnd] ?? rest[0] ?? refusing("another element", say(r))
      run(reader, writer)
    }
  }
}

const relateUnion = (out: Relation, members: ReadonlyArray<Described>, r: Described, go: Relate): void => {
  const siblings = choicesOf(members)
  const choices = r.shape.kind === "union" ? choicesOf(r.shape.members) : undefined
  const chosen = new Set<Described>()
  let isSomeRead = false
  const runOf = (list: ReadonlyArray<Described>, open: ReadonlySet<unknown>, path: ReadonlyArray<number>): Run => {
    const runs = list.map((one, i): Run => {
      const here = [...path, i]
      const member = follow(one)
      if (member.shape.kind === "union") {
        const inner = member.shape.members
        return open.has(inner) ? out.use("", go(member, r)) : runOf(inner, new Set([...open, inner]), here)
      }
      const choice = choices === undefined
        ? { of: r, relation: go(member, r), path: [] }
        : choose(member, siblings, choices, go)
      if (choice === undefined || choice.relation.isForeign || isMerged(member, choice.of, siblings)) {
        const literals = new Relation()
        relateToConstants(literals, member, r, choices?.members ?? [])
        if (!literals.isForeign) {
          isSomeRead = true
          return out.use(nameAt(member), literals)
        }
        out.note("removed", say(member), say(r))
        return refusing(say(member), say(r))
      }
      chosen.add(choice.of)
      isSomeRead = true
      if (choice.path.join() !== here.join()) out.isDirect = false
      return out.use(nameAt(member), choice.relation)
    })
    return (reader, writer) => (runs[reader.varint()] ?? unknownMember)(reader, writer)
  }
  out.run = runOf(members, new Set([members]), [])
  if (!isSomeRead) return out.refuse(say({ shape: { kind: "union", members } }), say(r))
  for (const { of } of choices?.members ?? []) {
    if (!chosen.has(of)) out.note("widened", say({ shape: { kind: "union", members } }), `also ${say(of)}`)
  }
}

/**
 * Whether the reader could not tell a member from another one, because it lacks their tag or the fields in which they
 * differ, or has the other's class.
 */
const isMerged = (member: Described, r: Described, { members, tags }: Choices): boolean => {
  const [from, to] = [bare(member).base.shape, bare(r).base.shape]
  if (from.kind !== "struct" || to.kind !== "struct") return false
  const others = members.filter(({ of }) => of !== member).map(({ of }) => of)
  const own = from.fields.filter(({ name }) =>
    tags.has(name) && tagsOf(member).has(name) && others.some((other) => tagsOf(other).has(name))
  )
  if (own.length > 0) return !own.some(isIn(to))
  const lost = to.entries === undefined ? from.fields.filter((field) => !isIn(to)(field)) : []
  return others.some((other) => {
    const { shape } = bare(other).base
    if (shape.kind !== "struct") return false
    if (to.class !== undefined && to.class !== from.class && shape.class === to.class) return true
    return !lost.every(isIn(shape)) && from.fields.filter(isIn(to)).every(isIn(shape))
  })
}

const isIn = ({ edits, fields }: Struct<Described>) => ({ name, alias = name }: Field<Described>): boolean =>
  fields.some((field) =>
    field.name === (edits?.renamed.get(name) ?? name) || field.name === name || (field.alias ?? field.name) === alias
  )

const unknownMember: Run = (reader) => reader.fail("an unknown member of a union")

const nameAt = (member: Described): string => {
  const name = memberName(member)
  return name === "" ? "" : `(${name})`
}

interface Member {
  readonly of: Described
  /** The index in each union on the way to the member. */
  readonly path: ReadonlyArray<number>
}

const membersOf = (
  members: ReadonlyArray<Described>,
  path: ReadonlyArray<number> = [],
  open: ReadonlySet<unknown> = new Set([members])
): ReadonlyArray<Member> =>
  members.flatMap((member, i) => {
    const of = follow(member)
    if (of.shape.kind !== "union") return [{ of, path: [...path, i] }]
    const inner = of.shape.members
    return open.has(inner) ? [] : membersOf(inner, [...path, i], new Set([...open, inner]))
  })

interface Choices {
  readonly members: ReadonlyArray<Member>
  /** The fields that distinguish the members. */
  readonly tags: ReadonlySet<string>
  /** The number of members of each kind. */
  readonly kinds: ReadonlyMap<string, number>
}

const choicesOf = (list: ReadonlyArray<Described>): Choices => {
  const members = membersOf(list)
  const nodes = new Set(members.map(({ of }) => of))
  const kinds = new Map<string, number>()
  for (const node of nodes) {
    const { kind } = bare(node).base.shape
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1)
  }
  return { members, tags: tagNames(nodes), kinds }
}

/**
 * Returns the member of the reader's union with the same tag. Otherwise returns the member that keeps the whole value,
 * or the only one of its kind, as in `A | undefined`. Returns `undefined` if two classes match equally well.
 */
const choose = (
  w: Described,
  siblings: Choices,
  { members, tags: names }: Choices,
  go: Relate
): (Member & { readonly relation: Relation }) | undefined => {
  const tags = [...tagsOf(w)].filter(([name]) => names.has(name) && siblings.tags.has(name))
  const tagged = members.find(({ of }) => tags.length > 0 && tags.every(([name, tag]) => tagsOf(of).get(name) === tag))
  const candidates = (tagged === undefined ? members : [tagged]).map((member) => ({
    ...member,
    relation: go(w, member.of)
  }))
  const fitting = candidates
    .filter(({ relation }) =>
      tagged !== undefined || !has(relation, ["refused", "removed", "narrowed", "skipped", "filled"])
    )
    .map((member) => ({ ...member, rank: rankOf(w, member.of, member.relation) }))
    .sort((a, b) => a.rank - b.rank)
  if (fitting.length === 0 && siblings.kinds.get(bare(w).base.shape.kind) === 1) {
    const alike = candidates.filter(isLike(w))
    if (alike.length === 1) fitting.push({ ...alike[0]!, rank: 0 })
  }
  const [best, next] = fitting
  if (best === undefined || (best.rank >= otherClass && next !== undefined)) return undefined
  const relation = new Relation()
  const inner = relation.wrap(best.relation)
  relation.run = (reader, writer) => {
    for (const index of best.path) writer.varint(index)
    inner(reader, writer)
  }
  return { of: best.of, path: best.path, relation }
}

const isLike = (w: Described) => ({ of }: Member): boolean =>
  bare(w).base.shape.kind !== "constant" && bare(w).base.shape.kind === bare(of).base.shape.kind

const otherClass = 2

const rankOf = (w: Described, r: Described, relation: Relation): number => {
  const from = bare(w).base.shape
  const to = bare(r).base.shape
  const isSameClass = from.kind !== "struct" || to.kind !== "struct" || from.class === to.class
  return (isSameClass ? 0 : otherClass) + (some(relation, ({ findings }) => findings.length > 0) ? 1 : 0)
}
