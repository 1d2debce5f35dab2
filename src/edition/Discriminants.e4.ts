import * as AST from "effect/SchemaAST"

export const literalsOf = (whole: AST.AST): ReadonlyArray<unknown> => {
  const ast = AST.toEncoded(whole)
  if (ast._tag === "Union") return ast.types.flatMap(literalsOf)
  if (ast._tag === "Suspend") return literalsOf(ast.thunk())
  if (ast._tag === "Literal") return [ast.literal]
  const fields = ast._tag === "Objects" ? ast.propertySignatures.filter(({ type }) => !AST.isOptional(type)) : []
  return [new Map(fields.flatMap(({ name, type }) => type._tag === "Literal" ? [[name, type.literal] as const] : []))]
}
