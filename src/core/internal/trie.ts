/**
 * The tree of a `PersistentMap`: its nodes, and how they are searched and changed.
 *
 * A branch can be unread: its content is in a page, and is read when it is needed. An unread branch has the bitmap 0,
 * which no other branch has. Therefore the search pays for unread branches only where it finds nothing.
 *
 * Single children can be packed: they are encoded, and the garbage collector does not have to visit their parts. They
 * either stay in the bytes of their page, or a `Packer` has made a string of each.
 *
 * @internal
 */

import type { Digest } from "../Canonical.js"

/** A single key with its value. */
export class Leaf<V> {
  constructor(readonly hash: number, readonly key: string, readonly value: V) {}
}

/** A leaf whose value is read when it is first used. Its digest is known without it. */
export class UnreadLeaf<V> extends Leaf<V> {
  constructor(hash: number, key: string, readonly known: Known, read: () => V) {
    super(hash, key, undefined as V) // replaced below
    Object.defineProperty(this, "value", {
      configurable: true,
      get: () => Object.defineProperty(this, "value", { value: read() }).value
    })
  }
}

/** At least two keys with the same hash, sorted. */
export class Collision<V> {
  constructor(readonly hash: number, readonly leaves: ReadonlyArray<Leaf<V>>) {}
}

/**
 * Children by five bits of the hash. The n-th set bit of `bitmap` belongs to the n-th child. A branch never has a leaf
 * or a collision as its only child.
 */
export class Branch<V> {
  /** The cached digest. It stays valid, because only finished maps are digested, and their branches never change. */
  known: Known | undefined = undefined
  /** The page that holds the same content. It stays valid for the same reason. */
  stored: Stored<V> | undefined = undefined
  /** Set if the branch has packed children. */
  packed: Packed<V> | undefined = undefined

  /**
   * `owner` is the draft that created the branch and may still change it. For everything else the branch is immutable.
   */
  constructor(public bitmap: number, public children: Array<Node<V> | Place>, readonly owner: Owner | undefined) {}
}

/** A packed child: where it begins in a page, or its bytes as the characters of a string. */
export type Place = number | string

/** Reads the packed children of a branch. */
export interface Packed<V> {
  /** Reads the child at a place. `slot` are the five bits of its hash. Throws `PageLost`. */
  readonly read: (position: Place, slot: number) => Node<V>
  /**
   * Returns the node below the child `at` of a branch in which the search for a key continues, if there is one. The
   * children of this child differ from the bit `shift` on.
   */
  search(branch: Branch<V>, at: number, key: string, hash: number, shift: number): Node<V> | undefined
  /** Adds the child at a place to a digest. Returns false if the child has to be read for that. */
  digest(position: Place, add: Add<V>, into: Digest): boolean
}

/** Packs the children that a draft writes. */
export interface Packer<V> {
  /** Maps with fewer keys are not packed. */
  readonly fromSize: number
  /**
   * Returns a packed child with this leaf, or `undefined` if the child has to be read for that. Its children differ from
   * the bit `shift` on.
   */
  insert(branch: Branch<V>, child: string, leaf: Leaf<V>, shift: number, change: Change<V>): string | undefined
  /** Called after the child `at` has changed in a branch that no finished map contains. */
  pack(branch: Branch<V>, at: number): void
}

/** A page that holds the content of a branch. */
export interface Stored<V> {
  /** Reads the content. Throws `PageLost`. */
  readonly read: () => Pick<Branch<V>, "bitmap" | "children" | "packed">
}

/** Creates a branch whose content is read when it is needed. */
export const unread = <V>(stored: Stored<V>): Branch<V> => {
  const branch = new Branch<V>(0, [], undefined)
  branch.stored = stored
  return branch
}

/** Reads the content of a branch if it is unread. All maps that share the branch have it then. */
export const loaded = <V>(node: Branch<V>): Branch<V> => {
  if (node.bitmap === 0 && node.stored !== undefined) {
    const { bitmap, children, packed } = node.stored.read()
    node.children = children
    node.packed = packed
    node.bitmap = bitmap
  }
  return node
}

/** Returns a child of a loaded branch. One that is packed stays so. */
export const childOf = <V>({ children, packed }: Branch<V>, at: number, slot: number): Node<V> => {
  const child = children[at]!
  return typeof child !== "object" ? packed!.read(child, slot) : child // only a branch with bytes has places
}

/** Returns all children of a branch. Those that are packed stay so. */
export const childrenOf = <V>(node: Branch<V>): ReadonlyArray<Node<V>> => {
  const { bitmap, children, packed } = loaded(node)
  if (packed === undefined) return children as Array<Node<V>>
  let bits = bitmap
  return children.map((_, at) => {
    const slot = lowestSlot(bits)
    bits &= bits - 1
    return childOf(node, at, slot)
  })
}

