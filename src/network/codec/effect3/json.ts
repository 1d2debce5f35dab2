/**
 * Converts between the JSON that a Schema had on Effect 3 and the one that it has now. The Schema says where a type of `forms.ts`
 * stands, so data that only looks like one stays as it is. Both functions return their argument if it has nothing to convert.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { isPlainJson } from "../tree/declarations.js"
import { type Form, forms, isRecord } from "./forms.js"

type Visit = (ast: SchemaAST.AST, json: unknown) => unknown

/** Which version of Effect has written a value. */
export type Writer = "Effect 3" | "unknown"

/**
 * It also accepts the present form, and a mixture of both. A value of Effect 3 becomes the first member of a union whose old form it
 * has. If the writer is unknown, a value that fits any member as it is stays.
 */
export const fromEffect3 = (schema: unknown, json: unknown, writer: Writer = "unknown"): unknown => {
  // the members of nested unions would otherwise take exponential time, and a union that contains itself would never end
  const known = new Map<SchemaAST.AST, Map<unknown, unknown>>()
  let doubts = 0

  const ofMembers = ({ types }: SchemaAST.Union, part: unknown): unknown => {
    const candidates: Array<unknown> = []
    for (const member of types) {
      const doubtsBefore = doubts
      const converted = visit(member, part)
      if (!fits(member, converted)) continue
      if (converted === part || (writer === "Effect 3" && doubts === doubtsBefore)) return converted
      candidates.push(converted)
    }
    return candidates.length > 0 ? candidates[0] : part
  }

  const ofUnion = (union: SchemaAST.Union, part: unknown): unknown => {
    const results = known.getOrInsertComputed(union, () => new Map())
    if (!results.has(part)) {
      results.set(part, part)
      results.set(part, ofMembers(union, part))
    }
    return results.get(part)
  }

  /** The link of `toCodecJson` looks like one of the application, such as that of `Uint8ArrayFromBase64`, whose form has not changed. */
  const ofEncoded = (ast: SchemaAST.AST, encoding: SchemaAST.Encoding, part: unknown): unknown => {
    const { to } = encoding.at(-1)!
    const form = encoding.length === 1 ? formOf(ast) : undefined
    const renewed = form === undefined ? part : form.toNew(part)
    if (renewed === part || fits(to, part)) return visit(to, part)
    doubts++
    return visit(to, renewed)
  }

  const visit: Visit = (ast, part) => {
    if (isText(ast)) return mapText(ast, part, visit)
    if (ast.encoding !== undefined) return ofEncoded(ast, ast.encoding, part)
    if (ast._tag === "Union") return ofUnion(ast, part)
    const form = formOf(ast)
    return mapParts(ast, form === undefined ? part : form.toNew(part), visit)
  }
  return visit(astOf(schema), json)
}

/** For comparisons with a digest, which cannot be converted. */
export const toEffect3 = (schema: unknown, json: unknown): unknown => {
  const visit: Visit = (ast, part) => {
    if (ast.encoding !== undefined) return visit(ast.encoding.at(-1)!.to, part)
    if (ast._tag === "Union") {
      const member = ast.types.find((one) => fits(one, part))
      return member === undefined ? part : visit(member, part)
    }
    const form = formOf(ast)
    const converted = mapParts(ast, part, visit)
    return form === undefined ? converted : form.toOld(converted)
  }
  return visit(astOf(schema), json)
}

export const astOf = (schema: unknown): SchemaAST.AST => (schema as Schema.Top).ast // the types of Effect hide some Schemas

/** Effect exports these functions without their types. */
export const rewriting = SchemaAST as unknown as {
  readonly replaceEncoding: (ast: SchemaAST.AST, links: ReadonlyArray<SchemaAST.Link> | undefined) => SchemaAST.AST
  readonly applyToSelfOrLastLinkEncoding: (f: (ast: SchemaAST.AST) => SchemaAST.AST) => typeof f
}

const isOptional = (ast: SchemaAST.AST): boolean =>
  ast.encoding === undefined ? SchemaAST.isOptional(ast) : isOptional(ast.encoding.at(-1)!.to)

export const formOf = (ast: SchemaAST.AST): Form | undefined =>
  forms.get(ast._tag === "Declaration" ? Object(ast.annotations?.["representation"]).id : ast._tag)

