/**
 * The collections in a value. Only the elements that have changed are visited. To find them takes a comparison of
 * references for each element, or less if the versions of a collection share their structure.
 *
 * @internal
 */
import * as Chunk from "effect/Chunk"
import * as Equal from "effect/Equal"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import type { Node } from "../../../core/internal/trie.js"
import {
  Branch,
  childrenOf,
  Collision,
  differing,
  Leaf,
  leafOf,
  loaded,
  UnreadLeaf
} from "../../../core/internal/trie.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { keysOf } from "../schema/HashNodes.js"
import { ValueCensus } from "./classValues.js"
import { changesOf } from "./hashTrees.js"
import { type Conform, type KeyCensus, nothing, type Walk } from "./Walk.js"

/** Returns the objects of a list that the other one lacks. Of an object that both have several times, it returns the surplus. */
const unsharedOf = (list: ReadonlyArray<unknown>, other: ReadonlyArray<unknown>): ReadonlyArray<unknown> => {
  const isMoved = (of: ReadonlyArray<unknown>) => (one: unknown, i: number) => typeof one === "object" && one !== of[i]
  const counts = new Map<unknown, number>()
  for (const one of other.filter(isMoved(list))) counts.set(one, (counts.get(one) ?? 0) + 1)
  return list.filter(isMoved(other)).filter((one) => {
    const left = counts.get(one) ?? 0
    counts.set(one, left - 1)
    return left <= 0
  })
}

/** For each conformer, the elements that are known to have no refused key. */
const withoutRefusedKeys = new WeakMap<Conform, WeakSet<object>>()

/** Compares the elements by their indexes. One that has only moved is visited once, so that a shift of the array stays cheap. */
const countByIndex = (
  item: Conform,
  value: ReadonlyArray<unknown>,
  earlier: ReadonlyArray<unknown>,
  { refused }: KeyCensus,
  walk: Walk
): void => {
  const clean = withoutRefusedKeys.get(item) ?? new WeakSet()
  withoutRefusedKeys.set(item, clean)
  const changed = new Set(unsharedOf(value, earlier))
  const isClean = (one: object): boolean => {
    if (clean.has(one)) return true
    const count = refused.length
    item(one, nothing, walk)
    if (refused.splice(count).length === 0) clean.add(one)
    return clean.has(one)
  }
  value.forEach((one, i) => {
    if (!Predicate.isObjectKeyword(one) || one === earlier[i] || (!changed.has(one) && isClean(one))) return
    item(one, i < earlier.length ? earlier[i] : nothing, walk)
  })
}

export const array = (item: Conform): Conform => (value, before, walk) => {
  if (!Array.isArray(value)) return walk.expect("an array", value)
  // V8 reads 1,000 elements of a frozen array in 7 us more than those of a copy, which takes 0.4 us to make
  const earlier: ReadonlyArray<unknown> = Array.isArray(before) ? [...before] : []
  if (walk.census instanceof ValueCensus) {
    walk.census.list(item, [...value], earlier, walk)
    return value
  }
  if (walk.census?.isPositional === true) {
    countByIndex(item, value, earlier, walk.census, walk)
    return value
  }
  if (walk.census !== undefined) {
    const gone = unsharedOf(earlier, value)
    unsharedOf(value, earlier).forEach((one, i) => item(one, i < gone.length ? gone[i] : nothing, walk))
    return value
  }
  const shift = earlier.length - value.length
  let copy: Array<unknown> | undefined = Object.getPrototypeOf(value) === Array.prototype ? undefined : [...value]
  // `at` follows the same element in the earlier array, across insertions and removals
  for (let i = 0, at = 0; i < value.length; i++, at++) {
    const one: unknown = value[i]
    if (one === undefined) {
      if (!(i in value)) copy ??= [...value] // a hole
    } else if (Object.is(one, earlier[at])) continue
    else if (Object.is(one, earlier[at + 1])) {
      at++
      continue
    } else if (i + shift >= 0 && Object.is(one, earlier[i + shift])) {
      at = i + shift
      continue
    }
    const conformed = walk.part(i, item, one, at < earlier.length ? earlier[at] : nothing)
    if (!Object.is(conformed, one)) (copy ??= [...value])[i] = conformed
    if (at < earlier.length && value[i + 1] === earlier[at]) at--
  }
  return copy ?? value
}

