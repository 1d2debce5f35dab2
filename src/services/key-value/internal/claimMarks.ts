/**
 * Distinguishes claims to locks from ordinary keys, by their content type. A key `name/LEASE` with that lease is:
 *
 * - a claim, if it has the content type `claimType`;
 * - a claim of format 2, if it has no content type;
 * - an ordinary key otherwise. Each transaction gives such a key a content type.
 *
 * @internal
 */
import { claimKey } from "../../../protocols/key-value/Claims.js"
import type { Entry } from "../../../protocols/key-value/Entries.js"
import type { Operation, Transaction } from "../../../protocols/key-value/Transaction.js"

export const claimType = "application/vnd.synod.claim"

/** Whether an entry is the claim of a lease. Its key must be `name/LEASE`. */
export const isClaim = (entry: Entry | undefined, lease: number): entry is Entry =>
  entry?.lease === lease && (entry.contentType ?? claimType) === claimType

/** Gives a content type to each key that would otherwise count as a claim. */
export const withoutClaims = (transaction: Transaction): Transaction => {
  const { failure, success } = transaction
  return {
    ...transaction,
    ...success?.some(resemblesClaim) && { success: success.map(asOrdinary) },
    ...failure?.some(resemblesClaim) && { failure: failure.map(asOrdinary) }
  }
}

const resemblesClaim = (one: Operation): boolean =>
  one._tag === "Put" && one.lease !== undefined && one.contentType === undefined &&
  one.key.endsWith(claimKey("", one.lease))

/** HTTP serves a value without a content type with this one. */
const asOrdinary = (one: Operation): Operation =>
  one._tag === "Put" && resemblesClaim(one) ? { ...one, contentType: "application/octet-stream" } : one
