/**
 * The codecs of transactions and leases, and of their results. The store keeps revisions of single keys for them. Their
 * layouts never change: a different layout needs a new kind of command.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { Codec } from "../../../network/Codec.js"
import { fromSchema } from "../../../network/Codec.js"
import type { Leased, LeaseRequest } from "../../../protocols/key-value/Leases.js"
import type { Transacted, Transaction } from "../../../protocols/key-value/Transaction.js"

const { Array, Boolean, Number, String, Struct, TaggedStruct, optional } = Schema

const about = {
  lease: optional(Number),
  contentType: optional(String),
  encoding: optional(Schema.Literal("base64"))
}
const is = optional(Schema.Literals(["=", "!=", "<", ">"]))

const operations = optional(Array(Schema.Union([
  TaggedStruct("Get", { key: String }),
  TaggedStruct("Delete", { key: String }),
  TaggedStruct("Put", { key: String, value: String, ...about })
])))

const transactionSchema: Schema.Codec<Transaction> = Struct({
  compare: optional(Array(Schema.Union([
    Struct({ key: String, target: Schema.Literal("value"), is, value: String }),
    Struct({
      key: String,
      target: Schema.Literals(["createRevision", "modRevision", "version", "lease"]),
      is,
      value: Number
    })
  ]))),
  success: operations,
  failure: operations
})

/** @internal */
export const transaction: Codec<Transaction> = fromSchema(transactionSchema)

const entry = Struct({
  key: String,
  value: String,
  createRevision: optional(Number),
  modRevision: optional(Number),
  version: optional(Number),
  ...about
})

const transactedSchema: Schema.Codec<Transacted | "TooLarge" | "LeaseNotFound"> = Schema.Union([
  Schema.Literals(["TooLarge", "LeaseNotFound"]),
  Struct({
    revision: Number,
    succeeded: Boolean,
    results: Array(Schema.Union([
      TaggedStruct("Get", { key: String, entry: optional(entry) }),
      TaggedStruct("Delete", { key: String, existed: Boolean }),
      TaggedStruct("Put", { key: String })
    ]))
  })
])

/** @internal */
export const transacted: Codec<Transacted | "TooLarge" | "LeaseNotFound"> = fromSchema(transactedSchema)

const requestSchema: Schema.Codec<LeaseRequest> = Schema.Union([
  TaggedStruct("Grant", { ttl: Number }),
  TaggedStruct("Renew", { lease: Number }),
  TaggedStruct("Revoke", { lease: Number }),
  TaggedStruct("Expire", { lease: Number, renewals: Number })
])

/** @internal */
export const leaseRequest: Codec<LeaseRequest> = fromSchema(requestSchema)

const leasedSchema: Schema.Codec<Leased | "LeaseNotFound"> = Schema.Union([
  Schema.Literal("LeaseNotFound"),
  Struct({ lease: Number, ttl: Number, ended: Array(String) })
])

/** @internal */
export const leased: Codec<Leased | "LeaseNotFound"> = fromSchema(leasedSchema)

/** @internal */
export const firstKeyOf = ({ compare, failure, success }: Transaction): string =>
  (compare?.[0] ?? success?.[0] ?? failure?.[0])?.key ?? ""