/** What stands for a key or an element in the path of a walk. */
const labelOf = (conform: Conform, key: unknown, isKey: boolean, walk: Walk): unknown =>
  walk.census instanceof ValueCensus ? walk.census.labelOf(conform, key, isKey, walk) : key

export const map = (key: Conform, member: Conform): Conform => (value, before, walk) => {
  if (!(value instanceof Map)) return walk.expect("a Map", value)
  const earlier = before instanceof Map ? before : undefined
  let changes: Map<unknown, readonly [unknown, unknown]> | undefined
  value.forEach((one, at) => {
    const known = earlier?.get(at)
    const isKnown = known !== undefined || earlier?.has(at) === true
    if (isKnown && Object.is(known, one)) return
    const label = labelOf(key, at, true, walk)
    const name = isKnown ? at : walk.part(label, key, at, nothing)
    const conformed = walk.part(label, member, one, isKnown ? known : nothing)
    if (!Object.is(name, at) || !Object.is(conformed, one)) (changes ??= new Map()).set(at, [name, conformed])
  })
  if (changes === undefined && Object.getPrototypeOf(value) === Map.prototype) return value
  return new Map(Array.from(value, (entry) => changes?.get(entry[0]) ?? entry))
}

export const set = (item: Conform): Conform => (value, before, walk) => {
  if (!(value instanceof Set)) return walk.expect("a Set", value)
  const earlier = before instanceof Set ? before : undefined
  let changes: Map<unknown, unknown> | undefined
  let i = 0
  for (const one of value) {
    const conformed = earlier?.has(one) === true
      ? one
      : walk.part(walk.census ? labelOf(item, one, false, walk) : i, item, one, nothing)
    if (!Object.is(conformed, one)) (changes ??= new Map()).set(one, conformed)
    i++
  }
  if (changes === undefined && Object.getPrototypeOf(value) === Set.prototype) return value
  return new Set(Array.from(value, (one) => changes?.has(one) === true ? changes.get(one) : one))
}

export const persistentMap = (member: Conform): Conform => (value, before, walk) => {
  if (!(value instanceof PersistentMap)) return walk.expect("a PersistentMap", value)
  let all: PersistentMap<unknown> = value
  const visit: Visit = ({ key, value: one }, known) => {
    if (typeof key !== "string") walk.expect("a string as a key", key)
    const conformed = walk.part(key, member, one, known)
    if (!Object.is(conformed, one)) all = all.set(key, conformed)
  }
  const root = PersistentMap.rootOf(all)
  const earlier: PersistentMap<unknown> = before instanceof PersistentMap ? before : PersistentMap.empty()
  if (root === undefined) return value
  if (walk.isThorough) inMemory(root, visit)
  else changed(root, PersistentMap.rootOf(earlier), earlier, visit)
  return all
}

/** Receives a leaf, and the earlier value of its key or `nothing`. */
type Visit = (leaf: Leaf<unknown>, known: unknown) => void

/** Each command runs this. `PersistentMap.changesSince` takes several times as long. */
const changed = (
  node: Node<unknown>,
  before: Node<unknown> | undefined,
  map: PersistentMap<unknown>,
  visit: Visit
): void => {
  if (node instanceof Leaf) {
    const known = before instanceof Leaf && before.key === node.key
      ? before
      : before && leafOf(PersistentMap.rootOf(map), node.key)
    if (known !== node) visit(node, known === undefined ? nothing : known.value)
  } else if (node instanceof Collision) {
    for (const leaf of node.leaves) changed(leaf, before, map, visit)
  } else if (!(before instanceof Branch)) {
    for (const child of childrenOf(node)) changed(child, before, map, visit)
  } else if (
    loaded(node).bitmap === loaded(before).bitmap && node.packed === undefined && before.packed === undefined
  ) {
    const [own, others] = [childrenOf(node), childrenOf(before)]
    for (let i = 0; i < own.length; i++) if (own[i] !== others[i]) changed(own[i]!, others[i], map, visit)
  } else for (const [one, other] of differing(before, node)) if (other !== undefined) changed(other, one, map, visit)
}

