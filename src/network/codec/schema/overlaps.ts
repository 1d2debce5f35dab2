/**
 * Members of a union that accept the same value. A struct accepts fields that it does not have, and drops them. So the
 * first member that accepts a value may lose a part that a later member keeps.
 *
 * @internal
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { maxDepth, Writer } from "../bytes.js"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import * as dynamic from "./dynamicCodec.js"
import { constructorOf } from "./effectTypes.js"
import { fieldIn, hasField } from "./fields.js"
import { encodedSide } from "./sides.js"

/** The Type side of a Schema, without its filters. */
const typeOf = (ast: Tree.Node): Tree.Node =>
  ast._tag === "Refinement" ? typeOf(ast.from) : ast._tag === "Transformation" ? typeOf(ast.to) : ast

const encodingOf = (ast: Tree.Node): Tree.Node =>
  ast._tag === "Refinement" || ast._tag === "Transformation" ? encodingOf(ast.from) : ast

/** The fields of a struct or a class. */
const structOf = (ast: Tree.Node): Tree.TypeLiteral | undefined => {
  const surrogate = ast._tag === "Declaration" ? Option.getOrUndefined(Tree.getSurrogateAnnotation(ast)) : undefined
  const type = surrogate === undefined ? ast : typeOf(surrogate)
  return type._tag === "TypeLiteral" ? type : undefined
}

const isOpen = ({ _tag }: Tree.Node): boolean =>
  _tag === "UnknownKeyword" || _tag === "AnyKeyword" || _tag === "ObjectKeyword"

const isEmpty = (struct: Tree.TypeLiteral): boolean =>
  struct.propertySignatures.length + struct.indexSignatures.length === 0

const itemsOf = ({ elements, rest }: Tree.TupleType): ReadonlyArray<Tree.Node> =>
  [...elements, ...rest].map(({ type }) => type)

/**
 * Whether `first` may accept a value of `other` and drop a part of it. `unfoldings` limits how often a part that
 * contains itself is followed.
 */
export const mayDrop = (first: Tree.Node, other: Tree.Node, unfoldings = 3): boolean => {
  const [a, b] = [typeOf(first), typeOf(other)]
  if (a._tag === "Suspend") return unfoldings === 0 || mayDrop(a.f(), b, unfoldings - 1)
  if (a._tag === "Union") return a.types.some((one) => mayDrop(one, b, unfoldings))
  if (a._tag !== "TypeLiteral" && a._tag !== "TupleType" && a._tag !== "Declaration") return false
  if (b._tag === "Suspend") return unfoldings === 0 || mayDrop(a, b.f(), unfoldings - 1)
  if (b._tag === "Union") return b.types.some((one) => mayDrop(a, one, unfoldings))
  if (isOpen(b)) return true
  const [own, theirs] = [structOf(a), structOf(b)]
  if (own !== undefined && theirs !== undefined) return own.propertySignatures.every((field) => mayHave(theirs, field))
  if (a._tag === "TypeLiteral") {
    return isEmpty(a) || (b._tag === "Declaration" && a.propertySignatures.every(({ isOptional }) => isOptional))
  }
  if (a._tag === "TupleType") {
    return b._tag === "TupleType" && itemsOf(a).some((x) => itemsOf(b).some((y) => mayDrop(x, y, unfoldings)))
  }
  return b._tag === "Declaration" && constructorOf(a) === constructorOf(b) &&
    a.typeParameters.some((x) => b.typeParameters.some((y) => mayDrop(x, y, unfoldings)))
}

/** Whether the values of a struct may satisfy a field of another one. */
const mayHave = (struct: Tree.TypeLiteral, { isOptional, name, type }: Tree.PropertySignature): boolean => {
  if (isOptional) return true
  const field = struct.propertySignatures.find((one) => one.name === name)
  if (field === undefined) return struct.indexSignatures.length > 0
  const [a, b] = [typeOf(type), typeOf(field.type)]
  return a._tag !== "Literal" || b._tag !== "Literal" || a.literal === b.literal
}

/** Whether a member may drop a part of a value of another one, on either side of the Schema. */
export const isOverlapping = ({ types }: Tree.Union): boolean =>
  [types, types.map(encodedSide)].some((all) => all.some((a, i) => all.some((b, j) => i !== j && mayDrop(a, b))))

/**
 * Returns how many parts of a value each of the Schemas drops, or `Infinity` if the value has another type. Filters do
 * not count. `isEncoded` says that the value belongs to the encoded side.
 */
export const lossesOf = (
  members: ReadonlyArray<Tree.Node>,
  value: unknown,
  isEncoded = false
): ReadonlyArray<number> => {
  const count = new LossCount(isEncoded ? encodingOf : typeOf)
  return members.map((member) => count.of(member, value))
}

/** The loss of a prototype. It is less than that of a field. */
const classLoss = 1 / 1_024

