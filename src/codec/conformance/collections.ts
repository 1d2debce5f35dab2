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
import * as List from "effect/List"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as SortedSet from "effect/SortedSet"
import type { Node } from "../../core/internal/trie.js"
import { Branch, childrenOf, Collision, differing, Leaf, leafOf, loaded, UnreadLeaf } from "../../core/internal/trie.js"
import { PersistentMap } from "../../core/PersistentMap.js"
import type { Conform } from "./Walk.js"
import { nothing, Walk } from "./Walk.js"

export const array = (item: Conform): Conform => (value, before, walk) => {
  if (!Array.isArray(value)) return walk.expect("an array", value)
  const earlier: ReadonlyArray<unknown> = Array.isArray(before) ? before : []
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

export const map = (key: Conform, member: Conform): Conform => (value, before, walk) => {
  if (!(value instanceof Map)) return walk.expect("a Map", value)
  const earlier = before instanceof Map ? before : undefined
  let changes: Map<unknown, readonly [unknown, unknown]> | undefined
  value.forEach((one, at) => {
    const known = earlier?.get(at)
    const isKnown = known !== undefined || earlier?.has(at) === true
    if (isKnown && Object.is(known, one)) return
    const name = isKnown ? at : walk.part(at, key, at, nothing)
    const conformed = walk.part(at, member, one, isKnown ? known : nothing)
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
    const conformed = earlier?.has(one) === true ? one : walk.part(i, item, one, nothing)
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
    return conformed === all ? value : Chunk.unsafeFromArray(conformed as ReadonlyArray<unknown>) // see `array`
  }
}

/** `empty` has the order of the Schema. */
export const sortedSet = (item: Conform, empty: SortedSet.SortedSet<unknown>): Conform => {
  const items = array(item)
  const order = orderOf(empty)
  return (value, before, walk) => {
    if (!SortedSet.isSortedSet(value)) return walk.expect("a SortedSet", value)
    const all = Array.from(value)
    const conformed = items(all, SortedSet.isSortedSet(before) ? Array.from(before) : nothing, walk)
    if (conformed === all && order !== undefined && orderOf(value) === order) return value
    // `array` returns an array. An element is inserted before those of the same rank.
    const sorted = SortedSet.union(empty, (conformed as ReadonlyArray<unknown>).toReversed())
    return SortedSet.size(sorted) < all.length ? walk.fail(merged) : sorted
  }
}

/** Effect has no public way to read the order. A set whose order is unknown is sorted again. */
const orderOf = (all: SortedSet.SortedSet<unknown>): unknown =>
  Predicate.hasProperty(all, "keyTree") && Predicate.hasProperty(all.keyTree, "_ord") ? all.keyTree._ord : undefined

const merged = "two keys are equal after they are stored"

export const list = (item: Conform): Conform => {
  const items = array(item)
  return (value, before, walk) => {
    if (!List.isList(value)) return walk.expect("a List", value)
    const earlier = List.isList(before) ? before : List.nil()
    const rest = List.isCons(earlier) ? earlier.tail : earlier
    const front: Array<unknown> = []
    let shared = value
    for (; List.isCons(shared) && shared !== earlier && shared !== rest; shared = shared.tail) front.push(shared.head)
    const conformed = items(front, List.isNil(shared) ? List.toArray(earlier) : nothing, walk)
    if (conformed === front) return value
    return List.prependAll(shared, List.fromIterable(conformed as ReadonlyArray<unknown>)) // `array` returns an array
  }
}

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
  if (!Predicate.isObject(a) || !Predicate.isObject(b)) return false
  const [own, others] = [Object.entries(a), Object.entries(b)]
  return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && own.length === others.length &&
    own.every(([name, one], i) => name === others[i]![0] && isAlike(one, others[i]![1]))
}

export const hashMap = (key: Conform, member: Conform): Conform => {
  const name = hashKey(key)
  return (value, before, walk) => {
    if (!HashMap.isHashMap(value)) return walk.expect("a HashMap", value)
    const earlier = HashMap.isHashMap(before) ? before : HashMap.empty<unknown, unknown>()
    let all = value
    for (const [at, one] of changesOf(value, earlier)) {
      const known = HashMap.get(earlier, at)
      // `set` also replaces a key by an equal one
      const stored = Option.isNone(known) || typeof at === "object" ? walk.part(at, name, at, nothing) : at
      const conformed = walk.part(at, member, one, Option.isNone(known) ? nothing : known.value)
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
      const stored = typeof one === "object" || !HashSet.has(earlier, one) ? walk.part(one, name, one, nothing) : one
      if (!Object.is(stored, one)) all = HashSet.add(HashSet.remove(all, one), stored)
    }
    return HashSet.size(all) < HashSet.size(value) ? walk.fail(merged) : all
  }
}

/** Returns a collection of Effect with only the elements that have changed, and any other value as it is. */
export const changedPart = (value: unknown, before: unknown): unknown => {
  if (HashMap.isHashMap(value) && HashMap.isHashMap(before)) return HashMap.fromIterable(changesOf(value, before))
  const found: Array<unknown> = []
  const note: Conform = (one) => (found.push(one), one)
  const by = (conform: Conform, make: (all: Array<unknown>) => unknown): unknown => {
    conform(value, before, new Walk("state"))
    return found.length === 0 ? value : make(found) // a Schema may refuse an empty one
  }
  if (HashSet.isHashSet(value)) return by(hashSet(note), HashSet.fromIterable)
  if (Chunk.isChunk(value)) return by(chunk(note), Chunk.fromIterable)
  return List.isList(value) ? by(list(note), List.fromIterable) : value
}

// Effect has no public way to compare two versions of a `HashMap` by what they share. The functions below read its
// tree, and use the public iteration if they do not recognise it.

type Entry = readonly [unknown, unknown]

type Tree =
  | { readonly _tag: "EmptyNode" }
  | { readonly _tag: "LeafNode"; readonly key: unknown; readonly value: Option.Option<unknown> }
  | { readonly _tag: "IndexedNode" | "ArrayNode" | "CollisionNode"; readonly children: ReadonlyArray<Tree | undefined> }

const keysOf = (all: HashSet.HashSet<unknown>): HashMap.HashMap<unknown, unknown> | undefined =>
  Predicate.hasProperty(all, "_keyMap") && HashMap.isHashMap(all._keyMap) ? all._keyMap : undefined

const treeOf = (all: HashMap.HashMap<unknown, unknown>): Tree | undefined =>
  Predicate.hasProperty(all, "_root") ? all._root as Tree : undefined // `collect` checks the tags

/** Returns at least the entries that the earlier version lacks or has with another value. */
const changesOf = (
  all: HashMap.HashMap<unknown, unknown>,
  earlier: HashMap.HashMap<unknown, unknown>
): ReadonlyArray<Entry> => {
  const entries: Array<Entry> = []
  const tree = treeOf(all)
  return tree !== undefined && collect(tree, treeOf(earlier), entries) ? entries : Array.from(all)
}

/** Returns false for an unknown kind of node. */
const collect = (node: Tree, before: Tree | undefined, into: Array<Entry>): boolean => {
  switch (node._tag) {
    case "EmptyNode":
      return true
    case "LeafNode":
      if (Option.isSome(node.value)) into.push([node.key, node.value.value])
      return true
    case "IndexedNode":
    case "ArrayNode":
    case "CollisionNode": {
      const earlier = before !== undefined && "children" in before ? before.children : [before]
      const { children } = node
      const isAligned = before?._tag === node._tag && earlier.length === children.length
      return children.every((child, i) =>
        child === undefined || child === earlier[i] || (!isAligned && earlier.includes(child)) ||
        collect(child, earlier[i], into)
      )
    }
    default:
      return false
  }
}
