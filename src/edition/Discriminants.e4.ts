import * as AST from "effect/SchemaAST"

export const hasKnownKind = (whole: AST.AST, json: unknown): boolean => {
  const ast = AST.toEncoded(whole)
  if (ast._tag === "Union") return ast.types.some((member) => hasKnownKind(member, json))
  if (ast._tag === "Suspend") return hasKnownKind(ast.thunk(), json)
  if (ast._tag === "Literal") return ast.literal === json
  return ast._tag !== "Objects" ||
    ast.propertySignatures.every(({ name, type }) =>
      AST.isOptional(type) || type._tag !== "Literal" || type.literal === Object(json)[name]
    )
}
