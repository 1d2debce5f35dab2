/**
 * Variants of a Schema, for the values that the parser of Effect encodes and decodes.
 *
 * @internal
 */
import * as Result from "effect/Result"
import * as AST from "../tree/SchemaAST.js"
import * as Schemas from "../tree/Schemas.js"
import { isOverlapping, lossesOf } from "./overlaps.js"

type Rewrite = (ast: AST.AST) => AST.AST

/**
 * Applies `change` to each part of a Schema, the innermost first. `original` is the part before any change. `annotationsOf` gives
 * the annotations of the new parts.
 */
export const rewriting = (
  change: (ast: AST.AST, original: AST.AST) => AST.AST,
  annotationsOf = (ast: AST.AST): AST.Annotations => ast.annotations
): Rewrite => {
  const known = new WeakMap<AST.AST, AST.AST>()
  const go: Rewrite = (ast) => {
    const variant = known.get(ast) ?? change(withParts(ast, annotationsOf(ast), go), ast)
    known.set(ast, variant)
    return variant
  }
  return go
}

const withParts = (ast: AST.AST, annotations: AST.Annotations, go: Rewrite): AST.AST => {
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
 * The Schema whose unions first try the members that keep the most of a value. Without `mayLose` they try only those. If each
 * member loses something, the members are compared as `relaxed` makes them.
 */
export const byLoss = (mayLose: boolean, relaxed?: Rewrite): Rewrite =>
  rewriting((ast, original) => {
    if (ast._tag !== "Union" || original._tag !== "Union" || !isOverlapping(original)) return ast
    const parser = (parserOf: (ast: AST.AST) => Schemas.Parse, isEncoded: boolean) => (...members: Array<AST.AST>) => {
      const parsers = new Map<string, Schemas.Parse>()
      const among = (positions: ReadonlyArray<number>) => {
        const parse = parsers.get(positions.join()) ??
          parserOf(AST.Union.make(positions.map((i) => members[i]!), ast.annotations))
        parsers.set(positions.join(), parse)
        return parse
      }
      return (value: unknown, options?: AST.ParseOptions) => {
        const exact = lossesOf(original.types, value, isEncoded)
        const isExact = relaxed === undefined || Math.min(...exact) < 1
        const losses = isExact ? exact : lossesOf(original.types.map(relaxed), value, isEncoded)
        const from = (least: number): ReturnType<Schemas.Parse> => {
          const parsed = among(losses.flatMap((loss, i) => loss === least ? [i] : []))(value, options)
          const rest = losses.filter((loss) => loss > least)
          return rest.length === 0 || !mayLose ? parsed : Result.orElse(parsed, () => from(Math.min(...rest)))
        }
        return from(Math.min(...losses))
      }
    }
    return new AST.Declaration(
      ast.types,
      parser(Schemas.decoderOf, true),
      parser(Schemas.encoderOf, false)
    )
  })
