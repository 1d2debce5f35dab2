/**
 * A store that knows the revisions and the leases of its keys.
 *
 * A store begins as a plain map, and costs nothing more. The first transaction or lease makes it count. What was there
 * before has the revision of that moment.
 *
 * @since 0.2.0
 */
import type { Packer } from "../../core/internal/trie.js"
import type { Draft } from "../../core/PersistentMap.js"
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Claims } from "./Claims.js"
import { claimsIn, setClaim } from "./Claims.js"

/**
 * What the store knows about a key besides its value. The terms are those of etcd.
 *
 * @since 0.2.0
 * @category models
 */
export interface Details {
  /** The revision of the command that created the key. */
  readonly createRevision: number
  /** The revision of the last command that wrote the key. */
  readonly modRevision: number
  /** The number of writes since the key was created. */
  readonly version: number
  /** The lease with which the key ends. */
  readonly lease?: number | undefined
  readonly contentType?: string | undefined
  /** Set if the value holds bytes that are not UTF-8. */
  readonly encoding?: "base64" | undefined
}

/**
 * A key with its value. The details (`Details`) are absent as long as the store does not count.
 *
 * @since 0.2.0
 * @category models
 */
export interface Entry {
  readonly key: string
  readonly value: string
  readonly createRevision?: number | undefined
  readonly modRevision?: number | undefined
  readonly version?: number | undefined
  readonly lease?: number | undefined
  readonly contentType?: string | undefined
  readonly encoding?: "base64" | undefined
}

/**
 * @since 0.2.0
 * @category models
 */
export interface Lease {
  /** In seconds. */
  readonly ttl: number
  /** How often it was renewed. */
  readonly renewals: number
  readonly keys: PersistentMap<true>
  /**
   * The name of the token that requested the lease from `synod node`.
   *
   * @since 0.3.0
   */
  readonly owner?: string | undefined
}

/**
 * What a store knows if it counts.
 *
 * @since 0.2.0
 * @category models
 */
export interface Ledger {
  /** The revision of the command with which the store began to count. */
  readonly begun: number
  /** The details of the keys that were written since. */
  readonly details: PersistentMap<Details>
  readonly leases: PersistentMap<Lease>
}

/** A lease without its keys. */
type Term = Omit<Lease, "keys">

/**
 * Leases by id.
 *
 * @since 0.2.0
 * @category models
 */
export type Terms = Iterable<readonly [id: string, lease: Term]>

/**
 * A store that may know more about its keys than their values.
 *
 * @since 0.2.0
 * @category models
 */
export abstract class EntryStore extends PersistentMap<string> {
  /** @internal Whether the store has had a transaction or a lease. */
  get counts(): boolean {
    return true
  }
  abstract entry(key: string): Entry | undefined
  /** Returns a lease, unless it has ended. */
  abstract lease(id: number): Term | undefined
  /** Returns the leases by id. With its last result, it may omit those that have not changed. */
  abstract leases(since?: Terms): Terms
  /** Returns the keys of a lease. A lease that has ended has none. */
  abstract keysOf(lease: number): PersistentMap<true>
  /** Returns the leases that claim a lock (`Claims.ts`), in no order. */
  abstract claimants(name: string): Iterable<number>
}

/**
 * The values of a store that counts, with its ledger.
 *
 * @since 0.2.0
 * @category models
 */
export class CountingStore extends EntryStore {
  /** Computed when a lock is first looked at, and kept up to date from then on. */
  #claims: Claims | undefined

  constructor(values: PersistentMap<string>, readonly ledger: Ledger, claims?: Claims) {
    super(PersistentMap.rootOf(values), values.size)
    this.#claims = claims
  }

  /** @internal Returns the claims if they are known. */
  static claimsOf(store: CountingStore): Claims | undefined {
    return store.#claims
  }

  entry(key: string): Entry | undefined {
    const value = this.get(key)
    const { begun, details } = this.ledger
    return value === undefined ? undefined : { key, value, ...details.get(key) ?? uncounted(begun) }
  }

  lease(id: number): Lease | undefined {
    return this.ledger.leases.get(String(id))
  }

  leases(since?: Terms): Terms {
    const { leases } = this.ledger
    return since instanceof PersistentMap ? leases.changesSince(since) : leases
  }

  keysOf(lease: number): PersistentMap<true> {
    return this.lease(lease)?.keys ?? PersistentMap.empty()
  }

