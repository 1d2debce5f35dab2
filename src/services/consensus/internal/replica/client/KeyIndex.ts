/**
 * Values that are filed under a key or under a prefix. Finding those of a key takes one lookup for each length that a
 * prefix has, however many values there are.
 *
 * @internal
 */

/** Some keys, or all keys with a prefix. */
export type Selection = { readonly keys: ReadonlyArray<string> } | { readonly prefix: string }

export const selects = (selection: Selection, key: string): boolean =>
  "keys" in selection ? selection.keys.includes(key) : key.startsWith(selection.prefix)

type Table<A> = Map<string, Set<A>>

/** @internal */
export class KeyIndex<A> {
  private readonly byKey: Table<A> = new Map()
  /** The prefixes, by their length. */
  private readonly byPrefix = new Map<number, Table<A>>()

  get isEmpty(): boolean {
    return this.byKey.size === 0 && this.byPrefix.size === 0
  }

  add(selection: Selection, value: A): void {
    if ("keys" in selection) {
      for (const key of selection.keys) addTo(this.byKey, key, value)
      return
    }
    const { prefix } = selection
    const table: Table<A> = this.byPrefix.get(prefix.length) ?? new Map()
    this.byPrefix.set(prefix.length, table)
    addTo(table, prefix, value)
  }

  delete(selection: Selection, value: A): void {
    if ("keys" in selection) {
      for (const key of selection.keys) deleteFrom(this.byKey, key, value)
      return
    }
    const { prefix } = selection
    const table = this.byPrefix.get(prefix.length)
    if (table === undefined) return
    deleteFrom(table, prefix, value)
    if (table.size === 0) this.byPrefix.delete(prefix.length)
  }

  /** Visits the values that select a key. */
  forEach(key: string, visit: (value: A) => void): void {
    this.byKey.get(key)?.forEach(visit)
    for (const [length, table] of this.byPrefix) {
      if (length <= key.length) table.get(key.slice(0, length))?.forEach(visit)
    }
  }
}

const addTo = <A>(table: Table<A>, key: string, value: A): void => {
  table.set(key, (table.get(key) ?? new Set<A>()).add(value))
}

const deleteFrom = <A>(table: Table<A>, key: string, value: A): void => {
  const values = table.get(key)
  values?.delete(value)
  if (values?.size === 0) table.delete(key)
}