class LossCount {
  private depth = 0
  /**
   * Each member of a recursive union visits the same parts. `typeAST` derives the Type side of a suspended part anew at
   * each place, so its annotations identify it.
   */
  private readonly known = new Map<Tree.Annotations, Map<unknown, number>>()

  constructor(private readonly sideOf: (ast: Tree.Node) => Tree.Node) {}

  of(schema: Tree.Node, value: unknown): number {
    const ast = this.sideOf(schema)
    switch (ast._tag) {
      case "Suspend":
        return this.nested(ast, value)
      case "Union":
        return Math.min(...ast.types.map((member) => this.of(member, value)))
      case "TypeLiteral":
        if (!Predicate.isObject(value)) return isEmpty(ast) && Predicate.isNotNullish(value) ? 1 : Infinity
        return this.fields(ast, value) + (isPlain(value) ? 0 : classLoss)
      case "TupleType":
        return Array.isArray(value) ? this.items(ast, value) : Infinity
      case "Declaration":
        return is(ast, value) ? this.declared(ast, value) : Infinity
      default:
        return is(ast, value) && (!isOpen(ast) || isData(value)) ? 0 : Infinity
    }
  }

  private nested(ast: Tree.Suspend, value: unknown): number {
    const losses = this.known.get(ast.annotations) ?? new Map<unknown, number>()
    this.known.set(ast.annotations, losses)
    const loss = losses.get(value) ?? this.deeper(ast.f(), value)
    losses.set(value, loss)
    return loss
  }

  private deeper(ast: Tree.Node, value: unknown): number {
    const loss = ++this.depth > maxDepth ? Infinity : this.of(ast, value)
    this.depth--
    return loss
  }

  private fields(
    { indexSignatures, propertySignatures }: Tree.TypeLiteral,
    value: Record<PropertyKey, unknown>
  ): number {
    let loss = 0
    for (const { isOptional, name, type } of propertySignatures) {
      if (!isOptional || hasField(value, name)) loss += this.of(type, fieldIn(value, name))
      if (loss === Infinity) return loss
    }
    for (const key of Object.keys(value)) {
      if (propertySignatures.some(({ name }) => name === key)) continue
      const entries = indexSignatures.find(({ parameter }) => is(parameter, key))
      loss += entries === undefined ? 1 : this.of(entries.type, value[key])
    }
    return loss
  }

  private items({ elements, rest }: Tree.TupleType, all: ReadonlyArray<unknown>): number {
    if (all.length < elements.filter(({ isOptional }) => !isOptional).length) return Infinity
    return sum(all, (one, i) => {
      const item = elements[i] ?? rest[Math.max(0, i - all.length + rest.length)]
      return item === undefined ? Infinity : this.of(item.type, one)
    })
  }

  private declared(ast: Tree.Declaration, value: unknown): number {
    const struct = structOf(ast)
    if (struct !== undefined && Predicate.isObject(value)) {
      const name = Option.getOrUndefined(Tree.getIdentifierAnnotation(ast))
      const isOwn = Predicate.hasProperty(value.constructor, "identifier") && value.constructor.identifier === name
      return this.fields(struct, value) + (isOwn ? 0 : classLoss)
    }
    const [first, second] = ast.typeParameters
    if (first === undefined) return 0
    if (constructorOf(ast) === "Data") return Math.floor(this.of(first, value))
    if (Option.isOption(value)) return Option.isSome(value) ? this.of(first, value.value) : 0
    if (Result.isResult(value)) return this.of(Result.isSuccess(value) ? first : second ?? first, Result.merge(value))
    if (!Predicate.isIterable(value)) return 0
    return sum(
      value,
      (one) => second && Array.isArray(one) ? this.of(first, one[0]) + this.of(second, one[1]) : this.of(first, one)
    )
  }
}

const sum = (all: Iterable<unknown>, f: (one: unknown, i: number) => number): number =>
  Array.from(all, f).reduce((a, b) => a + b, 0)

const isPlain = (value: object): boolean => [Object.prototype, null].includes(Object.getPrototypeOf(value))

const isData = (value: unknown): boolean => Result.isSuccess(Result.try(() => dynamic.encode(value, new Writer())))

const guards = new WeakMap<Tree.Node, (value: unknown) => boolean>()

/** Does not visit the elements of a collection. */
const is = (ast: Tree.Node, value: unknown): boolean => {
  const guard = guards.get(ast) ?? Schemas.guardOf(ast._tag === "Declaration" ? ofAnything(ast) : ast)
  guards.set(ast, guard)
  return guard(value)
}

const ofAnything = ({ annotations, decodeUnknown, encodeUnknown, typeParameters }: Tree.Declaration): Tree.Node =>
  new Tree.Declaration(typeParameters.map(() => Tree.unknownKeyword), decodeUnknown, encodeUnknown, annotations)
