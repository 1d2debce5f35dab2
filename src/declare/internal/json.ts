/**
 * Values as JSON texts. A message with an unknown field is refused, because it would lose a part of its meaning. In
 * other values such a field is ignored, so that an old client reads those of a new release.
 */
import * as Either from "effect/Either"
import * as ParseResult from "effect/ParseResult"
import * as Schema from "effect/Schema"
import { jsonFormOf } from "../../edition/JsonForms.js"
import { untyped } from "../../edition/Schemas.js"
import type { AnyClass, Tagged } from "./messages.js"

export interface Json<A = unknown> {
  /** Its encoded side describes the JSON. */
  readonly schema: Schema.Schema<unknown, unknown>
  /** Returns the text. Throws for a value that the Schema refuses. */
  readonly encode: (value: A) => string
  /** Takes the result of `JSON.parse`. Returns the value, or a short text on what is wrong. */
  readonly decode: (json: unknown) => Either.Either<A, string>
}

const maxProblemLength = 300

/** Throws a `RangeError` that begins with `subject` if the Schema has no JSON form. */
export const jsonOf = (source: Schema.Schema.All, subject: string, isStrict = false): Json => {
  const schema = jsonFormOf(untyped(source), (path, advice) => {
    throw new RangeError(`${subject} has no JSON form${path.length > 0 ? ` at ${path.join(".")}` : ""}; ${advice}`)
  })
  const encode = Schema.encodeSync(schema)
  const decode = ParseResult.decodeUnknownEither(schema, isStrict ? { onExcessProperty: "error" } : undefined)
  return {
    schema,
    encode: (value) => textOf(encode(value)),
    decode: (json) => {
      try {
        return Either.mapLeft(decode(json), problemOf)
      } catch {
        return Either.left("a function of the Schema has thrown")
      }
    }
  }
}

/** The JSON of a message is an object of its fields. It may also have its `_tag`. */
export const messageJsonOf = (Class: AnyClass, tag: string, subject: string): Json<Tagged> => {
  // `Actor.Message` creates classes with a Struct. The others are their own Schemas, and have the tag as a field
  const isOwnSchema: boolean = Schema.isSchema(Class)
  const source = (isOwnSchema ? Class : Reflect.get(Class, "schema")) as Schema.Struct<Schema.Struct.Fields> | undefined
  if (source === undefined) {
    throw new RangeError(`${subject} has no Schema; create it with Actor.Message or Actor.Request`)
  }
  const { decode, encode } = jsonOf(source, subject, true)
  const { _tag, ...fields } = source.fields
  const isEmpty = Object.keys(fields).length === 0
  return {
    schema: jsonOf(Schema.Struct(fields), subject).schema,
    encode: (message) => isEmpty ? "{}" : encode(message),
    decode: (json) => {
      if (typeof json !== "object" || json === null || Array.isArray(json)) return Either.left("expected a JSON object")
      if (namesPrototype(json)) return Either.left("__proto__: is unexpected")
      const { _tag = tag, ...given }: { readonly _tag?: unknown } = json
      if (_tag !== tag) return Either.left(`_tag: expected ${JSON.stringify(tag)}`)
      // a Struct without fields accepts any object
      const [excess] = isEmpty ? Object.keys(given) : []
      if (excess !== undefined) return Either.left(`${excess.slice(0, maxProblemLength)}: is unexpected`)
      return isOwnSchema
        ? decode({ ...given, _tag }) as Either.Either<Tagged, string>
        : Either.map(decode(given), (values): Tagged => Reflect.construct(Class, [values]))
    }
  }
}

/** Effect 3 would make such a field the prototype of a record. The rule for access would see it, and the handler not. */
const namesPrototype = (json: unknown): boolean =>
  typeof json === "object" && json !== null &&
  (Object.hasOwn(json, "__proto__") || Object.values(json).some(namesPrototype))

/** `JSON.stringify` would turn `NaN` and `Infinity` into `null`. */
const textOf = (json: unknown): string => {
  const text = JSON.stringify(json) ?? "null"
  if (text.includes("null")) assertFinite(json)
  return text
}

const assertFinite = (json: unknown): void => {
  if (typeof json === "number" && !Number.isFinite(json)) throw new TypeError(`JSON has no number ${json}`)
  if (typeof json === "object" && json !== null) Object.values(json).forEach(assertFinite)
}

const problemOf = (issue: ParseResult.ParseIssue): string => {
  const [{ message, path } = { message: "is invalid", path: [] }] = ParseResult.ArrayFormatter.formatIssueSync(issue)
  return (path.length > 0 ? `${path.join(".")}: ${message}` : message).slice(0, maxProblemLength)
}
