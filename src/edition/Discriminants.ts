/** Tells the members of a union apart, in their encoded or their decoded form. */
import type * as AST from "effect/SchemaAST"

/** Returns for each member its literal, or a Map of its required fields that take only literals, with their lists. */
export const literalsOf = (whole: AST.AST, isDecoded: boolean): ReadonlyArray<unknown> => {
  const membersOf = (ast: AST.AST): ReadonlyArray<AST.AST> => {
    // a class has its fields on the other side
    if (isDecoded && "to" in ast && ast.to._tag !== "Declaration") return membersOf(ast.to)
    if ("from" in ast) return membersOf(ast.from)
    if (ast._tag === "Union") return ast.types.flatMap(membersOf)
    return ast._tag === "Suspend" ? membersOf(ast.f()) : [ast]
  }
  return membersOf(whole).map((ast) => {
    if (ast._tag === "Literal") return ast.literal
    const fields = ast._tag === "TypeLiteral" ? ast.propertySignatures.filter(({ isOptional }) => !isOptional) : []
    return new Map(fields.flatMap(({ name, type }) => {
      const all = membersOf(type)
      return all.every((one) => one._tag === "Literal") ? [[name, all.map((one) => one.literal)] as const] : []
    }))
  })
}
