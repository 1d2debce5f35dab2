/**
 * The data types of Effect whose codec is their own Schema. A field of a class contains the bare type. It gets the
 * layout that the Schema with its encoding has elsewhere, so that a struct with such a field can become a class.
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as AST from "effect/SchemaAST"

type Any = Schema.Schema<unknown, unknown>

const schemas: Readonly<Record<string, (...parameters: ReadonlyArray<Any>) => Schema.Schema.Any>> = {
  URL: () => Schema.URL,
  "effect/Duration": () => Schema.Duration,
  "effect/BigDecimal": () => Schema.BigDecimal,
  "effect/DateTime.Utc": () => Schema.DateTimeUtc,
  "effect/DateTime.Zoned": () => Schema.DateTimeZoned,
  "effect/DateTime.TimeZone.Offset": () => Schema.TimeZoneOffset,
  "effect/DateTime.TimeZone.Named": () => Schema.TimeZoneNamed,
  "effect/FiberId": () => Schema.FiberId,
  "effect/Redacted": (value) => Schema.Redacted(value!),
  "effect/Chunk": (value) => Schema.Chunk(value!),
  "effect/Chunk.NonEmptyChunk": (value) => Schema.NonEmptyChunk(value!),
  "effect/List": (value) => Schema.List(value!),
  "effect/HashSet": (value) => Schema.HashSet(value!),
  "effect/HashMap": (key, value) => Schema.HashMap({ key: key!, value: value! }),
  "effect/Cause": (error, defect) => Schema.Cause({ error: error!, defect: defect! }),
  "effect/Exit": (success, failure, defect) => Schema.Exit({ success: success!, failure: failure!, defect: defect! }),
  // or a record, depending on the content of the declaration
  Data: (value) => Schema.Data(value as Schema.Schema<ReadonlyArray<unknown>, ReadonlyArray<unknown>>)
}

/** The name of a type constructor of Effect. `Data` has no annotation for it. */
export const constructorOf = (ast: AST.Declaration): string | undefined => {
  const constructor = ast.annotations[AST.TypeConstructorAnnotationId]
  if (Predicate.hasProperty(constructor, "_tag")) return String(constructor._tag)
  const description = Option.getOrElse(AST.getDescriptionAnnotation(ast), () => "")
  return ast.typeParameters.length === 1 && description.startsWith("Data<") ? "Data" : undefined
}

/**
 * Whether a type is a value of its own Schema, or can be created only by its own Schema, such as a `SortedSet` from its
 * `Order`.
 */
export const isEffectType = (ast: AST.Declaration): boolean => {
  const name = constructorOf(ast)
  return name !== undefined && (name === "effect/SortedSet" || Object.hasOwn(schemas, name))
}

/** The Schema of a bare data type with its encoding. */
export const schemaOf = (ast: AST.Declaration): AST.AST | undefined => {
  const name = constructorOf(ast)
  return name !== undefined && Object.hasOwn(schemas, name)
    ? schemas[name]!(...ast.typeParameters.map((parameter): Any => Schema.make(parameter))).ast
    : undefined
}

/** The classes whose instances are plain data. */
const plain: ReadonlyArray<unknown> = [Object, Array, Error, Uint8Array]

/**
 * Returns the name of a type whose values certainly have no encoding here: instances of any other class, and sorted
 * sets, which need their order.
 */
export const foreignClassOf = (ast: AST.Declaration): string | undefined => {
  if (constructorOf(ast) === "effect/SortedSet") return "SortedSet without its Schema"
  const annotation = ast.annotations[Schema.InstanceOfSchemaId]
  if (!Predicate.hasProperty(annotation, "constructor") || plain.includes(annotation.constructor)) return undefined
  return typeof annotation.constructor === "function" ? annotation.constructor.name : undefined
}
