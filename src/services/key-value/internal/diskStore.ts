/**
 * The data of a key-value store on disk. They have the methods of a store in memory.
 *
 * @internal
 */
import type { Digest } from "../../../core/Canonical.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { claimKey, claimPrefix } from "../../../protocols/key-value/Claims.js"
import type { Details, Entry, Lease, Table, Terms } from "../../../protocols/key-value/Entries.js"
import { Counting, EntryStore } from "../../../protocols/key-value/Entries.js"
import type { Command, Result } from "../../../protocols/key-value/KeyValue.js"
import { count, execute } from "../../../protocols/key-value/KeyValue.js"
import type { DiskMap, ReadonlyDiskMap } from "../../consensus/internal/replica/disk/mapTypes.js"
import type { Row } from "./diskRows.js"
import { Buffered, detailsIn, detailsOf, encodeRow, valueIn, valuesOf } from "./diskRows.js"

/** Reads what `inJson` has written. */
const parsed = <A>(text: string | undefined): A | undefined => text === undefined ? undefined : JSON.parse(text) as A

const inJson = <A>(map: DiskMap): Table<A> => ({
  get: (key) => parsed(map.get(key)),
  set: (key, value) => map.set(key, JSON.stringify(value)),
  delete: (key) => map.delete(key)
})

type Saved = Omit<Lease, "keys"> & { readonly keys: ReadonlyArray<readonly [string, true]> }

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

/** The table of details is only read. It has those that were written apart from their values. */
const [begunTable, detailsTable, leasesTable] = ["begun", "details", "leases"] as const

const rowIn = (map: Readable, key: string, text: string): Row => ({
  value: valueIn(text),
  details: detailsIn(text) ?? parsed<Details>(map.table(detailsTable).get(key))
})

const rowsOf = (map: DiskMap): Table<Row> => ({
  get: (key) => {
    const text = map.get(key)
    return text === undefined ? undefined : rowIn(map, key, text)
  },
  set: (key, { details, value }) => map.set(key, encodeRow(value, details)),
  delete: map.delete
})

/** The tables that commands change. */
export const tablesOf = (map: DiskMap): Tables => ({
  begun: map.table(begunTable),
  values: valuesOf(rowsOf(map)),
  details: detailsOf(rowsOf(map)),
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

/** Returns how to make the entry of a row. It has details if the store keeps them. */
export const entriesIn = (map: Readable): (key: string, text: string) => Entry => {
  const revision = begunOf(map)
  if (revision === undefined) return (key, text) => ({ key, value: valueIn(text) })
  return (key, text) => {
    const { details = { createRevision: revision, modRevision: revision, version: 1 }, value } = rowIn(map, key, text)
    return { key, value, ...details }
  }
}

/** A store remembers at most this number of changed leases. Beyond it, `leases` returns all of them. */
const maxChanged = 65_536

export class DiskStore extends EntryStore {
  /** The last result of `leases`, and the leases that were written since. */
  private listed: { readonly terms: Terms; readonly changed: Set<string> } | undefined

  private readonly begun: DiskMap
  private readonly rows: Table<Row>
  private readonly leaseRows: Table<Lease>
  /** The values of a store that keeps no details. A put reads nothing. */
  private readonly plain: Table<string>

  constructor(readonly map: DiskMap) {
    super(undefined, 0)
    this.begun = map.table(begunTable)
    this.rows = rowsOf(map)
    this.leaseRows = this.noting(leasesOf(map.table(leasesTable)))
    this.plain = {
      get: (key) => this.get(key),
      set: (key, value) => map.set(key, encodeRow(value)),
      delete: map.delete
    }
    Object.defineProperty(this, "size", { get: () => map.size })
  }

  override get(key: string): string | undefined {
    const text = this.map.get(key)
    return text === undefined ? undefined : valueIn(text)
  }

  override has(key: string): boolean {
    return this.map.has(key)
  }

  entry(key: string): Entry | undefined {
    const text = this.map.get(key)
    return text === undefined ? undefined : entriesIn(this.map)(key, text)
  }

  lease(id: number): Lease | undefined {
    return this.leaseRows.get(String(id))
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

  override get counts(): boolean {
    return this.begun.get("") !== undefined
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
    for (const [key, text] of this.map.entries()) yield [key, valueIn(text)]
  }

  override toJSON(): ReadonlyArray<readonly [string, string]> {
    return [...this]
  }

  /** Returns a copy in memory, with this entry. */
  override set(key: string, value: string): PersistentMap<string> {
    return PersistentMap.from(this).set(key, value)
  }

  /** Returns a copy in memory, without this key. */
  override delete(key: string): PersistentMap<string> {
    return PersistentMap.from(this).delete(key)
  }

  override *digest(add: (value: string, into: Digest) => Iterable<void> | void, into: Digest): IterableIterator<void> {
    yield* PersistentMap.from(this).digest(add, into)
  }

  /** Executes a command, as a store in memory does. */
  execute(command: Command, revision: number): Result {
    const begun = this.begun.get("")
    if (begun === undefined) {
      const result = execute(this.plain, command)
      if (result !== undefined) return result
      this.begun.set("", String(revision))
    }
    // the row of a lease has all its keys, and each put of a transaction may change it
    const [rows, leases] = [new Buffered(this.rows), new Buffered(this.leaseRows)]
    const counting = new Counting(Number(begun ?? revision), valuesOf(rows), detailsOf(rows), leases)
    const result = count(counting, command, revision)
    rows.flush()
    leases.flush()
    return result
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