/** Returns the pairs of children of two branches that are not the same node. */
export const differing = <V>(
  before: Branch<V>,
  after: Branch<V>
): ReadonlyArray<readonly [Node<V> | undefined, Node<V> | undefined]> => {
  const [a, b] = [loaded(before), loaded(after)]
  const pairs: Array<readonly [Node<V> | undefined, Node<V> | undefined]> = []
  let i = 0
  let j = 0
  for (let slot = 0; slot < 32; slot++) {
    const bit = 1 << slot
    const one = (a.bitmap & bit) === 0 ? undefined : i++
    const other = (b.bitmap & bit) === 0 ? undefined : j++
    if (one === undefined && other === undefined) continue
    if (one !== undefined && other !== undefined && a.children[one] === b.children[other]) {
      if (typeof a.children[one] === "object" || a.packed === b.packed) continue
    }
    pairs.push([
      one === undefined ? undefined : childOf(a, one, slot),
      other === undefined ? undefined : childOf(b, other, slot)
    ])
  }
  return pairs
}

/** The digest of a node, and the function with which its values were added. */
export class Known {
  constructor(readonly by: unknown, readonly digest: Digest) {}
}

/** Adds a value to a digest. */
export type Add<V> = (value: V, into: Digest) => void

/** Compared by identity. */
export type Owner = object

export type Node<V> = Leaf<V> | Collision<V> | Branch<V>

/** The effect of an insertion. */
export class Change<V> {
  grown = 0
  isMade = false
  constructor(readonly owner: Owner | undefined, readonly packer?: Packer<V>) {}
}

export const placed = <A, V>(node: A, change: Change<V>): A => {
  change.grown = 1
  change.isMade = true
  return node
}

export const leafOf = <V>(root: Node<V> | undefined, key: string): Leaf<V> | undefined => {
  const hash = hashOf(key)
  let node = root
  for (let shift = 0; node !== undefined; shift += 5) {
    if (node instanceof Branch) {
      const slot = (hash >>> shift) & 31
      const bit = 1 << slot
      if ((node.bitmap & bit) === 0 && (node.bitmap !== 0 || (loaded(node).bitmap & bit) === 0)) return undefined
      const at = ones(node.bitmap & (bit - 1))
      const child: Node<V> | Place = node.children[at]!
      node = typeof child !== "object" ? node.packed!.search(node, at, key, hash, shift + 5) : child
    } else if (node instanceof Leaf) return node.key === key ? node : undefined
    else return node.leaves.find((leaf) => leaf.key === key)
  }
  return undefined
}

export const insert = <V>(node: Node<V>, leaf: Leaf<V>, shift: number, change: Change<V>): Node<V> => {
  if (node instanceof Branch) {
    const slot = (leaf.hash >>> shift) & 31
    const bit = 1 << slot
    if (node.bitmap === 0) loaded(node)
    const at = ones(node.bitmap & (bit - 1))
    const isOwn = node.owner !== undefined && node.owner === change.owner
    let after = node
    if ((node.bitmap & bit) === 0) {
      placed(leaf, change)
      const children = inserted(node.children, at, leaf)
      if (isOwn) {
        node.bitmap |= bit
        node.children = children
      } else after = successor(node, node.bitmap | bit, children, change.owner)
    } else {
      const next = changedChild(node, at, slot, leaf, shift + 5, change)
      if (next === undefined) return node
      if (isOwn) node.children[at] = next
      else after = successor(node, node.bitmap, replaced(node.children, at, next), change.owner)
    }
    change.packer?.pack(after, at)
    return after
  }
  if (node instanceof Leaf) {
    if (node.key === leaf.key) {
      if (Object.is(node.value, leaf.value)) return node
      change.isMade = true
      return leaf
    }
    placed(leaf, change)
    return node.hash === leaf.hash
      ? new Collision(leaf.hash, node.key < leaf.key ? [node, leaf] : [leaf, node])
      : split(node, leaf, shift, change)
  }
  if (node.hash !== leaf.hash) {
    placed(leaf, change)
    return split(node, leaf, shift, change)
  }
  const found = node.leaves.findIndex((other) => other.key === leaf.key)
  if (found >= 0) {
    if (Object.is(node.leaves[found]!.value, leaf.value)) return node
    change.isMade = true
    return new Collision(node.hash, replaced(node.leaves, found, leaf))
  }
  placed(leaf, change)
  const after = node.leaves.findIndex((other) => other.key > leaf.key)
  return new Collision(node.hash, inserted(node.leaves, after < 0 ? node.leaves.length : after, leaf))
}

