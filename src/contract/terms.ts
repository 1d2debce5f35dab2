/** What the routes of the HTTP API share: keys, deadlines, levels and refusals. */
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import type * as ParseResult from "effect/ParseResult"
import * as Schema from "effect/Schema"
import * as Utf8 from "../core/Utf8.js"

/** Maximum size of a key in UTF-8 bytes. */
export const maxKeyBytes = 1024

/** Maximum size of a value in UTF-8 bytes. The configuration can change it. */
export const defaultMaxValueBytes = 1024 * 1024

/**
 * Whether the store accepts a key: it has 1 to `maxKeyBytes` bytes of UTF-8.
 *
 * @internal
 */
export const isKey = (key: string): boolean => {
  // a character of UTF-16 has at most three bytes of UTF-8
  if (3 * key.length <= maxKeyBytes) return key !== ""
  return key.length <= maxKeyBytes && Utf8.encode(key).length <= maxKeyBytes
}

/** A key of the store. */
export const Key = Schema.String.pipe(
  Schema.filter((key): boolean => isKey(key), {
    jsonSchema: { minLength: 1, maxLength: maxKeyBytes },
    message: ({ actual }) =>
      `a key has 1 to ${maxKeyBytes} bytes of UTF-8, this one has ${Utf8.encode(String(actual)).length}`
  })
)

/**
 * A name as a segment of a path. The router has decoded it, and a derived client would insert it as it is.
 *
 * @internal
 */
export const inPath = (name: Schema.Schema<string>): Schema.Schema<string> =>
  Schema.transform(Schema.String, name, { decode: (text) => text, encode: encodeURIComponent })

/**
 * Returns why a name cannot be a segment of a path, if it cannot.
 *
 * @internal
 */
export const pathProblem = (name: string): string | undefined => {
  if (name === "." || name === "..") return "HTTP clients remove it from a path"
  return name.isWellFormed() ? undefined : "it has half of a surrogate pair, which a URL cannot hold"
}

/**
 * An error message of one sentence, instead of those of the inner schemas. `got` is the client's text, because a number
 * might be rounded.
 *
 * @internal
 */
export const says = (expected: string) => ({
  message: ({ actual }: ParseResult.ParseIssue) => ({
    message: `${expected}, got ${JSON.stringify(actual)}`,
    override: true
  })
})

const Millis = Schema.NumberFromString.pipe(Schema.int(), Schema.between(1, 60_000)).annotations(
  says("a deadline is a whole number of milliseconds from 1 to 60000")
)

/** The consistency of a read. */
export const Level = Schema.Literal("linearizable", "sequential", "stale").annotations(
  says("a level is linearizable, sequential or stale")
)

/** The option of every request. */
export const Deadline = Schema.Struct({
  timeout: Schema.optionalWith(Millis, { exact: true }).annotations({
    description: "the deadline in milliseconds; defaults to that of the node"
  })
}).annotations({ title: "query" })

/** The options of a read. A write has no level. */
export const Reading = Schema.Struct({
  ...Deadline.fields,
  level: Schema.optionalWith(Level, { exact: true }).annotations({
    description: "defaults to linearizable; stale answers at once from the local state"
  })
}).annotations({ title: "query" })

/** A key with its value. The details are absent until the store has its first transaction or lease. */
export const entryFields = {
  key: Schema.String,
  value: Schema.String,
  createRevision: Schema.optional(Schema.Number),
  modRevision: Schema.optional(Schema.Number),
  version: Schema.optional(Schema.Number),
  lease: Schema.optional(Schema.Number),
  contentType: Schema.optional(Schema.String),
  encoding: Schema.optional(Schema.Literal("base64"))
}

/** The key has no value. */
export class KeyNotFound extends Schema.TaggedError<KeyNotFound>()(
  "KeyNotFound",
  { key: Schema.String },
  HttpApiSchema.annotations({ status: 404, description: "the key has no value" })
) {}

/** The request is invalid. Nothing was executed. */
export class BadRequest extends Schema.TaggedError<BadRequest>()(
  "BadRequest",
  { executed: Schema.Literal(false), message: Schema.String },
  HttpApiSchema.annotations({ status: 400, description: "the request is wrong; nothing was executed" })
) {}

/** The request has no valid token. */
export class Unauthorized extends Schema.TaggedError<Unauthorized>()(
  "Unauthorized",
  { executed: Schema.Literal(false), message: Schema.String },
  HttpApiSchema.annotations({ status: 401, description: "a valid token is missing; nothing was executed" })
) {}

/** The token does not permit the request. */
export class Forbidden extends Schema.TaggedError<Forbidden>()(
  "Forbidden",
  { executed: Schema.Literal(false), message: Schema.String },
  HttpApiSchema.annotations({ status: 403, description: "the token does not permit it; nothing was executed" })
) {}

/** The value is too large. Nothing was executed. */
export class TooLarge extends Schema.TaggedError<TooLarge>()(
  "TooLarge",
  { executed: Schema.Literal(false), limit: Schema.Number, message: Schema.String },
  HttpApiSchema.annotations({ status: 413, description: "the value is too large; nothing was executed" })
) {}

/** Nothing was executed, and nothing will be. */
export class NotExecuted extends Schema.TaggedError<NotExecuted>()(
  "Unavailable",
  { executed: Schema.Literal(false), reason: Schema.String, message: Schema.String },
  HttpApiSchema.annotations({
    status: 503,
    description: "nothing was executed, and nothing will be: try again, or use another node"
  })
) {}

/** The outcome is unknown: the request may have been executed, or may still be. */
export class MaybeExecuted extends Schema.TaggedError<MaybeExecuted>()(
  "OutcomeUnknown",
  { executed: Schema.Literal("unknown"), reason: Schema.String, message: Schema.String },
  HttpApiSchema.annotations({ status: 504, description: "it may have been executed, or may still be executed" })
) {}
