/** The constructors of Effect 3 that only tests use. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { omit as omitKeys } from "effect/Struct"
import * as Actor from "synod/actor/Actor"
import * as Adapter from "../../../src/edition/effect/Schema.js"

export {
  DateFromMillis as DateFromNumber,
  DateTimeUtcFromMillis as DateTimeUtcFromNumber,
  Enum as Enums,
  Finite as JsonNumber,
  optionalKey as optionalElement,
  Symbol as SymbolFromSelf
} from "effect/Schema"
export * from "../../../src/edition/effect/Schema.js"

Object.assign(Object.getPrototypeOf(Schema.String), {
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
export const ValidDateFromSelf = Schema.Date.annotate({ identifier: "ValidDateFromSelf" })

/** Effect 4 compares each struct by its content. */
export const Data = (schema: Schema.Top) => schema

export const UUID = Schema.String.check(Schema.isGUID())
export const Defect = Schema.Defect()
export const Either = ({ left, right }) => Schema.Result(right, left)
export const Exit = ({ defect, failure, success }) => Schema.Exit(success, failure, defect)
export const TemplateLiteral = (...parts) => Schema.TemplateLiteral(parts)

export const Literal = (...all) =>
  all.includes(null)
    ? Schema.Union(all.map((one) => one === null ? Schema.Null : Schema.Literal(one)))
    : Adapter.Literal(...all)

export const Tuple = (...all) =>
  Array.isArray(all[0]) ? Schema.TupleWithRest(Schema.Tuple(all[0]), all.slice(1)) : Schema.Tuple(all)

export const Struct = (fields, ...records) =>
  records.length === 0 ? Schema.Struct(fields) : Schema.StructWithRest(Schema.Struct(fields), records)

export const NonNegative = Schema.Number.check(Schema.isGreaterThanOrEqualTo(0))
export const Negative = Schema.Number.check(Schema.isLessThan(0))
export const positive = () => Schema.check(Schema.isGreaterThan(0))
export const nonNegative = () => Schema.check(Schema.isGreaterThanOrEqualTo(0))
export const lessThan = (limit: number) => Schema.check(Schema.isLessThan(limit))
export const lessThanDate = (date: Date) => Schema.check(Schema.isLessThanDate(date))

export const omit = (...names) => (struct) => struct.mapFields(omitKeys(names))

export const compose = (from, to) => from.pipe(Schema.decodeTo(to))

export const optionalWith = (schema, options) => {
  if (options.as === "Option") {
    return options.nullable ? Schema.OptionFromOptionalNullOr(schema) : Schema.OptionFromOptional(schema)
  }
  const field = Adapter.optionalWith(schema, options)
  // a class of Effect 3 also fills the field in its constructor
  return options.default === undefined ? field : field.pipe(Schema.withConstructorDefault(Effect.sync(options.default)))
}

/** Effect 4 has no such class, so tests get a request of Synod. */
export const TaggedRequest = () => Actor.Request
