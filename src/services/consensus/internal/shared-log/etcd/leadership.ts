/**
 * Elections by a key that exists as long as the lease of its owner. Its revision is the term.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { campaign } from "../lease.js"
import type { Log } from "../types.js"
import { type EtcdClient, unavailable } from "./client.js"
import type { Keys } from "./keys.js"
import type { Method } from "./messages.js"
import { get, is, pairOf, put } from "./requests.js"

export const campaignFor = (client: EtcdClient, keys: Keys, millis: number): Log["campaign"] => (candidate) => {
  const leases = new Map<number, string>()
  const ask = <M extends Method>(method: M, message: object) =>
    Effect.catchTag(client.ask(method, message), "Unanswered", (error) => Effect.fail(unavailable(error)))
  const txn = (...[txn]: Parameters<EtcdClient["txn"]>) =>
    Effect.catchTag(client.txn(txn), "Unanswered", (error) => Effect.fail(unavailable(error)))
  const revoke = (lease: string) => Effect.ignore(ask("revoke", { ID: lease }))

  const acquire = Effect.gen(function*() {
    const holder = yield* txn({ success: [get(keys.leader)] })
    if (pairOf(holder, 0) !== undefined) return undefined
    const { ID: lease } = yield* ask("grant", { TTL: String(Math.ceil(millis / 1_000)) })
    const answer = yield* Effect.tapError(
      txn({
        compare: [is(keys.leader, undefined)],
        success: [put(keys.leader, candidate, lease)],
        failure: [get(keys.leader)]
      }),
      () => revoke(lease)
    )
    const found = pairOf(answer, 0)
    const term = answer.succeeded
      ? answer.revision
      : found?.lease === lease // an earlier try of this request was executed
      ? found.createRevision
      : undefined
    if (term === undefined) {
      yield* revoke(lease)
      return undefined
    }
    leases.set(term, lease)
    return term
  })

  return campaign({
    millis,
    acquire,
    renew: (term) => Effect.map(ask("keepAlive", { ID: leases.get(term) }), ({ TTL }) => Number(TTL ?? 0) > 0),
    release: (term) => revoke(leases.get(term)!)
  })
}