  *claimants(name: string): IterableIterator<number> {
    this.#claims ??= claimsIn(this.ledger.leases)
    for (const [lease] of this.#claims.get(name) ?? []) yield Number(lease)
  }
}

/**
 * Returns the ledger of a store in memory, or `undefined` if the store does not count.
 *
 * @since 0.2.0
 * @category accessors
 */
export const ledgerOf = (store: PersistentMap<string>): Ledger | undefined =>
  store instanceof CountingStore ? store.ledger : undefined

/**
 * Returns a key with its value and its details, or `undefined` if the store does not have the key.
 *
 * @since 0.2.0
 * @category accessors
 */
export const entryOf = (store: PersistentMap<string>, key: string): Entry | undefined => {
  if (store instanceof EntryStore) return store.entry(key)
  const value = store.get(key)
  return value === undefined ? undefined : { key, value }
}

const uncounted = (begun: number): Details => ({ createRevision: begun, modRevision: begun, version: 1 })

/**
 * A map while commands change it.
 *
 * @since 0.2.0
 * @category models
 */
export interface Table<A> {
  readonly get: (key: string) => A | undefined
  readonly set: (key: string, value: A) => void
  /** Returns whether the key was there. */
  readonly delete: (key: string) => boolean
}

/**
 * A store that counts, while commands change it. Its tables are in memory (`CountingDraft`) or on disk.
 *
 * @since 0.2.0
 * @category models
 */
export class Counting {
  constructor(
    private readonly begun: number,
    private readonly values: Table<string>,
    private readonly details: Table<Details>,
    private readonly leases: Table<Lease>
  ) {}

  get(key: string): string | undefined {
    return this.values.get(key)
  }

  entry(key: string): Entry | undefined {
    const value = this.values.get(key)
    return value === undefined ? undefined : { key, value, ...this.detailsOf(key) }
  }

  private detailsOf(key: string): Details {
    return this.details.get(key) ?? uncounted(this.begun)
  }

  put(key: string, value: string, revision: number, about?: Pick<Details, "contentType" | "encoding" | "lease">): void {
    // only a key that the store has can have details
    const known = this.details.get(key) ?? (this.values.get(key) === undefined ? undefined : uncounted(this.begun))
    this.detach(key, known?.lease)
    this.values.set(key, value)
    const createRevision = known?.createRevision ?? revision
    const version = (known?.version ?? 0) + 1
    this.details.set(
      key,
      about === undefined
        ? { createRevision, modRevision: revision, version }
        : { createRevision, modRevision: revision, version, ...about }
    )
    if (about?.lease === undefined) return
    const lease = this.lease(about.lease)
    if (lease === undefined) return
    this.leases.set(String(about.lease), { ...lease, keys: lease.keys.set(key, true) })
    this.onLease(key, about.lease, true)
  }

  /** Returns whether the key was there. */
  delete(key: string): boolean {
    this.detach(key, this.details.get(key)?.lease)
    this.details.delete(key)
    return this.values.delete(key)
  }

  private detach(key: string, id: number | undefined): void {
    if (id === undefined) return
    const lease = this.lease(id)
    if (lease !== undefined) this.leases.set(String(id), { ...lease, keys: lease.keys.delete(key) })
    this.onLease(key, id, false)
  }

  /** Called when a key gets a lease, and when it loses it. */
  protected onLease(_key: string, _lease: number, _isThere: boolean): void {}

  lease(id: number): Lease | undefined {
    return this.leases.get(String(id))
  }

  hold(id: number, ttl: number, owner?: string): void {
    this.leases.set(String(id), { ttl, renewals: 0, keys: PersistentMap.empty(), ...owner !== undefined && { owner } })
  }

  renew(id: number): void {
    const lease = this.lease(id)
    if (lease !== undefined) this.leases.set(String(id), { ...lease, renewals: lease.renewals + 1 })
  }

  /** Ends a lease, and returns the keys that end with it, in their order. */
  end(id: number): ReadonlyArray<string> {
    const keys = [...this.lease(id)?.keys ?? []].map(([key]) => key).sort()
    this.leases.delete(String(id))
    for (const key of keys) this.delete(key)
    return keys
  }
}

/**
 * How a large store keeps its entries as bytes. The content of the store does not depend on it.
 *
 * @internal
 */
export interface Packers {
  readonly values: Packer<string>
  readonly details: Packer<Details>
}

/**
 * A store in memory that counts, while commands change it.
 *
 * @since 0.2.0
 * @category models
 */
export class CountingDraft extends Counting {
  private readonly finished: () => CountingStore
  private readonly claims: Draft<PersistentMap<true>> | undefined

  /** `revision` is that of the next command. For `series` see `PersistentMap.draft`. */
  constructor(store: PersistentMap<string>, revision: number, series?: object, packers?: Packers) {
    const before = ledgerOf(store) ??
      { begun: revision, details: PersistentMap.empty<Details>(), leases: PersistentMap.empty<Lease>() }
    const [values, details, leases] = [
      PersistentMap.draft(store, series).packedBy(packers?.values),
      PersistentMap.draft(before.details, series).packedBy(packers?.details),
      PersistentMap.draft(before.leases)
    ]
    super(before.begun, values, details, leases)
    const known = store instanceof CountingStore ? CountingStore.claimsOf(store) : PersistentMap.empty<never>()
    const claims = this.claims = known && PersistentMap.draft<PersistentMap<true>>(known)
    this.finished = () => {
      const after = values.finish()
      const ledger = { begun: before.begun, details: details.finish(), leases: leases.finish() }
      return store instanceof CountingStore && after === store && ledger.details === before.details &&
          ledger.leases === before.leases
        ? store
        : new CountingStore(after, ledger, claims?.finish())
    }
  }

  protected override onLease(key: string, lease: number, isThere: boolean): void {
    if (this.claims !== undefined) setClaim(this.claims, key, String(lease), isThere)
  }

  finish(): CountingStore {
    return this.finished()
  }
}
