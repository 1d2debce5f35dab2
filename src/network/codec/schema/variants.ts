/**
 * Variants of a Schema, for the values that `../tree/parser.ts` encodes and decodes.
 *
 * @internal
 */
import * as Result from "effect/Result"
import * as Schemas from "../tree/Schemas.js"
import * as Tree from "../tree/SchemaTree.js"
import { isOverlapping, lossesOf } from "./overlaps.js"

type Rewrite = (ast: Tree.Node) => Tree.Node

/**
 * Applies `change` to each part of a Schema, the innermost first. `original` is the part before any change. `annotationsOf` gives
 * the annotations of the new parts.
 */
export const rewriting = (
  change: (ast: Tree.Node, original: Tree.Node) => Tree.Node,
  annotationsOf = (ast: Tree.Node): Tree.Annotations => ast.annotations
): Rewrite => {
  const known = new WeakMap<Tree.Node, Tree.Node>()
  const go: Rewrite = (ast) => {
    const variant = known.get(ast) ?? change(withParts(ast, annotationsOf(ast), go), ast)
    known.set(ast, variant)
    return variant
  }
  return go
}

const withParts = (ast: Tree.Node, annotations: Tree.Annotations, go: Rewrite): Tree.Node => {
  switch (ast._tag) {
    case "Declaration":
      return new Tree.Declaration(ast.typeParameters.map(go), ast.decodeUnknown, ast.encodeUnknown, annotations)
    case "TupleType":
      return new Tree.TupleType(
        ast.elements.map((one) => new Tree.OptionalType(go(one.type), one.isOptional)),
        ast.rest.map((one) => new Tree.Type(go(one.type))),
        annotations
      )
    case "TypeLiteral":
      return new Tree.TypeLiteral(
        ast.propertySignatures.map((one) =>
          new Tree.PropertySignature(one.name, go(one.type), one.isOptional, one.isReadonly)
        ),
        ast.indexSignatures.map((one) => new Tree.IndexSignature(one.parameter, go(one.type))),
        annotations
      )
    case "Union":
      return Tree.Union.make(ast.types.map(go), annotations)
    case "Suspend":
      return new Tree.Suspend(() => go(ast.f()), annotations)
    case "Refinement":
      return new Tree.Refinement(go(ast.from), ast.filter, annotations)
    case "Transformation":
      return new Tree.Transformation(go(ast.from), go(ast.to), ast.transformation, annotations)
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
    const parser =
      (parserOf: (ast: Tree.Node) => Schemas.Parse, isEncoded: boolean) => (...members: Array<Tree.Node>) => {
        const parsers = new Map<string, Schemas.Parse>()
        const among = (positions: ReadonlyArray<number>) => {
          const parse = parsers.get(positions.join()) ??
            parserOf(Tree.Union.make(positions.map((i) => members[i]!), ast.annotations))
          parsers.set(positions.join(), parse)
          return parse
        }
        return (value: unknown) => {
          const exact = lossesOf(original.types, value, isEncoded)
          const isExact = relaxed === undefined || Math.min(...exact) < 1
          const losses = isExact ? exact : lossesOf(original.types.map(relaxed), value, isEncoded)
          const from = (least: number): ReturnType<Schemas.Parse> => {
            const parsed = among(losses.flatMap((loss, i) => loss === least ? [i] : []))(value)
            const rest = losses.filter((loss) => loss > least)
            return rest.length === 0 || !mayLose ? parsed : Result.orElse(parsed, () => from(Math.min(...rest)))
          }
          return from(Math.min(...losses))
        }
      }
    return new Tree.Declaration(
      ast.types,
      parser(Schemas.decoderOf, true),
      parser(Schemas.encoderOf, false)
    )
  })
