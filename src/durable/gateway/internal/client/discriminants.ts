/** Tells the members of a union apart, in their encoded or their decoded form. */
import * as AST from "effect/SchemaAST"

/** Returns for each member its literal, or a Map of its required fields that take only literals, with their lists. */
export const literalsOf = (whole: AST.AST, isDecoded: boolean): ReadonlyArray<unknown> => {
  const membersOf = (given: AST.AST): ReadonlyArray<AST.AST> => {
    const ast = isDecoded ? given : AST.toEncoded(given)
    if (ast._tag === "Declaration" && ast.encoding) return membersOf(ast.encoding[0].to)
    if (ast._tag === "Union") return ast.types.flatMap(membersOf)
    return ast._tag === "Suspend" ? membersOf(ast.thunk()) : [ast]
  }
  return membersOf(whole).map((ast) => {
    if (ast._tag === "Literal") return ast.literal
    const fields = ast._tag === "Objects" ? ast.propertySignatures.filter(({ type }) => !AST.isOptional(type)) : []
    return new Map(fields.flatMap(({ name, type }) => {
      const all = membersOf(type)
      return all.every((one) => one._tag === "Literal") ? [[name, all.map((one) => one.literal)] as const] : []
    }))
  })
}
