/**
 * The data of a key-value store on disk. They have the methods of a store in memory.
 *
 * @internal
 */
import type { Digest } from "../../core/Canonical.js"
import { PersistentMap } from "../../core/PersistentMap.js"
import { claimKey, claimPrefix } from "../../protocols/key-value/Claims.js"
import type { Details, Entry, Lease, Table, Terms } from "../../protocols/key-value/Entries.js"
import { Counting, EntryStore } from "../../protocols/key-value/Entries.js"
import type { Command, Result } from "../../protocols/key-value/KeyValue.js"
import { count, execute } from "../../protocols/key-value/KeyValue.js"
import type { DiskMap, ReadonlyDiskMap } from "../DiskMap.js"

const inJson = <A>(map: DiskMap): Table<A> => ({
  get: (key) => {
    const text = map.get(key)
    return text === undefined ? undefined : JSON.parse(text) as A // written by `set`
  },
  set: (key, value) => map.set(key, JSON.stringify(value)),
  delete: (key) => map.delete(key)
})

type Saved = Pick<Lease, "renewals" | "ttl"> & { readonly keys: ReadonlyArray<readonly [string, true]> }

const leasesOf = (map: DiskMap): Table<Lease> => {
  const saved = inJson<Saved>(map)
  return {
    get: (id) => {
      const lease = saved.get(id)
      return lease && { ...lease, keys: PersistentMap.from(lease.keys) }
    },
    set: (id, lease) => saved.set(id, { ...lease, keys: lease.keys.toJSON() }),
    delete: saved.delete
  }
}

/** Runs `use` with a table that reads each row once, and writes it once at the end. */
const buffered = <A, R>(table: Table<A>, use: (table: Table<A>) => R): R => {
  const rows = new Map<string, A | undefined>()
  const changed = new Set<string>()
  const get = (key: string): A | undefined => {
    if (!rows.has(key)) rows.set(key, table.get(key))
    return rows.get(key)
  }
  const set = (key: string, row: A | undefined): void => {
    rows.set(key, row)
    changed.add(key)
  }
  const result = use({
    get,
    set,
    delete: (key) => {
      const wasThere = get(key) !== undefined
      set(key, undefined)
      return wasThere
    }
  })
  for (const key of changed) {
    const row = rows.get(key)
    if (row === undefined) table.delete(key)
    else table.set(key, row)
  }
  return result
}

const [begunTable, detailsTable, leasesTable] = ["begun", "details", "leases"] as const

/** The tables that commands change. */
export const tablesOf = (map: DiskMap): Tables => ({
  begun: map.table(begunTable),
  values: map,
  details: inJson<Details>(map.table(detailsTable)),
  leases: leasesOf(map.table(leasesTable))
})

export interface Tables {
  /** Has one entry with an empty key: the revision from which the store keeps revisions of single keys. */
  readonly begun: Table<string>
  readonly values: Table<string>
  readonly details: Table<Details>
  readonly leases: Table<Lease>
}

/** A store, or a version of it. */
interface Readable extends ReadonlyDiskMap {
  readonly table: (name: string) => ReadonlyDiskMap
}

/** Returns the revision from which the store keeps revisions of single keys, or `undefined` if it does not. */
export const begunOf = (map: Readable): number | undefined => {
  const begun = map.table(begunTable).get("")
  return begun === undefined ? undefined : Number(begun)
}

/** Returns the leases by id: all, or those of `ids` that exist. */
export function* leasesIn(map: Readable, ids?: Iterable<string>): Generator<readonly [string, Saved]> {
  const table = map.table(leasesTable)
  const rows = ids === undefined ? table.entries() : Array.from(ids, (id) => [id, table.get(id)] as const)
  for (const [id, row] of rows) if (row !== undefined) yield [id, JSON.parse(row) as Saved] // written by `inJson`
}

/** Returns a key with its details, if the store keeps them. */
export const entryIn = (map: Readable, key: string, value = map.get(key)): Entry | undefined => {
  if (value === undefined) return undefined
  const revision = begunOf(map)
  if (revision === undefined) return { key, value }
  const details = map.table(detailsTable).get(key)
  return {
    key,
    value,
    ...details === undefined
      ? { createRevision: revision, modRevision: revision, version: 1 }
      : JSON.parse(details) as Details // written by `inJson`
  }
}

/** A store remembers at most this number of changed leases. Beyond it, `leases` returns all of them. */
const maxChanged = 65_536

export class DiskStore extends EntryStore {
  /** The last result of `leases`, and the leases that were written since. */
  private listed: { readonly terms: Terms; readonly changed: Set<string> } | undefined

  constructor(readonly map: DiskMap) {
    super(undefined, 0)
    Object.defineProperty(this, "size", { get: () => map.size })
  }

  override get(key: string): string | undefined {
    return this.map.get(key)
  }

  override has(key: string): boolean {
    return this.map.has(key)
  }

  entry(key: string): Entry | undefined {
    return entryIn(this.map, key)
  }

  lease(id: number): Lease | undefined {
    return leasesOf(this.map.table(leasesTable)).get(String(id))
  }

  leases(since?: Terms): Terms {
    const { listed, map } = this
    const ids = listed !== undefined && listed.terms === since ? listed.changed : undefined
    const terms = { [Symbol.iterator]: () => leasesIn(map, ids) }
    this.listed = { terms, changed: new Set() }
    return terms
  }

  keysOf(lease: number): PersistentMap<true> {
    return this.lease(lease)?.keys ?? PersistentMap.empty()
  }

  /** Reads the keys of the lock that begin like a claim: with a digit, and not with 0. */
  *claimants(name: string): IterableIterator<number> {
    const prefix = claimPrefix(name)
    for (const [key] of this.map.entries({ prefix, after: `${prefix}0` })) {
      if (key > `${prefix}:`) return
      const lease = Number(key.slice(prefix.length))
      if (key === claimKey(name, lease) && this.entry(key)?.lease === lease) yield lease
    }
  }

  override *[Symbol.iterator](): IterableIterator<readonly [string, string]> {
    yield* this.map.entries()
  }

  override toJSON(): ReadonlyArray<readonly [string, string]> {
    return [...this.map.entries()]
  }

  /** Returns a copy in memory, with this entry. */
  override set(key: string, value: string): PersistentMap<string> {
    return PersistentMap.from(this.map.entries()).set(key, value)
  }

  /** Returns a copy in memory, without this key. */
  override delete(key: string): PersistentMap<string> {
    return PersistentMap.from(this.map.entries()).delete(key)
  }

  override *digest(add: (value: string, into: Digest) => Iterable<void> | void, into: Digest): IterableIterator<void> {
    yield* PersistentMap.from(this.map.entries()).digest(add, into)
  }

  /** Executes a command, as a store in memory does. */
  execute(command: Command, revision: number): Result {
    const { map } = this
    const begun = map.table(begunTable)
    if (!begun.has("")) {
      const result = execute(map, command)
      if (result !== undefined) return result
      begun.set("", String(revision))
    }
    const { details, leases, values } = tablesOf(map)
    const since = Number(begun.get(""))
    // the row of a lease has all its keys, and each put of a transaction may change it
    return buffered(
      this.noting(leases),
      (leases) => count(new Counting(since, values, details, leases), command, revision)
    )
  }

  /** Notes the leases that are written. */
  private noting(leases: Table<Lease>): Table<Lease> {
    const set = (id: string, lease: Lease): void => {
      if (this.listed?.changed.size === maxChanged) this.listed = undefined
      this.listed?.changed.add(id)
      leases.set(id, lease)
    }
    return { ...leases, set }
  }
}
