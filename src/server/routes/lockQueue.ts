/**
 * The queues of locks, as keys of the store.
 *
 * A claim to the lock `name` is the key `name/lease`, which ends with that lease. The oldest claim holds the lock, and
 * the revision that created it is the fencing token: claims are granted in their order, so tokens only grow. All of it
 * is in the store, so that it survives the loss of any member and a change of the leader.
 *
 * Ordinary keys may have such names too. The queue never changes, deletes or counts them (`claimMarks.ts`).
 *
 * A claim waits for the one before it, and not for the holder. So the end of a claim wakes a single other one.
 *
 * Source: `concurrency.Mutex` of etcd.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Microtask from "../../fibers/Microtask.js"
import { claimKey } from "../../protocols/key-value/Claims.js"
import type { Entry } from "../../protocols/key-value/Entries.js"
import { entryOf, EntryStore } from "../../protocols/key-value/Entries.js"
import type { Store } from "../../protocols/key-value/KeyValue.js"
import type {
  OutcomeUnknown,
  ProposeOptions,
  ReadLevel,
  ReadOptions,
  Unavailable
} from "../../services/consensus/ReplicatedStateMachine.js"
import { claimType, isClaim } from "../../services/key-value/internal/claimMarks.js"
import { cursorOf } from "../../services/key-value/internal/watch.js"
import type { KeyValueService } from "../../services/key-value/KeyValue.js"
import { LeaseNotFound } from "../../services/key-value/KeyValue.js"

/** A claim to a lock. */
export interface Claim {
  readonly lease: number
  /** The revision that created the claim. */
  readonly token: number
  readonly value: string
}

/** An ordinary key has the name that the claim of a lease needs. Nothing was executed. */
export class KeyTaken extends Data.TaggedError("KeyTaken")<{ readonly key: string }> {}

/** The number of free names in a row that `skipTaken` looks for. A client may use a few revisions for other things. */
const freeNames = 8

/** Maximum number of revisions that `skipTaken` skips at once. */
const maxSkipped = 1_024

const claimOf = (lease: number, { createRevision, value }: Entry): Claim => ({
  lease,
  token: createRevision!, // a store with leases counts
  value
})

/** Returns the claims to a lock, the holder first. */
const claimsOf = (store: Store, name: string): ReadonlyArray<Claim> =>
  store instanceof EntryStore
    ? [...store.claimants(name)].flatMap((lease) => {
      const entry = store.entry(claimKey(name, lease))
      return isClaim(entry, lease) ? [claimOf(lease, entry)] : []
    }).sort((one, other) => one.token - other.token)
    : []

/** The queues, as one member serves them. */
export class LockQueue {
  constructor(private readonly store: Pick<KeyValueService, "replica" | "transact">) {}

  /** Claims a lock. A lease that has a claim keeps it. After `KeyTaken`, try a new lease. */
  enter(
    name: string,
    lease: number,
    value: string,
    options?: ProposeOptions
  ): Effect.Effect<Claim, Unavailable | OutcomeUnknown | LeaseNotFound | KeyTaken> {
    const key = claimKey(name, lease)
    return Effect.flatMap(
      this.store.transact({
        compare: [{ key, target: "version", value: 0 }],
        success: [{ _tag: "Put", key, value, lease, contentType: claimType }],
        failure: [{ _tag: "Get", key }]
      }, options),
      ({ results: [first], revision }): Effect.Effect<Claim, KeyTaken> => {
        if (first?._tag !== "Get") return Effect.succeed({ lease, token: revision, value })
        return isClaim(first.entry, lease) ? Effect.succeed(claimOf(lease, first.entry)) : new KeyTaken({ key })
      }
    )
  }

  /**
   * Skips the next revisions, if ordinary keys have the names of their claims. The number of a lease is a revision, so
   * a client would otherwise try one lease for every few keys of a numbered series.
   */
  skipTaken(name: string, options?: ProposeOptions): Effect.Effect<void> {
    const taken = this.store.replica.read((store, revision) => {
      let count = 0
      for (let ahead = 1; ahead <= Math.min(count + freeNames, maxSkipped); ahead++) {
        if (store.has(claimKey(name, revision + ahead))) count = ahead
      }
      return count
    }, { level: "stale" })
    const skip = this.store.transact({}, options)
    return Effect.ignore( // it only saves time
      Effect.flatMap(taken, (count) => Effect.replicateEffect(skip, count, { concurrency: "unbounded", discard: true }))
    )
  }

  /** Withdraws a claim. Returns whether it was there. */
  leave(
    name: string,
    lease: number,
    options?: ProposeOptions
  ): Effect.Effect<boolean, Unavailable | OutcomeUnknown> {
    const key = claimKey(name, lease)
    const remove = ({ modRevision }: Entry) =>
      this.store.transact({
        compare: [{ key, target: "modRevision", value: modRevision! }], // a store with leases counts
        success: [{ _tag: "Delete", key }]
      }, options)
    return this.store.replica.read((store) => entryOf(store, key), options).pipe(
      Effect.flatMap((entry) =>
        isClaim(entry, lease) ? Effect.map(remove(entry), ({ succeeded }) => succeeded) : Effect.succeed(false)
      ),
      Effect.catchTag("LeaseNotFound", Effect.die) // only a Put needs a lease
    )
  }

  /** Returns the claims, the holder first. */
  look(name: string, options?: ReadOptions): Effect.Effect<ReadonlyArray<Claim>, Unavailable> {
    return this.store.replica.read((store) => claimsOf(store, name), options)
  }

  /** Waits until a lease holds the lock. */
  turn(name: string, lease: number): Effect.Effect<void, Unavailable | LeaseNotFound> {
    const step = (level: ReadLevel): Effect.Effect<void, Unavailable | LeaseNotFound> =>
      // the next look is linearizable: the lease may have ended while this member was cut off
      Effect.flatMap(this.next(name, lease, level), (isHeld) => isHeld ? Effect.void : step("linearizable"))
    return step("sequential")
  }

  /**
   * Returns true if the lease holds the lock. Otherwise it waits for a change of its claim or of the one before
   * it, and returns false.
   */
  private next(name: string, lease: number, level: ReadLevel): Effect.Effect<boolean, Unavailable | LeaseNotFound> {
    return Microtask.callback((resume) => {
      let forget = () => {}
      this.store.replica.unsafeRead(
        (store, revision) => {
          const claims = claimsOf(store, name)
          const at = claims.findIndex((one) => one.lease === lease)
          // registered at the revision that was read, so that no change is missed
          if (at > 0) {
            const keys = [claims[at - 1]!.lease, lease].map((one) => claimKey(name, one))
            const cursor = cursorOf(this.store.replica, revision + 1, { keys })
            const wake = (): void => {
              cursor.close()
              resume(again)
            }
            forget = cursor.listen(wake, wake) // after a gap, or if the member stops, it also reads again
          }
          return at
        },
        (outcome) => {
          if (Exit.isFailure(outcome)) resume(Effect.failCause(outcome.cause))
          else if (outcome.value < 0) resume(Effect.fail(new LeaseNotFound({ lease })))
          else if (outcome.value === 0) resume(held)
        },
        level
      )
      return Effect.sync(() => forget())
    })
  }
}

const held = Effect.succeed(true)
const again = Effect.succeed(false)
