/**
 * Leases: keys that end together when nobody renews them.
 *
 * The machine has no clock. One node measures the time since the last renewal, and orders the end of the lease by a
 * command, which names the number of renewals that the node has seen. If the lease was renewed meanwhile, it continues.
 *
 * @since 0.2.0
 */
import type { Counting } from "./Entries.js"

/**
 * @since 0.2.0
 * @category models
 */
export type LeaseRequest =
  | { readonly _tag: "Grant"; readonly ttl: number; readonly owner?: string | undefined }
  | { readonly _tag: "Renew"; readonly lease: number }
  | { readonly _tag: "Revoke"; readonly lease: number }
  | { readonly _tag: "Expire"; readonly lease: number; readonly renewals: number }

/**
 * The result of a request: the lease, and the keys that have ended with it.
 *
 * @since 0.2.0
 * @category models
 */
export interface Leased {
  /** The revision of the command that granted the lease. */
  readonly lease: number
  /** In seconds. */
  readonly ttl: number
  readonly ended: ReadonlyArray<string>
}

/**
 * Executes a request for a lease, and changes the store. Returns "LeaseNotFound" if the lease has ended. `revision` is
 * the number of the command, and becomes the id of a granted lease.
 *
 * @since 0.2.0
 * @category semantics
 */
export const lease = (store: Counting, request: LeaseRequest, revision: number): Leased | "LeaseNotFound" => {
  if (request._tag === "Grant") {
    store.hold(revision, request.ttl, request.owner)
    return { lease: revision, ttl: request.ttl, ended: [] }
  }
  const { lease } = request
  const held = store.lease(lease)
  if (held === undefined) return "LeaseNotFound"
  const { renewals, ttl } = held
  if (request._tag === "Renew") store.renew(lease)
  const isOver = request._tag === "Revoke" || (request._tag === "Expire" && request.renewals === renewals)
  return { lease, ttl, ended: isOver ? store.end(lease) : [] }
}
