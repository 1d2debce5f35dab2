import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import { astOf } from "./schema/lowering.js"
import { encoderOf } from "./schema/parser.js"

export type { Parse } from "./effect/SchemaAST.js"
export { astOf } from "./schema/lowering.js"
export { decoderOf, encoderOf, guardOf } from "./schema/parser.js"

export const isValidationError = (error: unknown): boolean =>
  Schema.isSchemaError(error) || (error instanceof Error && SchemaIssue.isIssue(error.cause))

export const untyped = (schema: Schema.Constraint): Schema.Codec<unknown, unknown> =>
  schema as Schema.Codec<unknown, unknown>

export const isRequired = (field: Schema.Constraint | undefined): boolean =>
  field !== undefined && !Source.isOptional(field.ast)

/** A `Schema.TaggedClass` has its tag only among its fields. */
export const tagOf = (Class: object): unknown => {
  const field = (Class as { readonly fields?: Schema.Struct.Fields }).fields?.["_tag"]?.ast
  return Reflect.get(Class, "_tag") ?? (field?._tag === "Literal" ? field.literal : undefined)
}

export const encodedBy = (schema: Schema.Constraint) => (value: unknown): unknown =>
  Result.getOrThrowWith(encoderOf(astOf(schema))(value), () => new TypeError(`not a ${String(astOf(schema))}`))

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

export const hasInvalidDates: boolean = false

export const edition: 3 | 4 = 4
