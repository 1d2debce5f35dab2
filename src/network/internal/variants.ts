/**
 * Variants of a Schema, for the values that the parser of Effect encodes and decodes.
 *
 * @internal
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as ParseResult from "effect/ParseResult"
import * as AST from "effect/SchemaAST"
import { constructorOf } from "./effectTypes.js"

type Rewrite = (ast: AST.AST) => AST.AST

/** Applies `change` to each part of a Schema, the innermost first. */
const rewriting = (change: Rewrite): Rewrite => {
  const known = new WeakMap<AST.AST, AST.AST>()
  const go: Rewrite = (ast) => {
    const variant = known.get(ast) ?? change(withParts(ast, go))
    known.set(ast, variant)
    return variant
  }
  return go
}

const withParts = (ast: AST.AST, go: Rewrite): AST.AST => {
  const { annotations } = ast
  switch (ast._tag) {
    case "Declaration":
      return new AST.Declaration(ast.typeParameters.map(go), ast.decodeUnknown, ast.encodeUnknown, annotations)
    case "TupleType":
      return new AST.TupleType(
        ast.elements.map((one) => new AST.OptionalType(go(one.type), one.isOptional, one.annotations)),
        ast.rest.map((one) => new AST.Type(go(one.type), one.annotations)),
        ast.isReadonly,
        annotations
      )
    case "TypeLiteral":
      return new AST.TypeLiteral(
        ast.propertySignatures.map((one) =>
          new AST.PropertySignature(one.name, go(one.type), one.isOptional, one.isReadonly, one.annotations)
        ),
        ast.indexSignatures.map((one) => new AST.IndexSignature(one.parameter, go(one.type), one.isReadonly)),
        annotations
      )
    case "Union":
      return AST.Union.make(ast.types.map(go), annotations)
    case "Suspend":
      return new AST.Suspend(() => go(ast.f()), annotations)
    case "Refinement":
      return new AST.Refinement(go(ast.from), ast.filter, annotations)
    case "Transformation":
      return new AST.Transformation(go(ast.from), go(ast.to), ast.transformation, annotations)
    default:
      return ast
  }
}

/** The Schema without its filters. */
export const unfiltered: Rewrite = rewriting((ast) => ast._tag === "Refinement" ? ast.from : ast)

/**
 * The Schema that decodes a `HashMap` and a `HashSet` in the order in which they were encoded.
 *
 * Each copy of such a collection swaps the first two keys that have the same hash. Encoding and decoding make three
 * copies together, so this Schema makes a fourth one.
 */
export const ordered: Rewrite = rewriting((ast) => {
  if (ast._tag !== "Transformation" || ast.to._tag !== "Declaration") return ast
  const { annotations, from, to, transformation } = ast
  const name = constructorOf(to)
  if (!AST.isFinalTransformation(transformation) || (name !== "effect/HashMap" && name !== "effect/HashSet")) return ast
  const decode: typeof transformation.decode = (...given) => ParseResult.map(transformation.decode(...given), copyOf)
  return new AST.Transformation(from, to, new AST.FinalTransformation(decode, transformation.encode), annotations)
})

const copyOf = (all: unknown): unknown =>
  HashMap.isHashMap(all) ? HashMap.fromIterable(all) : HashSet.isHashSet(all) ? HashSet.fromIterable(all) : all
