/** Tells the members of a union apart in their encoded form. */
import type * as AST from "effect/SchemaAST"

/** Returns whether a value has the fixed literals of some member, such as its `_tag`. The rest of it may be invalid. */
export const hasKnownKind = (ast: AST.AST, json: unknown): boolean => {
  if ("from" in ast) return hasKnownKind(ast.from, json)
  if (ast._tag === "Union") return ast.types.some((member) => hasKnownKind(member, json))
  if (ast._tag === "Suspend") return hasKnownKind(ast.f(), json)
  if (ast._tag === "Literal") return ast.literal === json
  return ast._tag !== "TypeLiteral" ||
    ast.propertySignatures.every(({ isOptional, name, type }) =>
      isOptional || type._tag !== "Literal" || type.literal === Object(json)[name]
    )
}