const guards = new WeakMap<SchemaAST.AST, (json: unknown) => boolean>()

/** Looks only at the JSON side, so it runs no transformation, and needs no services. */
const fits = (ast: SchemaAST.AST, json: unknown): boolean => {
  if (!isText(ast)) {
    return guards.getOrInsertComputed(ast, () => Schema.is(Schema.toEncoded(Schema.toCodecJson(schemaOf(ast)))))(json)
  }
  const content = parsed(json)
  return content !== undefined && fits(insideText(ast), content)
}

export const schemaOf = (ast: SchemaAST.AST): Schema.Top => Schema.make<Schema.Top>(ast)

/** Whether it is a Schema of `fromJsonString`. */
const isText = ({ encoding }: SchemaAST.AST): boolean => encoding !== undefined && isPlainJson(encoding.at(-1)!)

const textContents = new WeakMap<SchemaAST.AST, SchemaAST.AST>()

const insideText = (ast: SchemaAST.AST): SchemaAST.AST =>
  textContents.getOrInsertComputed(ast, () => {
    const links = ast.encoding!.slice(0, -1)
    return rewriting.replaceEncoding(ast, links.length === 0 ? undefined : links)
  })

/** Returns undefined unless it is a text of JSON. */
const parsed = (text: unknown): unknown => {
  try {
    return typeof text === "string" ? JSON.parse(text) : undefined
  } catch {
    return undefined
  }
}

const mapText = (ast: SchemaAST.AST, text: unknown, visit: Visit): unknown => {
  const content = parsed(text)
  if (content === undefined) return text
  const converted = visit(insideText(ast), content)
  return converted === content ? text : JSON.stringify(converted)
}

/** Visits the parts of a value whose outermost layer has the present form. */
const mapParts = (ast: SchemaAST.AST, json: unknown, visit: Visit): unknown => {
  switch (ast._tag) {
    case "Declaration": {
      const content = contentOf(ast)
      return content === undefined ? json : visit(content, json)
    }
    case "Suspend":
      return visit(ast.thunk(), json)
    case "Arrays":
      return Array.isArray(json) ? mapElements(ast, json, visit) : json
    case "Objects":
      return isRecord(json) ? mapFields(ast, json, visit) : json
    default:
      return json
  }
}

type ToCodec = (parameters: ReadonlyArray<Schema.Top>) => SchemaAST.Link | undefined

const contents = new WeakMap<SchemaAST.AST, SchemaAST.AST | undefined>()

/** Returns the Schema as which a declaration is stored. */
const contentOf = (ast: SchemaAST.Declaration): SchemaAST.AST | undefined =>
  contents.getOrInsertComputed(ast, () => {
    const toCodec = (ast.annotations?.["toCodecJson"] ?? ast.annotations?.["toCodec"]) as ToCodec | undefined // as Effect calls it
    return toCodec?.(ast.typeParameters.map(schemaOf))?.to
  })

const mapElements = ({ elements, rest }: SchemaAST.Arrays, json: ReadonlyArray<unknown>, visit: Visit): unknown => {
  const tailStart = json.length - rest.length
  const converted = json.map((element, i) => {
    const ast = elements[i] ?? rest[Math.max(0, i - tailStart)]
    return ast === undefined ? element : visit(ast, element)
  })
  return converted.every((element, i) => element === json[i]) ? json : converted
}

const mapFields = (ast: SchemaAST.Objects, json: Readonly<Record<string, unknown>>, visit: Visit): unknown => {
  const fields = new Map(Object.entries(json))
  const types = new Map(ast.propertySignatures.map(({ name, type }) => [String(name), type]))
  for (const name of fields.keys()) {
    const type = types.get(name) ?? ast.indexSignatures[0]?.type
    if (type !== undefined) types.set(name, type)
  }

  const changes: Array<readonly [string, unknown]> = []
  for (const [name, type] of types) {
    if (!fields.has(name) && isOptional(type)) continue
    const converted = visit(type, fields.get(name))
    if (converted !== fields.get(name)) changes.push([name, converted])
  }
  return changes.length === 0 ? json : Object.fromEntries([...fields, ...changes])
}
