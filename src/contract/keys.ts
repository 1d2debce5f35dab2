/** The routes that concern many keys: listing and watching. */
import * as HttpApiEndpoint from "@effect/platform/HttpApiEndpoint"
import * as HttpApiGroup from "@effect/platform/HttpApiGroup"
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as OpenApi from "@effect/platform/OpenApi"
import * as Schema from "effect/Schema"
import {
  BadRequest,
  Deadline,
  entryFields,
  Key,
  KeyNotFound,
  MaybeExecuted,
  NotExecuted,
  Reading,
  says,
  TooLarge
} from "./terms.js"

const Revision = Schema.NumberFromString.pipe(Schema.int(), Schema.between(0, Number.MAX_SAFE_INTEGER)).annotations(
  says("a revision is a whole number")
)

const Limit = Schema.NumberFromString.pipe(Schema.int(), Schema.between(1, 10_000)).annotations(
  says("a limit is a whole number from 1 to 10000")
)

const optional = <A, I>(schema: Schema.Schema<A, I>, description: string) =>
  Schema.optionalWith(schema, { exact: true }).annotations({ description })

const Prefix = optional(Schema.String, "the keys that begin with it; all keys without it")

const Listing = Schema.Struct({
  ...Reading.fields,
  prefix: Prefix,
  after: optional(Schema.String, "the last key of the previous page; the listing continues after it"),
  limit: optional(Limit, "the largest number of entries; defaults to 1,000"),
  revision: optional(Revision, "the revision of the previous page")
}).annotations({ title: "query" })

const Watching = Schema.Struct({
  prefix: Prefix,
  key: optional(Schema.String, "a single key"),
  from: optional(Revision, "the first revision; defaults to the next one. The header Last-Event-ID has priority")
}).annotations({ title: "query" })

/** One page of a listing. All pages of a listing have the same revision and count. */
export class Listed extends Schema.Class<Listed>("Listed")({
  revision: Schema.Number,
  count: Schema.Number,
  more: Schema.Boolean,
  entries: Schema.Array(Schema.Struct(entryFields))
}) {}

/** The data of the event `change`. */
export const Change = Schema.Struct({
  revision: Schema.Number,
  events: Schema.Array(Schema.Union(
    Schema.TaggedStruct("Put", { key: Schema.String, value: Schema.String }),
    Schema.TaggedStruct("Delete", { key: Schema.String })
  ))
})

/** The data of the event `progress`. */
export const Progress = Schema.Struct({ revision: Schema.Number })

/** The revision is not kept any more. */
export class Compacted extends Schema.TaggedError<Compacted>()(
  "Compacted",
  { wanted: Schema.Number, floor: Schema.Number, message: Schema.String },
  HttpApiSchema.annotations({ status: 410, description: "the revision is no longer kept: list the keys again" })
) {}

const about = {
  lease: Schema.optional(Schema.Number),
  contentType: Schema.optional(Schema.String),
  encoding: Schema.optional(Schema.Literal("base64"))
}

/** Maximum number of operations in one list of a transaction, and of comparisons. */
export const maxOperations = 128

const Operations = Schema.optional(
  Schema.Array(Schema.Union(
    Schema.TaggedStruct("Get", { key: Key }),
    Schema.TaggedStruct("Delete", { key: Key }),
    Schema.TaggedStruct("Put", { key: Key, value: Schema.String, ...about })
  )).pipe(Schema.maxItems(maxOperations))
)

const is = Schema.optional(Schema.Literal("=", "!=", "<", ">"))

/** Comparisons, the operations if all of them hold, and those if one does not. */
export class Transaction extends Schema.Class<Transaction>("Transaction")({
  compare: Schema.optional(
    Schema.Array(Schema.Union(
      Schema.Struct({ key: Key, target: Schema.Literal("value"), is, value: Schema.String }),
      Schema.Struct({
        key: Key,
        target: Schema.Literal("createRevision", "modRevision", "version", "lease"),
        is,
        value: Schema.Number
      })
    )).pipe(Schema.maxItems(maxOperations))
  ),
  success: Operations,
  failure: Operations
}) {}

