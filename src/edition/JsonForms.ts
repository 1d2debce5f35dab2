/** The JSON form of a Schema. In Effect 3 it is the encoded side, and Effect 4 derives one. */
import * as Schema from "effect/Schema"
import type * as AST from "effect/SchemaAST"

type Any = Schema.Schema<unknown, unknown>
type Path = ReadonlyArray<string>

/** Returns the Schema whose encoded side is JSON, with `null` for `undefined`. Calls `refuse` for a part that has none. */
export const jsonFormOf = (schema: Any, refuse: (path: Path, advice: string) => never): Any => {
  const seen = new Set<AST.AST>()
  /** `JSON.stringify` omits a field that is undefined, and writes `null` for such an element. */
  const visit = (whole: AST.AST, path: Path, isElement: boolean): void => {
    for (const ast of membersOf(whole)) {
      if (isAbsent(ast) && isElement) refuse(path, "use null instead of undefined")
      if (/Declaration|BigInt|Symbol/.test(ast._tag) || ast._tag === "Literal" && typeof ast.literal === "bigint") {
        refuse(path, `replace ${ast} by a Schema that encodes it, as Schema.Date does for Schema.DateFromSelf`)
      }
      // a function can create a recursive Schema anew at each level
      if (seen.has(ast) || seen.size > 10_000 || path.length > 32) continue
      seen.add(ast)
      if (ast._tag === "TupleType") {
        for (const { type } of [...ast.elements, ...ast.rest]) visit(type, [...path, "*"], true)
      } else if (ast._tag === "TypeLiteral") {
        for (const { name, type } of ast.propertySignatures) {
          if (typeof name === "symbol") refuse(path, "the name of a field must be a string")
          visit(type, [...path, String(name)], false)
        }
        for (const { parameter, type } of ast.indexSignatures) {
          for (const part of [parameter, type]) visit(part, [...path, "*"], false)
        }
      }
    }
  }
  visit(schema.ast, [], false)
  const members = membersOf(schema.ast)
  if (!members.some(isAbsent)) return schema
  if (members.some((ast) => ast._tag === "Literal" && ast.literal === null)) refuse([], "use either null or undefined")
  const present = members.filter((ast) => !isAbsent(ast)).map((ast) => Schema.encodedSchema(Schema.make(ast)))
  return Schema.transform(Schema.Union(Schema.Null, ...present), schema, {
    decode: (json) => json ?? undefined,
    encode: (value) => present.length === 0 ? null : value ?? null
  }) as Any // no part needs a service
}

const isAbsent = ({ _tag }: AST.AST): boolean => _tag === "UndefinedKeyword" || _tag === "VoidKeyword"

/** Returns the alternatives of the encoded side. */
const membersOf = (ast: AST.AST): ReadonlyArray<AST.AST> => {
  if (ast._tag === "Union") return ast.types.flatMap(membersOf)
  if (ast._tag === "Suspend") return membersOf(ast.f())
  return "from" in ast ? membersOf(ast.from) : [ast]
}
