/** What the source needs of a Schema, where Effect 3 and Effect 4 have other trees and members. */
import type * as Effect from "effect/Effect"
import type * as Either from "effect/Either"
import * as ParseResult from "effect/ParseResult"
import * as Schema from "effect/Schema"
import type * as AST from "effect/SchemaAST"

export type Parse = (value: unknown, options?: AST.ParseOptions) => Either.Either<unknown, ParseResult.ParseIssue>

/** The tree from which the codec of a Schema is derived. */
export const astOf = (schema: { readonly ast: AST.AST }): AST.AST => schema.ast

/** True for what the constructor of a class, or `make` of a Schema, throws for an invalid value. */
export const isValidationError = (error: unknown): boolean => ParseResult.isParseError(error)

export const guardOf = (ast: AST.AST): (value: unknown) => boolean => ParseResult.is(Schema.make(ast))

export const decoderOf = (ast: AST.AST): Parse => ParseResult.decodeUnknownEither(Schema.make(ast))

export const encoderOf = (ast: AST.AST): Parse => ParseResult.encodeUnknownEither(Schema.make(ast))

/** The same Schema without its types. The caller knows its values, and runs nothing that needs a service. */
export const untyped = (schema: Schema.Schema.All): Schema.Schema<unknown, unknown> =>
  schema as Schema.Schema<unknown, unknown>

/** Whether every value of a struct has this field. */
export const isRequired = (field: Schema.Struct.Fields[string] | undefined): boolean => Schema.isSchema(field)

/** The tag of the instances of a class of messages. */
export const tagOf = (Class: object): unknown => Reflect.get(Class, "_tag")

/** Returns the encoded side of a value, which tools show as JSON. Throws for a value that the Schema refuses. */
export const encodedBy = (schema: Schema.Schema.Any): (value: unknown) => unknown => Schema.encodeSync(untyped(schema))

/** The Schema of values that are encoded as text. `decode` returns `undefined` for a text that is not `expected`. */
export const fromText = <A, R>(
  to: Schema.Schema<A>,
  expected: string,
  decode: (text: string) => Effect.Effect<A, never, R> | undefined,
  encode: (value: A) => string
): Schema.Schema<A, string, R> =>
  Schema.transformOrFail(Schema.String, to, {
    strict: true,
    decode: (text, _, ast) => decode(text) ?? ParseResult.fail(new ParseResult.Type(ast, text, `not ${expected}`)),
    encode: (value) => ParseResult.succeed(encode(value))
  })

/** Whether a Schema of dates can accept `Invalid Date`. */
export const hasInvalidDates: boolean = true

/** The major version of Effect. */
export const edition: 3 | 4 = 3
