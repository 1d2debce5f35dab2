/**
 * The claims to locks. A claim of a lease to the lock `name` is the key `name/lease`, which ends with that lease.
 *
 * The index of the claims follows from the leases. Each member computes its own, and no snapshot has it.
 *
 * @since 0.2.0
 */
import type { Draft } from "../../core/PersistentMap.js"
import { PersistentMap } from "../../core/PersistentMap.js"

/**
 * The leases that claim a lock, by its name.
 *
 * @since 0.2.0
 * @category models
 */
export type Claims = PersistentMap<PersistentMap<true>>

/**
 * Returns the prefix of all claims to a lock.
 *
 * @since 0.2.0
 * @category accessors
 */
export const claimPrefix = (name: string): string => `${name}/`

/**
 * Returns the key of the claim that a lease has to a lock.
 *
 * @since 0.2.0
 * @category accessors
 */
export const claimKey = (name: string, lease: number): string => `${claimPrefix(name)}${lease}`

/**
 * Enters or removes a key of a lease, if it is a claim.
 *
 * @internal
 */
export const setClaim = (claims: Draft<PersistentMap<true>>, key: string, lease: string, isThere: boolean): void => {
  const end = `/${lease}`
  if (!key.endsWith(end)) return
  const name = key.slice(0, -end.length)
  const before = claims.get(name) ?? PersistentMap.empty<true>()
  const after = isThere ? before.set(lease, true) : before.delete(lease)
  if (after.size > 0) claims.set(name, after)
  else claims.delete(name)
}

/**
 * Returns the claims among the keys of all leases.
 *
 * @since 0.2.0
 * @category accessors
 */
export const claimsIn = (
  leases: Iterable<readonly [id: string, lease: { readonly keys: PersistentMap<true> }]>
): Claims => {
  const claims = PersistentMap.draft<PersistentMap<true>>(PersistentMap.empty())
  for (const [lease, { keys }] of leases) {
    for (const [key] of keys) setClaim(claims, key, lease, true)
  }
  return claims.finish()
}
