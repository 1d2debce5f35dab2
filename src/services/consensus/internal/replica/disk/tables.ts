/**
 * The tables of a state on disk: parts of one ordered list of rows, whose keys start with the name of their table.
 *
 * @internal
 */
import type { DiskMap, DiskMapVersion, Range, ReadonlyDiskMap } from "./mapTypes.js"

interface ReadonlyRows extends Pick<ReadonlyDiskMap, "entries" | "get"> {
  readonly count: (prefix: string) => number
}

/** All rows of a state. No key is empty. */
export interface Rows extends ReadonlyRows, Pick<DiskMap, "delete" | "set"> {
  readonly version: () => RowsVersion
}

export interface RowsVersion extends ReadonlyRows, Pick<DiskMapVersion, "close" | "counting" | "isOpen"> {}

/** No name is the beginning of another one with this character. */
export const prefixOf = (name: string): string => {
  if (name.includes("\u0000")) throw new RangeError("the name of a table must not contain the character U+0000")
  return `${name}\u0000`
}

/** LMDB would refuse another value only at the commit, which stops the node. */
const checkedValue = (value: unknown): string => {
  if (typeof value === "string") return value
  throw new TypeError(`the values of a map on disk are strings, and this one has the type ${typeof value}`)
}

const reading = (rows: ReadonlyRows, table: string): ReadonlyDiskMap => ({
  get size() {
    return rows.count(table)
  },
  get: (key) => rows.get(table + key),
  has: (key) => rows.get(table + key) !== undefined,
  count: (prefix = "") => rows.count(table + prefix),
  *entries({ after, prefix = "" }: Range = {}) {
    const range = { prefix: table + prefix, after: after === undefined ? undefined : table + after }
    for (const [key, value] of rows.entries(range)) yield [key.slice(table.length), value]
  }
})

/** Returns a table. The name of the first one is empty. */
export const tableOf = (rows: Rows, name: string): DiskMap => {
  const table = prefixOf(name)
  const { count, entries, get, has } = reading(rows, table)
  return {
    get size() {
      return rows.count(table)
    },
    get,
    has,
    count,
    entries,
    set: (key, value) => rows.set(table + key, checkedValue(value)),
    delete: (key) => rows.delete(table + key),
    table: (other) => tableOf(rows, other),
    version: () => {
      const version = rows.version()
      const found = reading(version, table)
      return Object.assign(found, {
        table: (other: string) => reading(version, prefixOf(other)),
        counting: (prefix: string) => version.counting(table + prefix),
        isOpen: () => version.isOpen(),
        close: () => version.close()
      })
    }
  }
}
