/** Decodes stored JSON that Effect 3 or Effect 4 has written. The fiber that decodes has the services that the Schema needs. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { bytes } from "./forms.js"
import { astOf, formOf, fromEffect3, rewriting, schemaOf, type Writer } from "./json.js"

type AnySchema = Schema.Codec<unknown, unknown>
type Decoding = Effect.Effect<unknown, Schema.SchemaError>

const jsonForms = new WeakMap<SchemaAST.AST, AnySchema>()

/** Returns a Schema whose encoded side is JSON. */
export const jsonOf = (schema: unknown): AnySchema =>
  jsonForms.getOrInsertComputed(astOf(schema), () => Schema.toCodecJson(schema as AnySchema))

export const decodeJson = (schema: unknown, json: unknown): Decoding => Schema.decodeUnknownEffect(jsonOf(schema))(json)

/** A value of an unknown writer counts as one of Effect 3 only if it does not have the present form. */
export const decodeStored = (schema: unknown, json: unknown, writer: Writer = "unknown"): Decoding =>
  writer === "Effect 3" ? decodeOld(schema, json) : Effect.catchEager(
    decodeJson(schema, json),
    (error) => fromEffect3(schema, json) === json ? Effect.fail(error) : decodeOld(schema, json)
  )

/** Returns a Schema that decodes with `decodeStored`, for code of Effect that decodes by itself. It encodes the present form. */
export const storedCodec = (schema: unknown, writerOf: (json: unknown) => Writer): AnySchema => {
  const issueOf = ({ issue }: Schema.SchemaError) => issue
  const decode = (json: unknown) => decodeStored(schema, json, writerOf(json))
  const encode = Schema.encodeUnknownEffect(jsonOf(schema))
  return Schema.Any.pipe(Schema.decodeTo(Schema.Any, {
    decode: SchemaGetter.transformEffect((json) => Effect.mapError(decode(json), issueOf)),
    encode: SchemaGetter.transformEffect((value) => Effect.mapError(encode(value), issueOf))
  }))
}

/** The second attempt reads a mixture of both forms. */
const decodeOld = (schema: unknown, json: unknown): Decoding => {
  const decodeWith = (one: unknown) => decodeJson(one, fromEffect3(one, json, "Effect 3"))
  return Effect.catchEager(decodeWith(schemaOf(withOldBytes(astOf(schema)))), () => decodeWith(schema))
}

const Bytes = Schema.Array(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 255 })))

/** Replaces Base64 by an array. No conversion of JSON could keep `Uint8Array | String` from reading the old text "paid" as bytes. */
const withOldBytes: (ast: SchemaAST.AST) => SchemaAST.AST = rewriting.applyToSelfOrLastLinkEncoding((ast) => {
  if (formOf(ast) !== bytes) return "recur" in ast ? (ast as Composite).recur(withOldBytes) : ast
  const from: Schema.Codec<ReadonlyArray<number>> = SchemaAST.isOptional(ast) ? Schema.optionalKey(Bytes) : Bytes
  return from.pipe(Schema.decodeTo(Schema.make<Schema.Codec<Uint8Array>>(ast), {
    decode: SchemaGetter.transform((numbers) => Uint8Array.from(numbers)),
    encode: SchemaGetter.transform((array) => [...array])
  })).ast
})

/** A node with children. The types of Effect hide this method. */
interface Composite {
  readonly recur: (f: (child: SchemaAST.AST) => SchemaAST.AST) => SchemaAST.AST
}
