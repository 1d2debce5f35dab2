/** Tells the members of a union apart in their encoded form. */
import type * as AST from "effect/SchemaAST"

/** Returns for each member its literal, or a Map of its required fields that have one literal. */
export const literalsOf = (ast: AST.AST): ReadonlyArray<unknown> => {
  if ("from" in ast) return literalsOf(ast.from)
  if (ast._tag === "Union") return ast.types.flatMap(literalsOf)
  if (ast._tag === "Suspend") return literalsOf(ast.f())
  if (ast._tag === "Literal") return [ast.literal]
  const fields = ast._tag === "TypeLiteral" ? ast.propertySignatures.filter(({ isOptional }) => !isOptional) : []
  return [new Map(fields.flatMap(({ name, type }) => type._tag === "Literal" ? [[name, type.literal] as const] : []))]
}
