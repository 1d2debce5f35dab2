/**
 * Replaces the hash function of Effect's `WebCrypto` service, with which it derives the ids and keys of workflows.
 *
 * @internal
 */
import type * as Context from "effect/Context"
import type { WebCrypto } from "effect/crypto/WebCrypto"

type Service = Context.Service.Shape<typeof WebCrypto>

/** Returns an object that differs from `real` in one member. The methods of WebCrypto need their own object as `this`. */
const withMember = <A extends object, K extends keyof A>(real: A, name: K, member: A[K]): A =>
  new Proxy(real, {
    get: (_, key) => {
      const found: unknown = key === name ? member : Reflect.get(real, key)
      return typeof found === "function" ? found.bind(real) : found
    }
  })

export const withDigest = (real: Service, digest: Service["subtle"]["digest"]): Service =>
  withMember(real, "subtle", withMember(real.subtle, "digest", digest))
