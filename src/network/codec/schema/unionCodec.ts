/**
 * Unions: an index, then the member. The member of a value is found by its tag if every member has one, and otherwise
 * it is the first that accepts the value and keeps the most of it.
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import { CodecError } from "../bytes.js"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import { isBytes } from "./declaredCodec.js"
import { partsOf } from "./defaults.js"
import { mismatchOf } from "./hints.js"
import type { Compile, Node } from "./node.js"
import { lossesOf, mayDrop } from "./overlaps.js"
import { keepingKeys } from "./recordKeys.js"
import { rewriting, unfiltered } from "./variants.js"

export const compileUnion = (ast: Tree.Union, go: Compile): Node => {
  const members = ast.types.map(go)
  const indexOf = memberOf(ast, go)
  return {
    encode: (value, writer) => {
      const index = indexOf(value)
      if (index < 0) throw new CodecError({ reason: mismatchOf(ast, value), offset: -1 })
      writer.varint(index)
      members[index]!.encode(value, writer)
    },
    decode: (reader) => (members[reader.varint()] ?? reader.fail("an unknown member of a union")).decode(reader),
    isEmpty: false,
    shape: { kind: "union", members, indexOf }
  }
}

type IndexOf = (value: unknown) => number

/**
 * Returns the position of a value's member, or -1. A stored value may break a filter of its member, if no other member
 * accepts it or keeps as much of it.
 */
export const memberOf = (ast: Tree.Union, mode: Pick<Compile, "isStored" | "keepsKeys">): IndexOf => {
  const tagged = byTag(ast)
  if (tagged !== undefined) return tagged
  const { types } = ast
  const exact = types.map(guardOf)
  let typed: ReadonlyArray<Guard> | undefined
  const typedGuards = () => typed ??= types.map(unfiltered).map(guardOf)
  const findExact = firstOf(ast, types, exact)
  let findTyped: IndexOf | undefined
  const rivals: Array<ReadonlyArray<number>> = []
  const rivalsOf = (index: number) =>
    rivals[index] ??= types.flatMap((other, i) => i !== index && mayDrop(types[index]!, other) ? [i] : [])
  const bestOf = (all: ReadonlyArray<number>, value: unknown): number => {
    let losses = lossesOf(all.map((i) => types[i]!), value)
    // a stored record keeps the keys that a changed filter refuses, so it must not lose against a member that drops them
    if (mode.isStored && mode.keepsKeys && Math.min(...losses) >= 1) {
      losses = lossesOf(all.map((i) => keepingKeys(types[i]!)), value)
    }
    let best = 0
    for (const guards of losses[0] === 0 ? [] : mode.isStored ? [exact, typedGuards()] : [exact]) {
      for (let at = 1; at < all.length; at++) if (losses[at]! < losses[best]! && guards[all[at]!]!(value)) best = at
    }
    return all[best]!
  }
  return (value) => {
    let first = findExact(value)
    if (first < 0 && mode.isStored) first = (findTyped ??= firstOf(ast, types.map(unfiltered), typedGuards()))(value)
    if (first < 0 || rivalsOf(first).length === 0) return first
    return bestOf([first, ...rivalsOf(first)], value)
  }
}

/**
 * Returns the position of the first member that accepts a value. Each level of a recursive union would test all levels
 * below it. So they are left to their own unions, unless they decide between two members.
 */
const firstOf = (ast: Tree.Union, members: ReadonlyArray<Tree.Node>, guards: ReadonlyArray<Guard>): IndexOf => {
  const whole: IndexOf = (value) => {
    for (let i = 0; i < guards.length; i++) if (guards[i]!(value)) return i
    return -1
  }
  if (!hasSuspend(ast)) return whole
  let levels: ReadonlyArray<Guard> | undefined
  return (value) => {
    levels ??= members.map((member) => guardOf(oneLevel(member)))
    const first = levels.findIndex((guard) => guard(value))
    return first >= 0 && levels.some((guard, i) => i > first && guard(value)) ? whole(value) : first
  }
}

const hasSuspend = (ast: Tree.Node): boolean => ast._tag === "Suspend" || partsOf(ast).some(hasSuspend)

/** The Schema that accepts anything in the place of a recursive union. A tag would not test the value. */
const oneLevel = rewriting((ast, original) =>
  original._tag === "Union" && hasSuspend(original) && byTag(original) === undefined ? Tree.unknownKeyword : ast
)

interface Member {
  readonly ast: Tree.Node
  readonly index: number
}

/** The members, including those of nested unions, each with its position in the outer union. */
const membersOf = ({ types }: Tree.Union): ReadonlyArray<Member> =>
  types.flatMap((ast, index) =>
    ast._tag === "Union" ? membersOf(ast).map((inner) => ({ ast: inner.ast, index })) : [{ ast, index }]
  )

