/**
 * Descriptions in the first notation, `schema/1`, which contains the parts with their names. They are read but no
 * longer written.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import type { Content, Part } from "./parts.js"
import { containers, leaves } from "./shape.js"

// only decoded: a `Part` has kinds that this notation lacks
const PartSchema = Schema.suspend(() => anyPart as Schema.Codec<Part>)
const parts = Schema.Array(PartSchema)
const element = { optional: Schema.optionalKey(Schema.Literal(true)), of: PartSchema }
const anyPart: Schema.Top = Schema.Union([
  Schema.Struct({ kind: Schema.Literal("defined"), as: Schema.Natural }),
  Schema.Struct({ kind: Schema.Literals(leaves) }),
  Schema.Struct({
    kind: Schema.Literal("constant"),
    type: Schema.Literals(["string", "number", "boolean", "bigint", "null", "undefined", "symbol"]),
    text: Schema.String
  }),
  Schema.Struct({
    kind: Schema.Literal("refined"),
    rules: Schema.Array(Schema.Union([
      Schema.Struct({ limits: Schema.Record(Schema.String, Schema.Number) }),
      Schema.Struct({ name: Schema.String }),
      Schema.Struct({ brand: Schema.String })
    ])),
    of: PartSchema
  }),
  Schema.Struct({ kind: Schema.Literals(["padded", "suspended"]), of: PartSchema }),
  Schema.Struct({ kind: Schema.Literal("tuple"), elements: Schema.Array(Schema.Struct(element)), rest: parts }),
  Schema.Struct({
    kind: Schema.Literal("struct"),
    class: Schema.optionalKey(Schema.String),
    fields: Schema.Array(Schema.Struct({ name: Schema.String, ...element })),
    entries: Schema.optionalKey(Schema.Struct({ key: PartSchema, value: PartSchema }))
  }),
  Schema.Struct({ kind: Schema.Literal("union"), members: parts }),
  Schema.Struct({ kind: Schema.Literals(containers), of: parts }),
  Schema.Struct({ kind: Schema.Literal("encoded"), by: Schema.String, of: PartSchema }),
  Schema.Struct({ kind: Schema.Literal("codec"), format: Schema.String })
])

const decodeDescription = SchemaParser.decodeUnknownResult(Schema.Struct({
  synod: Schema.Literal("schema/1"),
  fingerprint: Schema.String,
  type: PartSchema,
  definitions: Schema.Array(PartSchema)
}))

export const read = (json: unknown): Result.Result<Content, string> =>
  Result.mapError(decodeDescription(json), SchemaIssue.makeFormatterDefault())
