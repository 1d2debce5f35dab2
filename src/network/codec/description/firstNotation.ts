/**
 * Descriptions in the first notation, `schema/1`, which contains the parts with their names. They are read but no
 * longer written.
 */
import * as Either from "effect/Either"
import * as ParseResult from "effect/ParseResult"
import * as Schema from "effect/Schema"
import type { Content, Part } from "./parts.js"
import { containers, leaves } from "./shape.js"

// only decoded: a `Part` has kinds that this notation lacks
const PartSchema = Schema.suspend(() => anyPart as Schema.Schema<Part>)
const parts = Schema.Array(PartSchema)
const element = { optional: Schema.optionalWith(Schema.Literal(true), { exact: true }), of: PartSchema }
const anyPart: Schema.Schema.Any = Schema.Union(
  Schema.Struct({ kind: Schema.Literal("defined"), as: Schema.NonNegativeInt }),
  Schema.Struct({ kind: Schema.Literal(...leaves) }),
  Schema.Struct({
    kind: Schema.Literal("constant"),
    type: Schema.Literal("string", "number", "boolean", "bigint", "null", "undefined", "symbol"),
    text: Schema.String
  }),
  Schema.Struct({
    kind: Schema.Literal("refined"),
    rules: Schema.Array(Schema.Union(
      Schema.Struct({ limits: Schema.Record({ key: Schema.String, value: Schema.Number }) }),
      Schema.Struct({ name: Schema.String }),
      Schema.Struct({ brand: Schema.String })
    )),
    of: PartSchema
  }),
  Schema.Struct({ kind: Schema.Literal("padded", "suspended"), of: PartSchema }),
  Schema.Struct({ kind: Schema.Literal("tuple"), elements: Schema.Array(Schema.Struct(element)), rest: parts }),
  Schema.Struct({
    kind: Schema.Literal("struct"),
    class: Schema.optionalWith(Schema.String, { exact: true }),
    fields: Schema.Array(Schema.Struct({ name: Schema.String, ...element })),
    entries: Schema.optionalWith(Schema.Struct({ key: PartSchema, value: PartSchema }), { exact: true })
  }),
  Schema.Struct({ kind: Schema.Literal("union"), members: parts }),
  Schema.Struct({ kind: Schema.Literal(...containers), of: parts }),
  Schema.Struct({ kind: Schema.Literal("encoded"), by: Schema.String, of: PartSchema }),
  Schema.Struct({ kind: Schema.Literal("codec"), format: Schema.String })
)

const decodeDescription = ParseResult.decodeUnknownEither(Schema.Struct({
  synod: Schema.Literal("schema/1"),
  fingerprint: Schema.String,
  type: PartSchema,
  definitions: Schema.Array(PartSchema)
}))

export const read = (json: unknown): Either.Either<Content, string> =>
  Either.mapLeft(decodeDescription(json), (issue) => ParseResult.TreeFormatter.formatIssueSync(issue))
