/**
 * The leases of a key-value store: the requests of clients, and the end of leases.
 *
 * The leader ends a lease that was not renewed during its time to live. A new leader gives each lease its whole time
 * again, because it does not know when the lease was last renewed.
 *
 * @internal
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { Heap } from "../../../core/Heap.js"
import { clampedSeconds } from "../../../fibers/clamping.js"
import type { Terms } from "../../../protocols/key-value/Entries.js"
import { EntryStore } from "../../../protocols/key-value/Entries.js"
import type { Command, Result, Store } from "../../../protocols/key-value/KeyValue.js"
import type { Leased, LeaseRequest } from "../../../protocols/key-value/Leases.js"
import * as Durations from "../../../time/Durations.js"
import type { OutcomeUnknown, ProposeOptions, Replica, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { ClusterNode } from "../../internal/types.js"
import { LeaseNotFound } from "./transactions.js"

type StoreReplica = Replica<Store, Command, Result>

const ask = (
  replica: Pick<StoreReplica, "propose">,
  request: LeaseRequest,
  options?: ProposeOptions
): Effect.Effect<Leased, Unavailable | OutcomeUnknown | LeaseNotFound> =>
  Effect.flatMap(
    replica.propose({ _tag: "Lease", key: "", request }, options),
    ({ leased }): Effect.Effect<Leased, LeaseNotFound> =>
      leased === undefined || leased === "LeaseNotFound"
        ? Effect.fail(new LeaseNotFound({ lease: request._tag === "Grant" ? undefined : request.lease }))
        : Effect.succeed(leased)
  )

export interface Leases {
  /**
   * Creates a lease. Give its number as `lease` to a `Put` in a transaction: when the lease ends, the key is deleted.
   * `ttl` is rounded up to whole seconds, and at least 1 s. A lease may last up to a second longer, and starts again if
   * another node becomes the leader.
   */
  readonly grant: (
    ttl: Duration.Input,
    options?: ProposeOptions
  ) => Effect.Effect<Leased, Unavailable | OutcomeUnknown>
  /** Renews a lease, so that it lasts for its whole time to live from now on. */
  readonly keepAlive: (
    lease: number,
    options?: ProposeOptions
  ) => Effect.Effect<Leased, Unavailable | OutcomeUnknown | LeaseNotFound>
  /** Ends a lease, and deletes its keys. */
  readonly revoke: (
    lease: number,
    options?: ProposeOptions
  ) => Effect.Effect<Leased, Unavailable | OutcomeUnknown | LeaseNotFound>
}

export const leasesOf = (replica: Pick<StoreReplica, "propose">): Leases => ({
  grant: (ttl, options) => grantTo(replica, undefined, Math.max(1, Math.ceil(clampedSeconds(ttl))), options),
  keepAlive: (lease, options) => ask(replica, { _tag: "Renew", lease }, options),
  revoke: (lease, options) => ask(replica, { _tag: "Revoke", lease }, options)
})

/** Grants a lease of `ttl` seconds. */
export const grantTo = (
  replica: Pick<StoreReplica, "propose">,
  owner: string | undefined,
  ttl: number,
  options?: ProposeOptions
): Effect.Effect<Leased, Unavailable | OutcomeUnknown> =>
  Effect.catchTag(
    ask(replica, { _tag: "Grant", ttl, ...owner !== undefined && { owner } }, options),
    "LeaseNotFound",
    Effect.die // a new lease exists
  )

const lookMillis = 500

/** The most expiries that are proposed at once. They share commits, and leave most of `maxPending` to clients. */
const maxExpiring = 1_024

/** What the leader knows of a lease: the number of renewals, and the time at which it ends without another one. */
interface Term {
  readonly id: number
  readonly renewals: number
  readonly end: number
}

/** The leases of a store as their leader sees them. Looking at them takes time only for those that change or end. */
class Watched {
  private seen: Terms | undefined
  private readonly terms = new Map<number, Term>()
  private readonly ends = new Heap<Term>((a, b) => a.end < b.end)

  /** Returns the leases that were not renewed in time. They are returned again until the store has ended them. */
  late(store: Store, now: number): ReadonlyArray<Term> {
    if (!(store instanceof EntryStore)) return []
    for (const [name, { renewals, ttl }] of store.leases(this.seen)) {
      const id = Number(name)
      if (this.terms.get(id)?.renewals === renewals) continue
      const term = { id, renewals, end: now + 1_000 * ttl }
      this.terms.set(id, term)
      this.ends.push(term)
    }
    this.seen = store.leases()
    const late: Array<Term> = []
    for (let term = this.ends.peek(); term !== undefined && term.end <= now; term = this.ends.peek()) {
      this.ends.pop()
      if (this.terms.get(term.id) !== term) continue // it was renewed
      if (store.lease(term.id) === undefined) this.terms.delete(term.id)
      else late.push(term)
    }
    for (const term of late) this.ends.push(term)
    return late
  }
}

/** Ends the leases that were not renewed in time, while this node is the leader. */
export const expire = (replica: Pick<StoreReplica, "propose" | "read" | "status">): Effect.Effect<void> =>
  Effect.gen(function*() {
    const elapsed = yield* Durations.makeStopwatch
    // a backup delays the renewals, so the time of the leases stands still meanwhile
    let paused = 0
    const now = () => elapsed() - paused
    const backups = Option.getOrUndefined(yield* Effect.serviceOption(ClusterNode))?.backups
    const end = ({ id, renewals }: Term) => Effect.ignore(ask(replica, { _tag: "Expire", lease: id, renewals }))
    let watched = new Watched()
    for (;;) {
      yield* Effect.sleep(lookMillis)
      if (backups !== undefined) {
        const before = elapsed()
        paused += (yield* backups.unlessPaused(Effect.sync(elapsed))) - before
      }
      if ((yield* replica.status).role !== "leader") {
        watched = new Watched()
        continue
      }
      const look = replica.read((store) => watched.late(store, now()), { level: "stale" })
      const late = yield* Effect.orElseSucceed(look, () => [])
      if (late.length > 0) yield* Effect.forEach(late, end, { concurrency: maxExpiring, discard: true })
    }
  })
