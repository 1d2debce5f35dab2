import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as ParseResult from "effect/ParseResult"
import * as AST from "effect/SchemaAST"
import * as SortedSet from "effect/SortedSet"
import { constructorOf } from "./effectTypes.js"
import { rewriting } from "./variants.js"

/**
 * The Schema that decodes a `HashMap`, a `HashSet` and a `SortedSet` in the order in which they were encoded.
 *
 * Each copy of such a collection swaps the first two keys that have the same hash, or reverses the elements of the same
 * rank. Encoding and decoding make three copies together, so this Schema makes a fourth one.
 */
export const ordered = rewriting((ast) => {
  if (ast._tag !== "Transformation" || ast.to._tag !== "Declaration") return ast
  const { annotations, from, to, transformation } = ast
  if (!AST.isFinalTransformation(transformation) || !reordering.includes(constructorOf(to))) return ast
  const decode: typeof transformation.decode = (...given) => ParseResult.map(transformation.decode(...given), copyOf)
  return new AST.Transformation(from, to, new AST.FinalTransformation(decode, transformation.encode), annotations)
})

const reordering: ReadonlyArray<string | undefined> = ["effect/HashMap", "effect/HashSet", "effect/SortedSet"]

const copyOf = (all: unknown): unknown => {
  if (SortedSet.isSortedSet(all)) return SortedSet.union(SortedSet.filter(all, () => false), all)
  return HashMap.isHashMap(all) ? HashMap.fromIterable(all) : HashSet.isHashSet(all) ? HashSet.fromIterable(all) : all
}
