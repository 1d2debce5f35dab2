/** The interface of a map on disk. */

/**
 * The part of a map to read.
 *
 * @since 0.2.0
 * @category models
 */
export interface Range {
  /** Only keys with this prefix. */
  readonly prefix?: string | undefined
  /** Only keys behind this one. */
  readonly after?: string | undefined
}

/**
 * @since 0.2.0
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
 * @since 0.2.0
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
 * @since 0.2.0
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
