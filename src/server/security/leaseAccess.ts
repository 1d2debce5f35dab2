/**
 * Decides who may use a lease: renew it, end it, attach a key to it, or claim or release a lock with it.
 *
 * Its owner may, and so may an administrator. Another token must be allowed to write all keys of the lease, and a lease
 * with an owner must have some. The owner is the name of a token, so a lease outlives the replacement of the secret.
 */
import * as Effect from "effect/Effect"
import * as Api from "../../cluster/contract/api.js"
import type { Token, Tokens } from "../../cluster/http/tokens.js"
import { permits } from "../../cluster/http/tokens.js"
import { EntryStore } from "../../protocols/key-value/Entries.js"
import type { Store } from "../../protocols/key-value/KeyValue.js"
import type { ProposeOptions } from "../../services/consensus/ReplicatedStateMachine.js"
import { grantTo } from "../../services/key-value/internal/leases.js"
import type { KeyValueService, Leased } from "../../services/key-value/KeyValue.js"
import { LeaseNotFound } from "../../services/key-value/KeyValue.js"
import { failure, notExecuted } from "../http/refusals.js"
import type { May } from "./access.js"

type Headers = Parameters<May>[0]

type Refusal = Api.Forbidden | Api.LeaseNotFound

export interface LeaseAccess {
  /** Grants a lease of `ttl` seconds to the client of a request. */
  readonly grant: (
    headers: Headers,
    ttl: number,
    options: ProposeOptions
  ) => Effect.Effect<Leased, Api.NotExecuted | Api.MaybeExecuted | Api.Forbidden>
  /** Fails unless the client of a request may use all of these leases. Call it before each write that names one. */
  readonly check: (
    headers: Headers,
    leases: ReadonlyArray<number | undefined>,
    options: ProposeOptions
  ) => Effect.Effect<void, Refusal | Api.NotExecuted>
}

/** Without tokens leases have no owners, and everybody may use them. */
export const leaseAccessOf = (store: KeyValueService, tokens: Tokens | undefined): LeaseAccess => {
  const writerOf = (headers: Headers): Effect.Effect<Token, Api.Forbidden> => {
    const token = tokens?.find(headers["authorization"])
    return token !== undefined && permits(token.grants, "write") ? Effect.succeed(token) : Effect.fail(noWriter)
  }
  return {
    grant: (headers, ttl, options) =>
      tokens === undefined
        ? Effect.mapError(store.leases.grant(ttl * 1_000, options), failure)
        : Effect.flatMap(
          writerOf(headers),
          ({ name }) => Effect.mapError(grantTo(store.replica, name, ttl, options), failure)
        ),
    check: (headers, named, { timeout }) => {
      const leases = [...new Set(named)].filter((lease) => lease !== undefined)
      if (tokens === undefined || leases.length === 0) return Effect.void
      return Effect.gen(function*() {
        const token = yield* writerOf(headers)
        if (permits(token.grants, "admin", "")) return
        const refusals = store.replica.read(
          (data, revision) => leases.flatMap((lease) => refusalOf(token, lease, data, revision) ?? []),
          { timeout }
        )
        const [refusal] = yield* Effect.mapError(refusals, notExecuted)
        if (refusal !== undefined) return yield* refusal
      })
    }
  }
}

const refusalOf = ({ grants, name }: Token, lease: number, store: Store, revision: number): Refusal | undefined => {
  // somebody else may get this number before the write is executed
  if (lease > revision) return new Api.LeaseNotFound({ executed: false, message: new LeaseNotFound({ lease }).message })
  if (!(store instanceof EntryStore)) return undefined
  const owner = store.lease(lease)?.owner
  if (owner === name) return undefined
  const keys = [...store.keysOf(lease)]
  return (owner === undefined || keys.length > 0) && keys.every(([key]) => permits(grants, "write", key))
    ? undefined
    : new Api.Forbidden({ executed: false, message: `lease ${lease} belongs to another token; nothing was executed` })
}

const noWriter = new Api.Forbidden({
  executed: false,
  message: "a token needs the role write for leases; nothing was executed"
})
