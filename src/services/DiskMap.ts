/**
 * Strings by key, on disk, in the order of the keys. It is the data of `DiskState` machines and of
 * `DiskKeyValue.layer`, and is kept in LMDB. It needs the package `lmdb`.
 *
 * Cost: a change is collected in memory, and written to disk with others in the background. A read that finds its page
 * in the page cache of the operating system takes about a microsecond. Otherwise it waits for the disk, and the event
 * loop waits with it.
 *
 * Damage: each row has a checksum. A read that finds damage throws `StorageCorrupt`, and the node stops using the state.
 *
 * Limits: an encoded key has at most 1,900 bytes. `set` refuses a longer one with a `RangeError`, and reads do not find it.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import type { Engine } from "./DiskState.js"
import { openLmdb } from "./internal/replica/disk/lmdb/map.js"
import { tableOf } from "./internal/replica/disk/tables.js"

/**
 * The part of a map to read.
 *
 * @since 0.1.0
 * @category models
 */
export interface Range {
  /** Only keys with this prefix. */
  readonly prefix?: string | undefined
  /** Only keys behind this one. */
  readonly after?: string | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface ReadonlyDiskMap {
  /** Number of keys. */
  readonly size: number
  readonly get: (key: string) => string | undefined
  readonly has: (key: string) => boolean
  /** Returns the number of keys with a prefix. It visits each of them, and so does `size`. */
  readonly count: (prefix?: string) => number
  /** Iterates in the order of the keys, by UTF-16 code units. Do not change the map meanwhile. You may stop at any entry. */
  readonly entries: (range?: Range) => IterableIterator<readonly [key: string, value: string]>
}

/**
 * A version of a map that does not change. The disk reclaims no space until it is closed. LMDB has room for 126 open
 * versions of different commits, including those of listings and copies. One more is a failure of the storage.
 *
 * @since 0.1.0
 * @category models
 */
export interface DiskMapVersion extends ReadonlyDiskMap {
  readonly table: (name: string) => ReadonlyDiskMap
  /** Computes `count` in short steps, between which other work can run. */
  readonly counting: (prefix: string) => Generator<void, number>
  /** A version also closes when its node stops, or replaces its state by that of another member. Reads throw then. */
  readonly isOpen: () => boolean
  readonly close: () => void
}

/**
 * The map. It changes only while a command is applied.
 *
 * @since 0.1.0
 * @category models
 */
export interface DiskMap extends ReadonlyDiskMap {
  readonly set: (key: string, value: string) => void
  /** Deletes a key. Returns whether it was there. */
  readonly delete: (key: string) => boolean
  /** Returns another map of the same state. It changes in the same transactions. A name with U+0000 is a `RangeError`. */
  readonly table: (name: string) => DiskMap
  /** Returns the present version, with all tables, which later commands do not change. */
  readonly version: () => DiskMapVersion
}

/**
 * Keeps the map in LMDB.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import * as DiskMap from "synod/services/DiskMap"
 * import * as DiskState from "synod/services/DiskState"
 *
 * class Visits extends DiskState.Tag<Visits>()("Visits", {
 *   engine: DiskMap.engine,
 *   command: Schema.Struct({ page: Schema.String, user: Schema.String }),
 *   result: Schema.Int,
 *   apply: (visits, { page, user }) => {
 *     visits.set(`${page}/${user}`, "")
 *     return visits.count(`${page}/`) // the number of different users
 *   }
 * }) {}
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const engine: Engine<DiskMap> = {
  open: (folder) => Effect.map(openLmdb(folder), (state) => ({ ...state, data: tableOf(state, "") }))
}
