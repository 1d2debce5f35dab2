/**
 * Changes of the maps and sets in replicated data, at a cost that follows the change.
 *
 * A small collection is a plain `Map` or `Set`, and is copied. A large one is a version of `core/internal/versioned`
 * behind a proxy. Users hold these values, so the proxy hides the history of the version: the model checker, codecs and
 * test runners see a `Map` or `Set` with its content and nothing else.
 *
 * @internal
 */
import * as Versioned from "../../../core/internal/versioned.js"

/** Whether a collection is worth sharing. A smaller one is copied in a few microseconds. */
export const isLarge = ({ size }: { readonly size: number }): boolean => size >= 64

/** Returns the map without the keys `removed`, and with these entries. Without changes, it is the same map. */
export const changedMap = <K, V>(
  map: ReadonlyMap<K, V>,
  entries: ReadonlyArray<readonly [K, V]>,
  removed: ReadonlyArray<K> = []
): ReadonlyMap<K, V> => {
  if (entries.length + removed.length === 0) return map
  if (isCheapToCopy(map, entries.length + removed.length)) {
    const copy = new Map(map)
    for (const key of removed) copy.delete(key)
    for (const [key, value] of entries) copy.set(key, value)
    return copy
  }

  let version = versionOf(map)
  for (const key of removed) version = Versioned.without(version, key)
  for (const [key, value] of entries) version = Versioned.set(version, key, value)
  return proxyOf(version, Map.prototype)
}

/** Returns the set without the members `removed`, and with those `added`. Without changes, it is the same set. */
export const changedSet = <A>(
  set: ReadonlySet<A>,
  added: ReadonlyArray<A>,
  removed: ReadonlyArray<A> = []
): ReadonlySet<A> => {
  if (added.length + removed.length === 0) return set
  if (isCheapToCopy(set, added.length + removed.length)) {
    const copy = new Set(set)
    for (const member of removed) copy.delete(member)
    for (const member of added) copy.add(member)
    return copy
  }

  let version = versionOf(set)
  // only `including` turns a plain set into a version, and `excluding` would copy it each time
  for (const member of removed) version = Versioned.excluding(Versioned.including(version, member), member)
  for (const member of added) version = Versioned.including(version, member)
  return proxyOf(version, Set.prototype)
}

const isCheapToCopy = (collection: { readonly size: number }, changes: number): boolean =>
  !isLarge(collection) || 4 * changes >= collection.size

type Collection = ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>

const versionKey = Symbol("version")

/** Whether a collection is a version that a join has made. Any other may belong to a caller who still changes it. */
export const isShared = (collection: Collection): boolean => versionOf(collection) !== collection

const versionOf = <C extends Collection>(collection: C & { readonly [versionKey]?: C }): C =>
  collection[versionKey] ?? collection

function plainCopy(this: Collection): Collection {
  return this instanceof Map ? new Map(this) : new Set(this.keys())
}

/** Node.js reads a real collection without its methods. These properties give it the content to print and to compare. */
const forNode: PropertyDescriptorMap = {
  [Symbol.for("nodejs.util.inspect.custom")]: { value: plainCopy },
  [Symbol("content")]: { get: plainCopy, enumerable: true }
}

const proxyOf = <C extends Collection>(version: C, prototype: C): C =>
  new Proxy<C>(Object.create(prototype, forNode), {
    get: (target, key, proxy) => {
      if (key === versionKey) return version
      if (key === "constructor" || Object.hasOwn(target, key)) return Reflect.get(target, key, proxy)
      const member: unknown = Reflect.get(version, key)
      return typeof member === "function" ? member.bind(version) : member
    }
  })
