/** The JSON form of a Schema. */
import * as Schema from "effect/Schema"
import type * as AST from "effect/SchemaAST"

type Any = Schema.Codec<unknown, unknown>
type Path = ReadonlyArray<string>

/** Returns the Schema whose encoded side is JSON, with `null` for `undefined`. Calls `refuse` for a part that has none. */
export const jsonFormOf = (schema: Any, refuse: (path: Path, advice: string) => never): Any => {
  const seen = new Set<AST.AST>()
  const visit = (ast: AST.AST, path: Path): void => {
    // a function can create a recursive Schema anew at each level
    if (seen.has(ast) || seen.size > 10_000 || path.length > 32) return
    seen.add(ast)
    if (ast.encoding !== undefined) visit(ast.encoding.at(-1)!.to, path)
    else if (ast._tag === "Suspend") visit(ast.thunk(), path)
    else if (ast._tag === "Union") ast.types.forEach((member) => visit(member, path))
    else if (ast._tag === "Arrays") [...ast.elements, ...ast.rest].forEach((part) => visit(part, [...path, "*"]))
    else if (ast._tag === "Objects") {
      for (const { name, type } of ast.propertySignatures) {
        if (typeof name !== "string") refuse(path, "the name of a field must be a string")
        visit(type, [...path, String(name)])
      }
      for (const { type } of ast.indexSignatures) visit(type, [...path, "*"])
    } else if (ast._tag === "Declaration") {
      const link = ast.annotations?.["toCodecJson"] ?? ast.annotations?.["toCodec"]
      if (link === undefined) refuse(path, "give its declaration the annotation toCodecJson")
      for (const part of ast.typeParameters) visit(part, [...path, "*"])
    }
  }
  visit(schema.ast, [])
  return Schema.toCodecJson(schema)
}
