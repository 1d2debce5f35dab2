/** The routes that concern many keys: listing and watching. */
import * as Schema from "effect/Schema"
import { status } from "./Annotations.js"
import type { Route } from "./terms.js"
import {
  BadRequest,
  Deadline,
  entryFields,
  Key,
  MaybeExecuted,
  NotExecuted,
  parameter,
  query,
  Reading,
  segments,
  TooLarge,
  wholeNumber
} from "./terms.js"

const Revision = wholeNumber(0, Number.MAX_SAFE_INTEGER, "a revision is a whole number")

/** Maximum number of entries in one answer. */
export const maxEntries = 10_000

const Limit = wholeNumber(1, maxEntries, `a limit is a whole number from 1 to ${maxEntries}`)

const Prefix = parameter(Schema.String, "the keys that begin with it; all keys without it")

const Listing = query({
  ...Reading.fields,
  prefix: Prefix,
  after: parameter(Schema.String, "the last key of the previous page; the listing continues after it"),
  limit: parameter(Limit, "the largest number of entries; without it the answer has all keys, or is a refusal"),
  revision: parameter(Revision, "the revision of the previous page")
})

/** The query of a watch. */
export const Watching = query({
  prefix: Prefix,
  key: parameter(Schema.String, "a single key"),
  from: parameter(Revision, "the first revision; defaults to the next one. The header Last-Event-ID has priority")
})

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
  events: Schema.Array(Schema.Union([
    Schema.TaggedStruct("Put", { key: Schema.String, value: Schema.String }),
    Schema.TaggedStruct("Delete", { key: Schema.String })
  ]))
})

/** The data of the event `progress`. */
export const Progress = Schema.Struct({ revision: Schema.Number })

/** The revision is not kept any more. */
export class Compacted extends Schema.TaggedError<Compacted>()(
  "Compacted",
  { wanted: Schema.Number, floor: Schema.Number, message: Schema.String },
  status(410, "the revision is no longer kept: list the keys again")
) {}

const about = {
  lease: Schema.optional(Schema.Number),
  contentType: Schema.optional(Schema.String),
  encoding: Schema.optional(Schema.Literal("base64"))
}

/** Maximum number of operations in one list of a transaction, and of comparisons. */
export const maxOperations = 128

const Operations = Schema.optional(
  Schema.Array(Schema.Union([
    Schema.TaggedStruct("Get", { key: Key }),
    Schema.TaggedStruct("Delete", { key: Key }),
    Schema.TaggedStruct("Put", { key: Key, value: Schema.String, ...about })
  ])).check(Schema.isMaxLength(maxOperations))
)

const is = Schema.optional(Schema.Literals(["=", "!=", "<", ">"]))

/** Comparisons, the operations if all of them hold, and those if one does not. */
export class Transaction extends Schema.Class<Transaction>("Transaction")({
  compare: Schema.optional(
    Schema.Array(Schema.Union([
      Schema.Struct({ key: Key, target: Schema.Literal("value"), is, value: Schema.String }),
      Schema.Struct({
        key: Key,
        target: Schema.Literals(["createRevision", "modRevision", "version", "lease"]),
        is,
        value: Schema.Number
      })
    ])).check(Schema.isMaxLength(maxOperations))
  ),
  success: Operations,
  failure: Operations
}) {}

/** An executed transaction, with one result for each executed operation. */
export class Transacted extends Schema.Class<Transacted>("Transacted")({
  revision: Schema.Number,
  succeeded: Schema.Boolean,
  results: Schema.Array(Schema.Union([
    Schema.TaggedStruct("Get", { key: Schema.String, entry: Schema.optional(Schema.Struct(entryFields)) }),
    Schema.TaggedStruct("Delete", { key: Schema.String, existed: Schema.Boolean }),
    Schema.TaggedStruct("Put", { key: Schema.String })
  ]))
}) {}

/** The time to live of a lease. */
export const Seconds = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 31_536_000 })).annotate({
  message: "is a whole number of seconds from 1 to 31536000"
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
export const LeaseId = wholeNumber(1, Number.MAX_SAFE_INTEGER, "a lease is a whole number")

/** The query of a write of bytes. */
export const Writing = query({
  ...Deadline.fields,
  lease: parameter(LeaseId, "the lease with which the key ends")
})

/** The lease has ended, or never existed. */
export class LeaseNotFound extends Schema.TaggedError<LeaseNotFound>()(
  "LeaseNotFound",
  { executed: Schema.Literal(false), message: Schema.String },
  status(404, "the lease has ended or never existed; nothing was executed")
) {}

const onLease = {
  path: segments({ lease: LeaseId }),
  urlParams: Deadline,
  successes: [Leased],
  errors: [LeaseNotFound, NotExecuted, MaybeExecuted]
} as const

/** The routes for keys and leases that `synod/client` calls. */
export const keyRoutes = {
  list: {
    method: "GET",
    url: "/kv",
    urlParams: Listing,
    successes: [Listed],
    errors: [BadRequest, Compacted, NotExecuted]
  },
  transact: {
    method: "POST",
    url: "/txn",
    urlParams: Deadline,
    payload: Transaction,
    successes: [Transacted],
    errors: [BadRequest, TooLarge, LeaseNotFound, NotExecuted, MaybeExecuted]
  },
  grantLease: {
    method: "POST",
    url: "/leases",
    urlParams: Deadline,
    payload: LeaseOptions,
    successes: [Leased],
    errors: [BadRequest, TooLarge, NotExecuted, MaybeExecuted]
  },
  keepAlive: { ...onLease, method: "POST", url: "/leases/:lease/keepalive" },
  revokeLease: { ...onLease, method: "DELETE", url: "/leases/:lease" }
} as const satisfies Record<string, Route>