const inMemory = (node: Node<unknown>, visit: Visit): void => {
  if (node instanceof Leaf) {
    if (!(node instanceof UnreadLeaf)) visit(node, nothing)
  } else if (node instanceof Collision) { for (const leaf of node.leaves) visit(leaf, nothing) }
  else if (node.bitmap !== 0) { for (const child of childrenOf(node)) inMemory(child, visit) }
}

export const chunk = (item: Conform): Conform => {
  const items = array(item)
  return (value, before, walk) => {
    if (!Chunk.isChunk(value)) return walk.expect("a Chunk", value)
    const all = Chunk.toReadonlyArray(value)
    const conformed = items(all, Chunk.isChunk(before) ? Chunk.toReadonlyArray(before) : nothing, walk)
    return conformed === all ? value : Chunk.fromArrayUnsafe(conformed as ReadonlyArray<unknown>) // see `array`
  }
}

export const merged = "two keys are equal after they are stored"

/** Returns the key itself if nothing tells it from the stored one. */
const hashKey = (key: Conform): Conform => (value, before, walk) => {
  const conformed = key(value, before, walk)
  if (Equal.equals(conformed, value)) return isAlike(conformed, value) ? value : conformed
  walk.warn("the key is not equal to itself after it is stored")
  return conformed
}

/** Whether two values have the same classes and the same fields in the same order, which `Equal` may ignore. */
const isAlike = (a: unknown, b: unknown): boolean => {
  if (Object.is(a, b)) return true
  if (!Predicate.isObjectKeyword(a) || !Predicate.isObjectKeyword(b)) return false
  const [own, others] = [Object.entries(a), Object.entries(b)]
  return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && own.length === others.length &&
    own.every(([name, one], i) => name === others[i]![0] && isAlike(one, others[i]![1]))
}

/** A change of a collection may replace a key by an equal object. */
const mayDiffer = (key: unknown, walk: Walk): boolean => typeof key === "object" && walk.census === undefined

export const hashMap = (key: Conform, member: Conform): Conform => {
  const name = hashKey(key)
  return (value, before, walk) => {
    if (!HashMap.isHashMap(value)) return walk.expect("a HashMap", value)
    const earlier = HashMap.isHashMap(before) ? before : HashMap.empty<unknown, unknown>()
    let all = value
    for (const [at, one] of changesOf(value, earlier)) {
      const known = HashMap.get(earlier, at)
      const label = labelOf(key, at, true, walk)
      const stored = Option.isNone(known) || mayDiffer(at, walk) ? walk.part(label, name, at, nothing) : at
      const conformed = walk.part(label, member, one, Option.isNone(known) ? nothing : known.value)
      if (!Object.is(stored, at)) all = HashMap.set(HashMap.remove(all, at), stored, conformed)
      else if (!Object.is(conformed, one)) all = HashMap.set(all, at, conformed)
    }
    return HashMap.size(all) < HashMap.size(value) ? walk.fail(merged) : all
  }
}

export const hashSet = (item: Conform): Conform => {
  const name = hashKey(item)
  return (value, before, walk) => {
    if (!HashSet.isHashSet(value)) return walk.expect("a HashSet", value)
    const earlier = HashSet.isHashSet(before) ? before : HashSet.empty<unknown>()
    const [own, other] = [keysOf(value), keysOf(earlier)]
    let all = value
    for (const one of own === undefined || other === undefined ? value : changesOf(own, other).map(([key]) => key)) {
      const stored = mayDiffer(one, walk) || !HashSet.has(earlier, one)
        ? walk.part(labelOf(item, one, false, walk), name, one, nothing)
        : one
      if (!Object.is(stored, one)) all = HashSet.add(HashSet.remove(all, one), stored)
    }
    return HashSet.size(all) < HashSet.size(value) ? walk.fail(merged) : all
  }
}
