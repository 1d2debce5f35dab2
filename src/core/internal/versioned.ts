/**
 * Changes of immutable maps and sets that take constant time, for states in which each version follows the last one.
 *
 * A small collection is copied. The versions of a larger one share a history, in which each entry has the versions that
 * contain it. A change of the newest version adds to the history, and no earlier version sees it. A change of an
 * earlier version begins a new history, which costs a copy. So does a history that has become long.
 *
 * The order of iteration is that of a `Map`. The results are instances of `Map` and `Set`, so that canonical encodings
 * and codecs treat them alike.
 * Source: the "fat nodes" of Driscoll, Sarnak, Sleator and Tarjan, "Making Data Structures Persistent", 1989.
 *
 * @internal
 */

/** A `Map` or `Set` with fewer entries is copied. */
const fewest = 8

/** A history has at most this many changes, and four for each present entry. It keeps their values alive. */
const spareChanges = 64

/** Later than any version, and a small integer for V8. */
const never = 0x3fffffff

/** The value of a key in the versions from `since` to before `until`. */
class Entry<K, V> {
  until = never
  /** The entry that took its place in the order. */
  replacement: Entry<K, V> | undefined = undefined

  constructor(readonly key: K, readonly value: V, readonly since: number, readonly former: Entry<K, V> | undefined) {}
}

class History<K, V> {
  newest = 0
  /** The last entry of each key. */
  readonly last = new Map<K, Entry<K, V>>()
  /** The entries that added a key. */
  readonly order: Array<Entry<K, V>> = []

  constructor(from: ReadonlyMap<K, V>) {
    from.forEach((value, key) => this.put(key, value))
  }

  /** Returns whether the key is new. */
  put(key: K, value: V): boolean {
    const former = this.last.get(key)
    const entry = new Entry(key, value, this.newest, former)
    this.last.set(key, entry)
    if (former === undefined || former.until !== never) {
      this.order.push(entry)
      return true
    }
    former.until = this.newest
    former.replacement = entry
    return false
  }
}

class MapVersion<K, V> implements ReadonlyMap<K, V> {
  constructor(
    private readonly history: History<K, V>,
    private readonly version: number,
    private readonly count: number,
    /** No entry before this place in the order is in this version. */
    private readonly first: number
  ) {}

  static of<K, V>(map: ReadonlyMap<K, V>): MapVersion<K, V> {
    return map instanceof MapVersion && map.isExtensible ? map : new MapVersion(new History(map), 0, map.size, 0)
  }

  private get isExtensible(): boolean {
    return this.version === this.history.newest && this.version < spareChanges + 4 * this.count
  }

  /** Only for a result of `of`. */
  with(key: K, value: V): MapVersion<K, V> {
    const { count, first, history } = this
    const version = ++history.newest
    return new MapVersion(history, version, history.put(key, value) ? count + 1 : count, first)
  }

  /** Only for a result of `of` that has the key. */
  without(key: K): MapVersion<K, V> {
    const { history } = this
    const version = ++history.newest
    history.last.get(key)!.until = version
    let { first } = this
    while (first < history.order.length && at(history.order[first]!, version) === undefined) first++
    return new MapVersion(history, version, this.count - 1, first)
  }

  private find(key: K): Entry<K, V> | undefined {
    let entry = this.history.last.get(key)
    while (entry !== undefined && entry.since > this.version) entry = entry.former
    return entry !== undefined && entry.until > this.version ? entry : undefined
  }

  get size(): number {
    return this.count
  }

  get(key: K): V | undefined {
    return this.find(key)?.value
  }

  has(key: K): boolean {
    return this.find(key) !== undefined
  }

  forEach(visit: (value: V, key: K, map: ReadonlyMap<K, V>) => void, self?: unknown): void {
    const { order } = this.history
    for (let i = this.first; i < order.length; i++) {
      const entry = at(order[i]!, this.version)
      if (entry !== undefined) visit.call(self, entry.value, entry.key, this)
    }
  }