/** An executed transaction, with one result for each executed operation. */
export class Transacted extends Schema.Class<Transacted>("Transacted")({
  revision: Schema.Number,
  succeeded: Schema.Boolean,
  results: Schema.Array(Schema.Union(
    Schema.TaggedStruct("Get", { key: Schema.String, entry: Schema.optional(Schema.Struct(entryFields)) }),
    Schema.TaggedStruct("Delete", { key: Schema.String, existed: Schema.Boolean }),
    Schema.TaggedStruct("Put", { key: Schema.String })
  ))
}) {}

/** The time to live of a lease. */
export const Seconds = Schema.Int.pipe(Schema.between(1, 31_536_000)).annotations({
  message: () => "is a whole number of seconds from 1 to 31536000"
})

/** A new lease. */
export class LeaseOptions extends Schema.Class<LeaseOptions>("LeaseOptions")({ ttl: Seconds }) {}

/** A lease, and the keys that have ended with it. */
export class Leased extends Schema.Class<Leased>("Leased")({
  lease: Schema.Number,
  ttl: Schema.Number,
  ended: Schema.Array(Schema.String)
}) {}

/** A lease in a path or a query. */
export const LeaseId = Schema.NumberFromString.pipe(Schema.int(), Schema.between(1, Number.MAX_SAFE_INTEGER))
  .annotations(
    says("a lease is a whole number")
  )

const leasePath = Schema.Struct({ lease: LeaseId }).annotations({ title: "path" })
const keyPath = Schema.Struct({ key: Key }).annotations({ title: "path" })

const Writing = Schema.Struct({
  ...Deadline.fields,
  lease: optional(LeaseId, "the lease with which the key ends")
}).annotations({ title: "query" })

/** The lease has ended, or never existed. */
export class LeaseNotFound extends Schema.TaggedError<LeaseNotFound>()(
  "LeaseNotFound",
  { executed: Schema.Literal(false), message: Schema.String },
  HttpApiSchema.annotations({ status: 404, description: "the lease has ended or never existed; nothing was executed" })
) {}

/** The routes for many keys. */
export const keys = HttpApiGroup.make("keys")
  .annotate(OpenApi.Description, "Many keys of the store.")
  .add(
    HttpApiEndpoint.get("list", "/kv").setUrlParams(Listing)
      .annotate(
        OpenApi.Description,
        "The keys with a prefix, in order. Ask the same member for the next page within a minute, with `revision` and `after`."
      )
      .addSuccess(Listed).addError(Compacted).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.get("watch", "/watch").setUrlParams(Watching)
      .annotate(
        OpenApi.Description,
        "Server-sent events: `change` with the revision and its events, `progress` with the revision that was reached, and `compacted` or `unavailable`, which end the stream."
      )
      .addSuccess(HttpApiSchema.Text({ contentType: "text/event-stream" })).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.post("transact", "/txn").setUrlParams(Deadline).setPayload(Transaction)
      .annotate(
        OpenApi.Description,
        "Executes `success` if all comparisons hold, and `failure` otherwise, as one command."
      )
      .addSuccess(Transacted).addError(BadRequest).addError(TooLarge).addError(LeaseNotFound)
      .addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.get("getBytes", "/kv/:key/bytes").setPath(keyPath).setUrlParams(Reading)
      .annotate(OpenApi.Description, "The value alone, with the content type that it was written with.")
      .addSuccess(HttpApiSchema.Uint8Array()).addError(BadRequest).addError(KeyNotFound).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.put("putBytes", "/kv/:key/bytes").setPath(keyPath).setUrlParams(Writing)
      .setPayload(HttpApiSchema.Uint8Array())
      .annotate(OpenApi.Description, "The body is the value, whatever its bytes. Its content type is kept.")
      .addSuccess(Transacted).addError(BadRequest).addError(TooLarge).addError(LeaseNotFound)
      .addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.post("grantLease", "/leases").setUrlParams(Deadline).setPayload(LeaseOptions)
      .annotate(OpenApi.Description, "A lease of `ttl` seconds. Its keys end with it.")
      .addSuccess(Leased).addError(BadRequest).addError(TooLarge).addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.post("keepAlive", "/leases/:lease/keepalive").setPath(leasePath).setUrlParams(Deadline)
      .addSuccess(Leased).addError(LeaseNotFound).addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.del("revokeLease", "/leases/:lease").setPath(leasePath).setUrlParams(Deadline)
      .annotate(OpenApi.Description, "Ends the lease, and deletes its keys.")
      .addSuccess(Leased).addError(LeaseNotFound).addError(NotExecuted).addError(MaybeExecuted)
  )
