/** The constructors of Effect 3 that only tests use. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import * as Schema from "effect/Schema"
import { passthrough } from "effect/SchemaTransformation"
import { omit as omitKeys } from "effect/Struct"
import * as Actor from "synod/actor/Actor"
import * as Adapter from "../../src/old/Schema.js"

export {
  DateFromMillis as DateFromNumber,
  DateTimeUtcFromMillis as DateTimeUtcFromNumber,
  Enum as Enums,
  Finite as JsonNumber,
  optionalKey as optionalElement,
  ReadonlySet as Set,
  Symbol as SymbolFromSelf,
  toEquivalence as equivalence
} from "effect/Schema"
export * from "../../src/old/Schema.js"
export { ReadonlyMap as Map } from "../../src/old/Schema.js"

// the prototype that all kinds of Schemas share
Object.assign(Object.getPrototypeOf(Object.getPrototypeOf(Schema.String)), {
  annotations(this: Schema.Top, annotations: Schema.Annotations.Annotations) {
    return this.annotate(annotations)
  }
})

const fromSelf = (schema: Schema.Top) => schema.annotate({ identifier: "FromSelf" })

export const DateFromSelf = fromSelf(Schema.Date)
export const DateTimeZonedFromSelf = fromSelf(Schema.DateTimeZoned)
export const OptionFromSelf = (value: Schema.Top) => fromSelf(Schema.Option(value))
export const HashMapFromSelf = ({ key, value }) => fromSelf(Schema.HashMap(key, value))
export const MapFromSelf = ({ key, value }) => fromSelf(Schema.ReadonlyMap(key, value))
export const SetFromSelf = (value: Schema.Top) => fromSelf(Schema.ReadonlySet(value))
export const RedactedFromSelf = (value: Schema.Top) => fromSelf(Schema.Redacted(value))
export const DurationFromSelf = fromSelf(Schema.Duration)
export const ValidDateFromSelf = Schema.Date.annotate({ identifier: "ValidDateFromSelf" })

/** Effect 4 compares each struct by its content. */
export const Data = (schema: Schema.Top) => schema

/** The replacement that the manual gives for a stored `List`. */
export const List = (value: Schema.Top) =>
  Schema.declare(Array.isArray, {
    identifier: "effect/List",
    toCodec: () => Schema.link()(Schema.Array(value), passthrough())
  })

export const UUID = Schema.String.check(Schema.isGUID())
export const Defect = Schema.Defect()
export const Either = ({ left, right }) => Schema.Result(right, left)
export const Exit = ({ defect, failure, success }) => Schema.Exit(success, failure, defect)
export const Cause = ({ defect, error }) => Schema.Cause(error, defect)
export const TemplateLiteral = (...parts) => Schema.TemplateLiteral(parts)

export const Literal = (...all) =>
  all.includes(null)
    ? Schema.Union(all.map((one) => one === null ? Schema.Null : Schema.Literal(one)))
    : Adapter.Literal(...all)

export const Tuple = (...all) =>
  Array.isArray(all[0]) ? Schema.TupleWithRest(Schema.Tuple(all[0]), all.slice(1)) : Schema.Tuple(all)

/** The encoded key of a field. Effect 4 names it at the struct. */
const keys = new WeakMap<Schema.Top, string>()

export const propertySignature = (schema: Schema.Top) => schema

export const fromKey = (key: string) => (schema: Schema.Top) => {
  const field = schema.rebuild(schema.ast)
  keys.set(field, key)
  return field
}

const withKeys = (fields) => {
  const renamed = Object.keys(fields).filter((name) => keys.has(fields[name]))
  const struct = Schema.Struct(fields)
  return renamed.length === 0
    ? struct
    : struct.pipe(Schema.encodeKeys(Object.fromEntries(renamed.map((name) => [name, keys.get(fields[name])]))))
}

export const Struct = (fields, ...records) =>
  records.length === 0
    ? withKeys(fields)
    : Schema.StructWithRest(
      Schema.Struct(fields),
      records.map((one) => Schema.isSchema(one) ? one : Adapter.Record(one))
    )

export const rename = dual(2, (struct, names) =>
  withKeys(Object.fromEntries(
    Object.entries((struct.to ?? struct).fields).map(([name, field]) =>
      name in names ? [names[name], fromKey(keys.get(field) ?? name)(field)] : [name, field]
    )
  )))

export const attachPropertySignature = (key: string, value: string) => (struct) =>
  Schema.Struct({ ...struct.fields, [key]: Schema.tagDefaultOmit(value) })

export const NonNegative = Schema.Number.check(Schema.isGreaterThanOrEqualTo(0))
export const Negative = Schema.Number.check(Schema.isLessThan(0))
export const positive = (annotations?) => Schema.check(Schema.isGreaterThan(0, annotations))
export const nonNegative = () => Schema.check(Schema.isGreaterThanOrEqualTo(0))
export const lessThan = (limit: number) => Schema.check(Schema.isLessThan(limit))
export const lessThanOrEqualTo = (limit: number) => Schema.check(Schema.isLessThanOrEqualTo(limit))
export const lessThanDate = (date: Date, annotations?) => Schema.check(Schema.isLessThanDate(date, annotations))

export const lessThanDuration = (limit: Duration.Input) =>
  Adapter.filter((duration) => Duration.isLessThan(duration, Duration.fromInputUnsafe(limit)))

export const omit = (...names) => (struct) => struct.mapFields(omitKeys(names))

export const compose = (from, to) => from.pipe(Schema.decodeTo(to))

export const optionalWith = (schema, options) => {
  if (options.as === "Option") {
    if (options.exact) return Schema.OptionFromOptionalKey(schema)
    return options.nullable ? Schema.OptionFromOptionalNullOr(schema) : Schema.OptionFromOptional(schema)
  }
  const field = Adapter.optionalWith(schema, options)
  // a class of Effect 3 also fills the field in its constructor
  return options.default === undefined ? field : field.pipe(Schema.withConstructorDefault(Effect.sync(options.default)))
}

/** Effect 4 has no such class, so tests get a request of Synod. */
export const TaggedRequest = () => Actor.Request