  private *each<A>(part: (entry: Entry<K, V>) => A): MapIterator<A> {
    const { order } = this.history
    for (let i = this.first; i < order.length; i++) {
      const entry = at(order[i]!, this.version)
      if (entry !== undefined) yield part(entry)
    }
  }

  keys(): MapIterator<K> {
    return this.each(({ key }) => key)
  }

  values(): MapIterator<V> {
    return this.each(({ value }) => value)
  }

  entries(): MapIterator<[K, V]> {
    return this.each(({ key, value }) => [key, value])
  }

  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries()
  }
}

/** Returns what a version has at the place of this entry. */
const at = <K, V>(added: Entry<K, V>, version: number): Entry<K, V> | undefined => {
  let entry: Entry<K, V> | undefined = added
  while (entry !== undefined && entry.until <= version) entry = entry.replacement
  return added.since <= version ? entry : undefined
}

/** The methods of `Set` that combine or compare two sets. They refuse any receiver but a real `Set`. */
const algebra = [
  "union",
  "intersection",
  "difference",
  "symmetricDifference",
  "isSubsetOf",
  "isSupersetOf",
  "isDisjointFrom"
] as const

// oxlint-disable no-unsafe-declaration-merging -- the loop below the class defines these methods
interface SetVersion<K> extends Pick<ReadonlySet<K>, typeof algebra[number]> {}

class SetVersion<K> implements ReadonlySet<K> {
  constructor(readonly members: ReadonlyMap<K, K>) {}

  get size(): number {
    return this.members.size
  }

  has(key: K): boolean {
    return this.members.has(key)
  }

  forEach(visit: (value: K, key: K, set: ReadonlySet<K>) => void, self?: unknown): void {
    this.members.forEach((key) => visit.call(self, key, key, this))
  }

  keys(): SetIterator<K> {
    return this.members.keys()
  }

  values(): SetIterator<K> {
    return this.members.keys()
  }

  entries(): SetIterator<[K, K]> {
    return this.members.entries()
  }

  [Symbol.iterator](): SetIterator<K> {
    return this.members.keys()
  }
}

// `extends` would allocate an unused table for each version
Object.setPrototypeOf(MapVersion.prototype, Map.prototype)
Object.setPrototypeOf(SetVersion.prototype, Set.prototype)

for (const name of algebra) {
  Object.defineProperty(SetVersion.prototype, name, {
    value(this: ReadonlySet<unknown>, other: ReadonlySetLike<unknown>) {
      return new Set(this)[name](other)
    }
  })
}

/** Returns the map with this entry. */
export const set = <K, V>(map: ReadonlyMap<K, V>, key: K, value: V): ReadonlyMap<K, V> =>
  map instanceof MapVersion || map.size >= fewest ? MapVersion.of(map).with(key, value) : copyOf(map).set(key, value)

/** Returns the map without this key, or the same map if it lacks the key. */
export const without = <K, V>(map: ReadonlyMap<K, V>, key: K): ReadonlyMap<K, V> => {
  if (!map.has(key)) return map
  if (map.size === 1) return new Map()
  if (map instanceof MapVersion || map.size >= fewest) return MapVersion.of(map).without(key)
  const rest = copyOf(map)
  rest.delete(key)
  return rest
}

/** Unlike `new Map(map)`, this creates no array for each entry. */
const copyOf = <K, V>(map: ReadonlyMap<K, V>): Map<K, V> => {
  const copy = new Map<K, V>()
  map.forEach((value, key) => copy.set(key, value))
  return copy
}

/** Returns the set with this member. */
export const including = <K>(all: ReadonlySet<K>, key: K): ReadonlySet<K> => {
  if (all instanceof SetVersion) return new SetVersion(set(all.members, key, key))
  return all.size < fewest ? new Set(all).add(key) : new SetVersion(set(new Map(all.entries()), key, key))
}

/** Returns the set without this member. */
export const excluding = <K>(all: ReadonlySet<K>, key: K): ReadonlySet<K> => {
  if (all instanceof SetVersion && all.size > 1) return new SetVersion(without(all.members, key))
  const rest = new Set(all)
  rest.delete(key)
  return rest
}
