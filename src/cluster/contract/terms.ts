/** What the routes of the HTTP API share: keys, deadlines, levels and refusals. */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as Utf8 from "../../core/Utf8.js"
import { status, text } from "./Annotations.js"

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
export const Key = text(
  isKey,
  (key) => `a key has 1 to ${maxKeyBytes} bytes of UTF-8, this one has ${Utf8.encode(key).length}`,
  maxKeyBytes
)

/**
 * A name as a segment of a path. The server has decoded it, and a client would insert it as it is.
 *
 * @internal
 */
export const inPath = (name: Schema.Codec<string>): Schema.Codec<string> =>
  Schema.String.pipe(
    Schema.decodeTo(name, SchemaTransformation.transform({ decode: (text) => text, encode: encodeURIComponent }))
  )

/**
 * Returns why a name cannot be a segment of a path, if it cannot.
 *
 * @internal
 */
export const pathProblem = (name: string): string | undefined => {
  if (name === "." || name === "..") return "HTTP clients remove it from a path"
  return name.isWellFormed() ? undefined : "it has half of a surrogate pair, which a URL cannot hold"
}

/** A whole number in a path or a query. */
export const wholeNumber = (least: number, most: number, expected: string): Schema.Codec<number, string> =>
  Schema.NumberFromString.check(
    Schema.isInt({ message: expected }),
    Schema.isBetween({ minimum: least, maximum: most }, { message: expected })
  )

/** An optional parameter of a query. */
export const parameter = <A, I>(schema: Schema.Codec<A, I>, description: string) =>
  Schema.optionalKey(schema).annotate({ description })

/** The parameters of a query. */
export const query = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct(fields).annotate({ title: "query" })

/** The parameters of a path. */
export const segments = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  Schema.Struct(fields).annotate({ title: "path" })

const Millis = wholeNumber(1, 60_000, "a deadline is a whole number of milliseconds from 1 to 60000")

/** The consistency of a read. */
export const Level = Schema.Literals(["linearizable", "sequential", "stale"]).annotate({
  message: "a level is linearizable, sequential or stale"
})

/** The option of every request. */
export const Deadline = query({
  timeout: parameter(Millis, "the deadline in milliseconds; defaults to that of the node")
})

/** The options of a read. A write has no level. */
export const Reading = query({
  ...Deadline.fields,
  level: parameter(Level, "defaults to linearizable; stale answers at once from the local state")
})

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
  status(404, "the key has no value")
) {}

/** The request is invalid. Nothing was executed. */
export class BadRequest extends Schema.TaggedError<BadRequest>()(
  "BadRequest",
  { executed: Schema.Literal(false), message: Schema.String },
  status(400, "the request is wrong; nothing was executed")
) {}

/** The request has no valid token. */
export class Unauthorized extends Schema.TaggedError<Unauthorized>()(
  "Unauthorized",
  { executed: Schema.Literal(false), message: Schema.String },
  status(401, "a valid token is missing; nothing was executed")
) {}

/** The token does not permit the request. */
export class Forbidden extends Schema.TaggedError<Forbidden>()(
  "Forbidden",
  { executed: Schema.Literal(false), message: Schema.String },
  status(403, "the token does not permit it; nothing was executed")
) {}

/** The value is too large. Nothing was executed. */
export class TooLarge extends Schema.TaggedError<TooLarge>()(
  "TooLarge",
  { executed: Schema.Literal(false), limit: Schema.Number, message: Schema.String },
  status(413, "the value is too large; nothing was executed")
) {}

/** Nothing was executed, and nothing will be. */
export class NotExecuted extends Schema.TaggedError<NotExecuted>()(
  "Unavailable",
  { executed: Schema.Literal(false), reason: Schema.String, message: Schema.String },
  status(503, "nothing was executed, and nothing will be: try again, or use another node")
) {}

/** The outcome is unknown: the request may have been executed, or may still be. */
export class MaybeExecuted extends Schema.TaggedError<MaybeExecuted>()(
  "OutcomeUnknown",
  { executed: Schema.Literal("unknown"), reason: Schema.String, message: Schema.String },
  status(504, "it may have been executed, or may still be executed")
) {}

/** A route of the API. The server, the requests of the clients and the OpenAPI document are derived from it. */
export interface Route {
  readonly method: "DELETE" | "GET" | "POST" | "PUT"
  readonly url: `/${string}`
  readonly description?: string
  readonly path?: Schema.Codec<unknown, unknown>
  readonly urlParams?: Schema.Codec<unknown, unknown> & { readonly fields: object }
  /** The Schema of a body in JSON. */
  readonly payload?: Schema.Codec<unknown, unknown>
  /** The content type of any other body. */
  readonly takes?: string
  /** The Schemas of the results in JSON. */
  readonly successes: ReadonlyArray<Schema.Codec<unknown, unknown>>
  /** The content type of any other result. */
  readonly gives?: string
  /** Every route may also fail with `BadRequest`, `Unauthorized` and `Forbidden`. */
  readonly errors: ReadonlyArray<Schema.Codec<unknown, unknown>>
}

/** Routes that belong together, by their names. */
export interface Group {
  readonly description: string
  readonly routes: { readonly [name: string]: Route }
}

/** The type of a part of a route. It is `never` if the route lacks that part. */
export type PartOf<R extends Route, Part extends keyof Route> = Part extends keyof R
  ? TypeOf<R[Part] extends ReadonlyArray<infer One> ? One : R[Part]>
  : never

type TypeOf<S> = S extends { readonly Type: infer A } ? A : never
