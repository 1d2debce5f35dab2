/** What other modules need of a Schema: its tree, the parsers of that, and a few of its properties. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import { astOf } from "./lowering.js"
import { encoderOf } from "./parser.js"

export { astOf } from "./lowering.js"
export { decoderOf, encoderOf, guardOf } from "./parser.js"
export type { Parse } from "./SchemaTree.js"

/** True for what the constructor of a class, or `make` of a Schema, throws for an invalid value. */
export const isValidationError = (error: unknown): boolean =>
  Schema.isSchemaError(error) || (error instanceof Error && SchemaIssue.isIssue(error.cause))

/** The same Schema without its types. The caller knows its values, and runs nothing that needs a service. */
export const untyped = (schema: Schema.Constraint): Schema.Codec<unknown, unknown> =>
  schema as Schema.Codec<unknown, unknown>

/** Whether every value of a struct has this field. */
export const isRequired = (field: Schema.Constraint | undefined): boolean =>
  field !== undefined && !Source.isOptional(field.ast)

/** A `Schema.TaggedClass` has its tag only among its fields. */
export const tagOf = (Class: object): unknown => {
  const field = (Class as { readonly fields?: Schema.Struct.Fields }).fields?.["_tag"]?.ast
  return Reflect.get(Class, "_tag") ?? (field?._tag === "Literal" ? field.literal : undefined)
}

/** Returns the encoded side of a value, which tools show as JSON. Throws for a value that the Schema refuses. */
export const encodedBy = (schema: Schema.Constraint) => (value: unknown): unknown =>
  Result.getOrThrowWith(encoderOf(astOf(schema))(value), () => new TypeError(`not a ${String(astOf(schema))}`))

/** The Schema of values that are encoded as text. `decode` returns `undefined` for a text that is not `expected`. */
export const fromText = <A, R>(
  to: Schema.Codec<A>,
  expected: string,
  decode: (text: string) => Effect.Effect<A, never, R> | undefined,
  encode: (value: A) => string
): Schema.Codec<A, string, R> =>
  Schema.String.pipe(Schema.decodeTo(to, {
    decode: SchemaGetter.transformEffect((text: string) =>
      decode(text) ?? Effect.fail(new SchemaIssue.InvalidValue({ message: `not ${expected}` }))
    ),
    encode: SchemaGetter.transform(encode)
  }))