/**
 * A key whose value is a different literal in every member that is an object. The other members are distinguished by
 * their types.
 */
const byTag = (ast: Tree.Union): IndexOf | undefined => {
  const plain: Array<readonly [guard: Guard, index: number]> = []
  const objects: Array<readonly [literals: ReturnType<typeof literalsOf>, index: number]> = []
  for (const { ast: member, index } of membersOf(ast)) {
    const guard = plainGuardOf(member)
    if (guard === undefined) objects.push([literalsOf(member), index])
    else plain.push([guard, index])
  }
  for (const key of objects[0]?.[0].keys() ?? []) {
    const tags = new Map<unknown, number>()
    for (const [literals, index] of objects) if (literals.has(key)) tags.set(literals.get(key), index)
    if (tags.size !== objects.length) continue
    return (value) =>
      typeof value === "object" && value !== null
        ? tags.get((value as Record<PropertyKey, unknown>)[key]) ?? -1
        : plain.find(([guard]) => guard(value))?.[1] ?? -1
  }
  return undefined
}

const literalsOf = (ast: Tree.Node): Map<PropertyKey, Tree.LiteralValue> => {
  if (ast._tag === "Transformation") return literalsOf(ast.to)
  if (ast._tag === "Refinement") return literalsOf(ast.from)
  const surrogate = ast._tag === "Declaration" ? Tree.getSurrogateAnnotation(ast) : Option.none()
  if (Option.isSome(surrogate)) return literalsOf(surrogate.value)
  const out = new Map<PropertyKey, Tree.LiteralValue>()
  if (ast._tag !== "TypeLiteral") return out
  for (const property of ast.propertySignatures) {
    const type = literalOf(property.type)
    if (!property.isOptional && type !== undefined) out.set(property.name, type.literal)
  }
  return out
}

/** The `_tag` of a TaggedStruct is a literal with a constructor default. */
const literalOf = (ast: Tree.Node): Tree.Literal | undefined =>
  ast._tag === "Literal" ? ast : ast._tag === "Transformation" ? literalOf(ast.to) : undefined

const guardOf = (ast: Tree.Node): Guard => quickGuardOf(ast) ?? Schemas.guardOf(ast)

/**
 * The guard of plain members, and of structs, arrays and unions of them. It accepts the same values as the parser, which
 * would copy the whole value of each `optional` and `NullOr`.
 */
export const quickGuardOf = (ast: Tree.Node): Guard | undefined => {
  switch (ast._tag) {
    case "Union": {
      const members = quickGuardsOf(ast.types)
      return members && ((value) => members.some((is) => is(value)))
    }
    case "TupleType": {
      const is = ast.elements.length === 0 && ast.rest.length === 1 ? quickGuardOf(ast.rest[0]!.type) : undefined
      return is && ((value) => Array.isArray(value) && value.findIndex((item) => !is(item)) < 0) // `every` skips holes
    }
    case "TypeLiteral": {
      const { indexSignatures, propertySignatures: fields } = ast
      if (indexSignatures.length > 0 || fields.length === 0) return undefined
      const guards = quickGuardsOf(fields.map(({ type }) => type))
      return guards && ((value) => {
        if (!Predicate.isObject(value)) return false
        for (let i = 0; i < fields.length; i++) {
          const { isOptional, name } = fields[i]!
          if (!(Object.hasOwn(value, name) ? guards[i]!(value[name]) : isOptional)) return false
        }
        return true
      })
    }
    case "Declaration":
      return isBytes(ast) ? Predicate.isUint8Array : undefined
    default:
      return plainGuardOf(ast)
  }
}

const quickGuardsOf = (all: ReadonlyArray<Tree.Node>): ReadonlyArray<Guard> | undefined => {
  const guards = all.flatMap((ast) => quickGuardOf(ast) ?? [])
  return guards.length === all.length ? guards : undefined
}

type Guard = (value: unknown) => boolean

/** The guard of a member that is not an object. */
const plainGuardOf = (ast: Tree.Node): Guard | undefined => {
  switch (ast._tag) {
    case "UndefinedKeyword":
      return (value) => value === undefined
    case "Literal":
      return (value) => value === ast.literal
    case "StringKeyword":
      return (value) => typeof value === "string"
    case "NumberKeyword":
      return (value) => typeof value === "number"
    case "BooleanKeyword":
      return (value) => typeof value === "boolean"
    case "BigIntKeyword":
      return (value) => typeof value === "bigint"
    default:
      return undefined
  }
}
