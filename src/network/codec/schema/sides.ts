/**
 * The two sides of a Schema with transformations. `typeAST` derives new nodes without end if a Schema contains itself, and
 * drops the transformations on the Type side. Here a part always returns the same side, and the Type side of a struct
 * or container keeps the Schemas of its parts.
 */
import * as Option from "effect/Option"
import { EncodingId, nameOf } from "../description/shape.js"
import * as Tree from "../tree/SchemaTree.js"
import { isEffectType } from "./effectTypes.js"

const bareParts = new WeakMap<Tree.Annotations, Tree.Suspend>()

/**
 * The content of a suspended part. The Type side of a recursive Schema has no cycle: each level is
 * a new part with the same annotations. The first of them stands for the others.
 */
export const unfolded = (ast: Tree.Suspend): Tree.Node => {
  const first = bareParts.get(ast.annotations)
  if (first === ast || !isBare(ast, new Set())) return ast.f()
  if (first === undefined) bareParts.set(ast.annotations, ast)
  return (first !== undefined && isLike(first, ast, 2) ? first : ast).f()
}

/** Whether a Schema has no transformation. */
const isBare = (ast: Tree.Node, seen: Set<object>): boolean => {
  const key = ast._tag === "Suspend" ? ast.annotations : ast
  if (seen.has(key)) return true
  seen.add(key)
  const parts = ast._tag === "Suspend"
    ? [ast.f()]
    : ast._tag === "Refinement"
    ? [ast.from]
    : ast._tag === "Declaration"
    ? ast.typeParameters
    : ast._tag === "Union"
    ? ast.types
    : ast._tag === "TypeLiteral"
    ? [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    : partsOf(ast, 1).slice(1)
  return ast._tag !== "Transformation" && parts.every((part) => isBare(part, seen))
}

const encodedSides = new WeakMap<Tree.Node, Tree.Node>()

/** The result of the Schema's own encoding. */
export const encodedSide = (ast: Tree.Node): Tree.Node => {
  const known = encodedSides.get(ast)
  if (known !== undefined) return known
  const side = deriveEncodedSide(ast)
  encodedSides.set(ast, side)
  return side
}

const deriveEncodedSide = (ast: Tree.Node): Tree.Node => {
  switch (ast._tag) {
    case "Declaration": {
      if (Option.isSome(Tree.getSurrogateAnnotation(ast))) return ast
      const parameters = ast.typeParameters.map(encodedSide)
      return parameters.every((parameter, i) => parameter === ast.typeParameters[i])
        ? ast
        : new Tree.Declaration(parameters, ast.decodeUnknown, ast.encodeUnknown, ast.annotations)
    }
    case "TupleType":
      return new Tree.TupleType(
        ast.elements.map(({ isOptional, type }) => new Tree.OptionalType(encodedSide(type), isOptional)),
        ast.rest.map(({ type }) => new Tree.Type(encodedSide(type)))
      )
    case "TypeLiteral":
      return new Tree.TypeLiteral(
        ast.propertySignatures.map((p) =>
          new Tree.PropertySignature(p.name, encodedSide(p.type), p.isOptional, p.isReadonly)
        ),
        ast.indexSignatures.map((i) => new Tree.IndexSignature(i.parameter, encodedSide(i.type)))
      )
    case "Union":
      return Tree.Union.make(ast.types.map(encodedSide))
    case "Suspend":
      return new Tree.Suspend(() => encodedSide(unfolded(ast)))
    case "Refinement":
      return encodedSide(ast.from)
    case "Transformation": {
      const from = encodedSide(ast.from)
      return isStruct(ast.to) ? from : Tree.annotations(from, { [EncodingId]: encodingOf(ast) })
    }
    default:
      return ast
  }
}

/** Fields are identified by their names, even if the whole struct is transformed. */
export const isStruct = (ast: Tree.Node): boolean =>
  ast._tag === "TypeLiteral" || (ast._tag === "Declaration" && Option.isSome(Tree.getSurrogateAnnotation(ast)))

export const encodingOf = (ast: Tree.Transformation): string => {
  const identifier = Option.getOrUndefined(Tree.getIdentifierAnnotation(ast))
  return identifier === undefined ? nameOf(ast.to) : `${identifier} of ${nameOf(ast.to)}`
}

const properties = new WeakMap<object, ReadonlyArray<Tree.PropertySignature>>()

/**
 * The fields of a struct with defaults or renamed keys. Each has its original Schema if its bare type is not
 * sufficient.
 */
export const propertiesOf = (
  { from, to, transformation }: Tree.Transformation
): ReadonlyArray<Tree.PropertySignature> => {
  if (to._tag !== "TypeLiteral") return []
  const known = properties.get(to.propertySignatures)
  if (known !== undefined) return known
  const moved = transformation._tag === "TypeLiteralTransformation"
    ? transformation.propertySignatureTransformations
    : []
  const written = from._tag === "TypeLiteral" ? from.propertySignatures : []
  const found = to.propertySignatures.map((property) => {
    const name = moved.find((one) => one.to === property.name)?.from ?? property.name
    const source = written.find((one) => one.name === name)
    const type = source === undefined ? property.type : restored(property.type, source.type)
    return type === property.type
      ? property
      : new Tree.PropertySignature(property.name, type, property.isOptional, property.isReadonly)
  })
  const all = found.every((property, i) => property === to.propertySignatures[i]) ? to.propertySignatures : found
  properties.set(to.propertySignatures, all)
  return all
}

/** The same for `Option`, `Result`, `ReadonlyMap` and `ReadonlySet`, whose parts are in the encoding. */
export const containerOf = ({ from, to }: Tree.Transformation): Tree.Node =>
  to._tag === "Declaration" ? withParameters(to, partsOf(from, 3)) : to

/** The Schema in `from` that produces these values, or the bare type if it is sufficient. */
const restored = (type: Tree.Node, from: Tree.Node): Tree.Node => {
  if (!isLacking(type)) return type
  const parts = partsOf(from, 1)
  const whole = parts.find((part) => isTypeOf(type, part))
  return whole ?? (type._tag === "Declaration" ? withParameters(type, parts) : type)
}

const withParameters = (type: Tree.Declaration, parts: ReadonlyArray<Tree.Node>): Tree.Declaration => {
  const parameters = type.typeParameters.map((parameter) =>
    isLacking(parameter) ? parts.find((part) => isTypeOf(parameter, part)) ?? parameter : parameter
  )
  return parameters.every((parameter, i) => parameter === type.typeParameters[i])
    ? type
    : new Tree.Declaration(parameters, type.decodeUnknown, type.encodeUnknown, type.annotations)
}

export const isTypeOf = (type: Tree.Node, part: Tree.Node): boolean => isLike(type, Tree.typeAST(part), 3)

type Typed = Pick<Tree.Type, "type">

/**
 * Whether two bare types have the same values. `unfoldings` limits how often a part that contains itself is followed.
 */
const isLike = (a: Tree.Node, b: Tree.Node, unfoldings: number): boolean => {
  if (a === b) return true
  const areLike = (as: ReadonlyArray<Typed>, bs: ReadonlyArray<Typed>): boolean =>
    as.length === bs.length && as.every(({ type }, i) => isLike(type, bs[i]!.type, unfoldings))
  switch (a._tag) {
    case "Suspend":
      return b._tag === "Suspend" && (unfoldings === 0 || isLike(a.f(), b.f(), unfoldings - 1))
    case "Declaration":
      return b._tag === "Declaration" && a.decodeUnknown === b.decodeUnknown &&
        a.typeParameters.every((parameter, i) => isLike(parameter, b.typeParameters[i]!, unfoldings))
    case "Refinement":
      return b._tag === "Refinement" && a.filter === b.filter && isLike(a.from, b.from, unfoldings)
    case "Union":
      return b._tag === "Union" && a.types.length === b.types.length &&
        a.types.every((type, i) => isLike(type, b.types[i]!, unfoldings))
    case "TupleType":
      return b._tag === "TupleType" && areLike(a.elements, b.elements) && areLike(a.rest, b.rest)
    case "TypeLiteral":
      return b._tag === "TypeLiteral" && areLike(a.propertySignatures, b.propertySignatures) &&
        a.propertySignatures.every(({ name }, i) => name === b.propertySignatures[i]!.name) &&
        areLike(a.indexSignatures, b.indexSignatures)
    case "Literal":
      return b._tag === "Literal" && a.literal === b.literal
    default:
      return a._tag === b._tag
  }
}

/** A Schema and its parts, the outermost first. */
export const partsOf = (ast: Tree.Node, depth: number): ReadonlyArray<Tree.Node> => {
  if (depth === 0) return [ast]
  const inner = ast._tag === "Union"
    ? [
      Tree.Union.make(ast.types.filter((type) => type._tag !== "UndefinedKeyword")),
      Tree.Union.make(ast.types.filter((type) => type._tag !== "UndefinedKeyword" && !isNull(type))),
      ...ast.types
    ]
    : ast._tag === "TypeLiteral"
    ? ast.propertySignatures.map(({ type }) => type)
    : ast._tag === "TupleType"
    ? [...ast.elements, ...ast.rest].map(({ type }) => type)
    : []
  return [ast, ...inner.flatMap((part) => partsOf(part, depth - 1))]
}

const isNull = (ast: Tree.Node): boolean => ast._tag === "Literal" && ast.literal === null

/**
 * Whether a bare type contains something that only its original Schema can write: a part that contains itself, or a
 * data type of Effect.
 */
export const isLacking = (ast: Tree.Node): boolean => {
  switch (ast._tag) {
    case "Suspend":
      return true
    case "Declaration":
      return isEffectType(ast) || Option.match(Tree.getSurrogateAnnotation(ast), {
        onNone: () => ast.typeParameters.some(isLacking),
        onSome: isLacking
      })
    case "Refinement":
      return isLacking(ast.from)
    case "Union":
      return ast.types.some(isLacking)
    case "TupleType":
      return [...ast.elements, ...ast.rest].some(({ type }) => isLacking(type))
    case "TypeLiteral":
      return [...ast.propertySignatures, ...ast.indexSignatures].some(({ type }) => isLacking(type))
    default:
      return false
  }
}
