/** The routes for many keys of the store. */
import * as Effect from "effect/Effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Option from "effect/Option"
import * as Api from "../../cluster/contract/api.js"
import { maxEntries } from "../../cluster/contract/keys.js"
import type { Compacted, OutcomeUnknown, Unavailable } from "../../services/consensus/ReplicatedStateMachine.js"
import { contentOf } from "../../services/key-value/internal/bytes.js"
import type { KeyValueService, Leased, LeaseNotFound } from "../../services/key-value/KeyValue.js"
import type { Transaction } from "../http/refusals.js"
import {
  badRequest,
  failure,
  leaseOf,
  maxComparisonBytes,
  notExecuted,
  tooLarge,
  transactionOf
} from "../http/refusals.js"
import { bytes, text } from "../http/requestText.js"
import type { Handlers } from "../http/routing.js"
import type { May, Need } from "../security/access.js"
import { forbidden } from "../security/access.js"
import type { LeaseAccess } from "../security/leaseAccess.js"
import type { Source } from "./streams.js"
import { watch } from "./streams.js"

export const keysRoutes = (
  store: KeyValueService,
  maxValueBytes: number,
  source: Source,
  may: May,
  leases: LeaseAccess
): Handlers<typeof Api.keys> => ({
  list: ({ urlParams: { prefix = "", ...options } }) =>
    store.list(prefix, { ...options, limit: options.limit ?? maxEntries }).pipe(
      Effect.mapError((error) => error._tag === "Compacted" ? compacted(error) : notExecuted(error)),
      Effect.filterOrFail((page) => !page.more || options.limit !== undefined, ({ count }) => needsPages(count)),
      Effect.map((page) => new Api.Listed(page))
    ),
  watch: ({ request, urlParams }) => watch(source, request, urlParams),
  transact: ({ request, urlParams }) =>
    Effect.gen(function*() {
      const body = yield* text(request, maxComparisonBytes(maxValueBytes), maxValueBytes)
      const transaction = yield* Effect.fromResult(transactionOf(body, maxValueBytes))
      const needs = needsOf(transaction)
      // an empty transaction enters the log too, and makes the store keep revisions
      if (needs.length === 0 && !may(request.headers, "write")) return yield* denied
      if (!needs.every((need) => may(request.headers, ...need))) return yield* denied
      yield* leases.check(request.headers, leasesOf(transaction), urlParams)
      const transacted = yield* Effect.mapError(
        store.transact(transaction, urlParams),
        (error) => refusal(error, maxValueBytes)
      )
      // encoding by the Schema takes as long as the transaction
      return HttpServerResponse.jsonUnsafe(transacted satisfies typeof Api.Transacted.Encoded)
    }),
  getBytes: ({ path: { key }, urlParams }) =>
    Effect.gen(function*() {
      const found = yield* Effect.mapError(store.entry(key, urlParams), notExecuted)
      if (Option.isNone(found)) return yield* new Api.KeyNotFound({ key })
      if (!found.value.value.isWellFormed()) return yield* halfValue
      const { bytes, contentType = "" } = contentOf(found.value)
      return HttpServerResponse.uint8Array(bytes, {
        contentType: isHeader(contentType) ? contentType : "application/octet-stream",
        headers: inert
      })
    }),
  putBytes: ({ path: { key }, request, urlParams: { lease, ...options } }) =>
    Effect.gen(function*() {
      const body = yield* bytes(request, maxValueBytes)
      yield* leases.check(request.headers, [lease], options)
      const contentType = request.headers["content-type"]
      return new Api.Transacted(
        yield* Effect.mapError(
          store.putBytes(key, { bytes: body, contentType, lease }, options),
          (error) => refusal(error, maxValueBytes)
        )
      )
    }),
  grantLease: ({ request, urlParams }) =>
    Effect.gen(function*() {
      if (!may(request.headers, "write")) return yield* denied
      const { ttl } = yield* Effect.fromResult(leaseOf(yield* text(request, maxValueBytes, maxValueBytes)))
      return new Api.Leased(yield* leases.grant(request.headers, ttl, urlParams))
    }),
  keepAlive: ({ path: { lease }, request, urlParams }) =>
    Effect.andThen(
      leases.check(request.headers, [lease], urlParams),
      leased(store.leases.keepAlive(lease, urlParams))
    ),
  revokeLease: ({ path: { lease }, request, urlParams }) =>
    Effect.andThen(
      leases.check(request.headers, [lease], urlParams),
      leased(store.leases.revoke(lease, urlParams))
    )
})

export const denied = new Api.Forbidden({ executed: false, message: forbidden })

const compacted = ({ floor, message, wanted }: Compacted): Api.Compacted =>
  new Api.Compacted({
    wanted,
    floor,
    message: wanted > floor + 1 ? `revision ${wanted} is ahead of this node, which is at ${floor + 1}` : message
  })

const needsPages = (count: number) =>
  badRequest(
    `the ${count} keys with this prefix do not fit into one answer; add limit=1000, and while "more" is true, ask ` +
      "again with the revision of the first page and the last key as after"
  )

const halfValue = badRequest("this value has half of a surrogate pair, which UTF-8 cannot hold; read it as text")

/** What a transaction needs, whichever of its lists is executed. */
const needsOf = ({ compare = [], failure = [], success = [] }: Transaction): ReadonlyArray<Need> => [
  ...compare.map(({ key }): Need => ["read", key]),
  ...[...success, ...failure].map(({ _tag, key }): Need => [_tag === "Get" ? "read" : "write", key])
]

const leasesOf = ({ failure = [], success = [] }: Transaction): ReadonlyArray<number | undefined> =>
  [...success, ...failure].map((one) => one._tag === "Put" ? one.lease : undefined)

const noLease = ({ message }: LeaseNotFound): Api.LeaseNotFound => new Api.LeaseNotFound({ executed: false, message })

const leased = (request: Effect.Effect<Leased, LeaseNotFound | OutcomeUnknown | Unavailable>) =>
  Effect.mapBoth(request, {
    onFailure: (error) => error._tag === "LeaseNotFound" ? noLease(error) : failure(error),
    onSuccess: (result) => new Api.Leased(result)
  })

export const refusal = (error: LeaseNotFound | OutcomeUnknown | Unavailable, limit: number) => {
  if (error._tag === "LeaseNotFound") return noLease(error)
  return error._tag === "Unavailable" && error.reason === "TooLarge" ? tooLarge(limit, error.message) : failure(error)
}

/** A value is data: a browser that opens it runs nothing of it. */
const inert = { "content-security-policy": "sandbox; default-src 'none'", "x-content-type-options": "nosniff" }

const isHeader = (text: string): boolean => /^[\x20-\x7e]+$/.test(text)