/** Returns the child `at` with this leaf, or `undefined` if it already has it. */
const changedChild = <V>(
  node: Branch<V>,
  at: number,
  slot: number,
  leaf: Leaf<V>,
  shift: number,
  change: Change<V>
): Node<V> | Place | undefined => {
  const position = node.children[at]
  const packed = typeof position === "string" ? change.packer?.insert(node, position, leaf, shift, change) : undefined
  if (packed !== undefined) return change.isMade ? packed : undefined
  const child = childOf(node, at, slot)
  const next = insert(child, leaf, shift, change)
  return next === child ? undefined : next
}

/** Returns the smallest tree that separates two different hashes, which differ in a bit from `shift` on. */
const split = <V>(a: Leaf<V> | Collision<V>, b: Leaf<V>, shift: number, change: Change<V>): Branch<V> => {
  const i = (a.hash >>> shift) & 31
  const j = (b.hash >>> shift) & 31
  if (i === j) return new Branch<V>(1 << i, [split(a, b, shift + 5, change)], change.owner)
  return new Branch<V>((1 << i) | (1 << j), i < j ? [a, b] : [b, a], change.owner)
}

export const remove = <V>(node: Node<V>, hash: number, key: string, shift: number): Node<V> | undefined => {
  if (node instanceof Leaf) return node.key === key ? undefined : node
  if (node instanceof Collision) {
    const found = node.hash === hash ? node.leaves.findIndex((leaf) => leaf.key === key) : -1
    if (found < 0) return node
    const rest = without(node.leaves, found)
    return rest.length === 1 ? rest[0] : new Collision(hash, rest)
  }
  const slot = (hash >>> shift) & 31
  const bit = 1 << slot
  if ((loaded(node).bitmap & bit) === 0) return node
  const at = ones(node.bitmap & (bit - 1))
  const child = childOf(node, at, slot)
  const next = remove(child, hash, key, shift + 5)
  if (next === child) return node
  const children = next === undefined ? without(node.children, at) : replaced(node.children, at, next)
  // a single key moves up to the place that it would have without the removed key
  if (children.length === 0) return undefined
  const after = successor(node, next === undefined ? node.bitmap & ~bit : node.bitmap, children, undefined)
  if (children.length > 1) return after
  const [only] = childrenOf(after)
  return only instanceof Branch ? after : only
}

/** Returns a branch that has most of its children from another one. */
const successor = <V>(
  { packed }: Branch<V>,
  bitmap: number,
  children: Array<Node<V> | Place>,
  owner: Owner | undefined
): Branch<V> => {
  const branch = new Branch(bitmap, children, owner)
  branch.packed = packed
  return branch
}

export function* walk<V>(root: Node<V>): IterableIterator<readonly [string, V]> {
  const stack = [root]
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    if (node instanceof Leaf) yield [node.key, node.value]
    else {
      const children = node instanceof Collision ? node.leaves : childrenOf(node)
      for (let i = children.length - 1; i >= 0; i--) stack.push(children[i]!)
    }
  }
}

/** Collects the same entries as `walk`, without a generator. */
export const collect = <V>(node: Node<V>, into: Array<readonly [string, V]>): void => {
  if (node instanceof Leaf) into.push([node.key, node.value])
  else if (node instanceof Collision) { for (const { key, value } of node.leaves) into.push([key, value]) }
  else for (const child of childrenOf(node)) collect(child, into)
}

/** Yields the entries of `after` that `before` lacks or has with another value. Shared parts are not visited. */
export function* changed<V>(
  before: Node<V> | undefined,
  after: Node<V>
): IterableIterator<readonly [string, V]> {
  if (before === after) return
  if (before instanceof Branch && after instanceof Branch) {
    for (const [one, other] of differing(before, after)) if (other !== undefined) yield* changed(one, other)
    return
  }
  const known = new Map(before === undefined ? [] : walk(before))
  for (const [key, value] of walk(after)) if (!known.has(key) || known.get(key) !== value) yield [key, value]
}

const replaced = <A>(items: ReadonlyArray<A>, at: number, item: A): Array<A> => {
  const copy = items.slice()
  copy[at] = item
  return copy
}

/**
 * The copies have no spare capacity. A `push` or `splice` would leave some, which most branches of a large map never
 * use.
 */
const inserted = <A>(items: ReadonlyArray<A>, at: number, item: A): Array<A> => items.toSpliced(at, 0, item)

const without = <A>(items: ReadonlyArray<A>, at: number): Array<A> => items.toSpliced(at, 1)

/** Returns the position of the lowest set bit. */
export const lowestSlot = (bits: number): number => 31 - Math.clz32(bits & -bits)

/** Returns the number of set bits. */
export const ones = (bits: number): number => {
  let n = bits - ((bits >>> 1) & 0x55555555)
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333)
  return Math.imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

/** FNV-1a over UTF-16 code units, then mixed so that every bit affects the first levels. */
export const hashOf = (key: string): number => {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16) // signed, because half of the unsigned values would be boxed doubles
}
