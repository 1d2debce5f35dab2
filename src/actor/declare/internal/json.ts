/**
 * Values as JSON texts. A message with an unknown field is refused, because it would lose a part of its meaning. In
 * other values such a field is ignored, so that an old client reads those of a new release.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import { listIssues } from "../../../network/codec/tree/issues.js"
import { untyped } from "../../../network/codec/tree/Schemas.js"
import { jsonFormOf } from "./jsonForms.js"
import { flawOf, isOneWay, isUnchanged } from "./jsonInput.js"
import { isNotFinite, pathTo, withAllNumbers, withNaN } from "./jsonNumbers.js"
import type { AnyClass, Tagged } from "./messages.js"

export interface Json<A = unknown> {
  /** Its encoded side describes the JSON. */
  readonly schema: Schema.Codec<unknown, unknown>
  /** Returns the text. Throws for a value that the Schema refuses. */
  readonly encode: (value: A) => string
  /** Takes the result of `JSON.parse`. Returns the value, or a short text on what is wrong. */
  readonly decode: (json: unknown) => Result.Result<A, string>
}

const maxProblemLength = 300

const formOf = (source: Schema.Top, subject: string): Json["schema"] =>
  jsonFormOf(untyped(source), (path, advice) => {
    throw new RangeError(`${subject} has no JSON form${path.length > 0 ? ` at ${path.join(".")}` : ""}; ${advice}`)
  })

const decoderOf = (schema: Json["schema"], onExcessProperty: "error" | "ignore"): Json["decode"] => {
  const decode = SchemaParser.decodeUnknownResult(schema, { onExcessProperty })
  return (json) => {
    try {
      return Result.mapError(decode(json), problemOf)
    } catch {
      return Result.fail("a function of the Schema has thrown")
    }
  }
}

/** For the values that leave an actor. Throws a `RangeError` that begins with `subject` if the Schema has no JSON form. */
export const jsonOf = (source: Schema.Top, subject: string): Json => {
  const schema = formOf(source, subject)
  const [encode, decode] = [Schema.encodeSync(schema), decoderOf(schema, "ignore")]
  return {
    schema,
    encode: (value) => {
      const json = encode(value)
      const text = JSON.stringify(json) ?? "null"
      if (!text.includes("null") || pathTo(json, isNotFinite) === undefined) return text
      const exact = withAllNumbers(json)!
      if (withAllNumbers(revived(schema, JSON.parse(exact)), "NaN") === withAllNumbers(json, "NaN")) return exact
      throw new TypeError("JSON has no number NaN, and this Schema cannot tell it from a string; use Schema.Number")
    },
    decode: (json) => {
      const decoded = decode(json)
      return Result.isFailure(decoded) ? decode(revived(schema, json)) : decoded
    }
  }
}

/** The string "NaN" stands for the number wherever the Schema refuses the string. */
const revived = (schema: Json["schema"], json: unknown): unknown => {
  try {
    if (pathTo(json, (part) => part === "NaN") === undefined) return json
    const decoded = SchemaParser.decodeUnknownResult(schema, { errors: "all" })(json)
    const issues = Result.isFailure(decoded) ? listIssues(decoded.failure) : []
    return withNaN(json, issues.map(({ path }) => path))
  } catch {
    return json // its decoding reports the exception
  }
}

/** For the fields of a message. It refuses those that could not leave the actor as they came. */
const inputOf = (schema: Json["schema"]): Omit<Json, "schema"> => {
  const [encode, decode] = [Schema.encodeSync(schema), decoderOf(schema, "error")]
  const textOf = (value: unknown): string => {
    const json = encode(value)
    const problem = infinityIn(json)
    if (problem !== undefined) throw new TypeError(problem)
    return JSON.stringify(json)
  }
  const problemIn = (json: unknown, value: unknown): string | undefined => {
    if (isUnchanged(json, value)) return undefined
    const changed = Object.entries(Object(value)).filter(([name, field]) => !isUnchanged(Object(json)[name], field))
    const flaw = changed.map(([name, field]) => flawOf(name, field)).find((text) => text !== undefined)
    if (flaw !== undefined) return flaw
    try {
      const back = encode(value)
      if (isUnchanged(json, back)) return undefined
      const again = decode(back)
      return Result.isFailure(again) ? again.failure : undefined
    } catch (error) {
      if (isOneWay(error)) return undefined
      return Schema.isSchemaError(error)
        ? problemOf(error.issue)
        : `${changed.map(([name]) => name).join(" or ")}: cannot be encoded again`
    }
  }
  const unless = (problem: string | undefined, value: unknown): Result.Result<unknown, string> =>
    problem === undefined ? Result.succeed(value) : Result.fail(problem.slice(0, maxProblemLength))
  return {
    encode: textOf,
    decode: (json) => {
      const decoded = Result.flatMap(unless(infinityIn(json), json), decode)
      return Result.flatMap(decoded, (value) => unless(problemIn(json, value), value))
    }
  }
}

const infinityIn = (json: unknown): string | undefined => {
  const path = pathTo(json, isNotFinite)
  return path && `${path.join(".")}: is not a finite number`
}

/** The JSON of a message is an object of its fields. It may also have its `_tag`. */
export const messageJsonOf = (Class: AnyClass, tag: string, subject: string): Json<Tagged> => {
  // `Actor.Message` creates classes with a Struct. The others are their own Schemas, and have the tag as a field
  const isOwnSchema: boolean = Schema.isSchema(Class)
  const source = (isOwnSchema ? Class : Reflect.get(Class, "schema")) as Schema.Struct<Schema.Struct.Fields> | undefined
  if (source === undefined) {
    throw new RangeError(`${subject} has no Schema; create it with Actor.Message or Actor.Request`)
  }
  const { decode, encode } = inputOf(formOf(source, subject))
  const { _tag, ...fields } = source.fields
  const isEmpty = Object.keys(fields).length === 0
  return {
    schema: formOf(Schema.Struct(fields), subject),
    encode: (message) => isEmpty ? "{}" : encode(message),
    decode: (json) => {
      if (typeof json !== "object" || json === null || Array.isArray(json)) return Result.fail("expected a JSON object")
      if (namesPrototype(json)) return Result.fail("__proto__: is unexpected")
      const { _tag = tag, ...given }: { readonly _tag?: unknown } = json
      if (_tag !== tag) return Result.fail(`_tag: expected ${JSON.stringify(tag)}`)
      // a Struct without fields accepts any object
      const [excess] = isEmpty ? Object.keys(given) : []
      if (excess !== undefined) return Result.fail(`${excess.slice(0, maxProblemLength)}: is unexpected`)
      return isOwnSchema
        ? decode({ ...given, _tag }) as Result.Result<Tagged, string>
        : Result.map(decode(given), (values): Tagged => Reflect.construct(Class, [values]))
    }
  }
}

/** Code that copies such a field sets a prototype. The rule for access and the handler could then see different values. */
const namesPrototype = (json: unknown): boolean =>
  typeof json === "object" && json !== null &&
  (Object.hasOwn(json, "__proto__") || Object.values(json).some(namesPrototype))

const problemOf = (issue: SchemaIssue.Issue): string => {
  const [{ message, path } = { message: "is invalid", path: [] }] = listIssues(issue)
  return (path.length > 0 ? `${path.join(".")}: ${message}` : message).slice(0, maxProblemLength)
}
