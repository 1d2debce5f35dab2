/**
 * The digest of the tree of a `PersistentMap`. Branches remember theirs, and a page holds those of the pages below it.
 *
 * @internal
 */

import { Digest } from "../Canonical.js"
import type { Add, Node } from "./trie.js"
import { Branch, childOf, childrenOf, Collision, Known, Leaf, loaded, lowestSlot, UnreadLeaf } from "./trie.js"

/** Below this level a branch has at most a thirty thousandth of the keys, and is digested without a pause. */
const partLevel = 3

/** Digests of smaller branches are not cached, because computing them again takes less. */
const smallestKnown = 8

/** The digest of a text of this length or more is cached, because the branch above it may be digested often. */
const longText = 4_096

const longTexts = new WeakMap<Leaf<unknown>, Known>()

/** Returns the digest of an entry. */
export const digestOfLeaf = <V>(leaf: Leaf<V>, add: Add<V>): Digest => {
  if (leaf instanceof UnreadLeaf && leaf.known.by === add) return leaf.known.digest
  const { key, value } = leaf
  const isLong = typeof value === "string" && value.length >= longText
  const known = isLong ? longTexts.get(leaf) : undefined
  if (known?.by === add) return known.digest
  const own = new Digest().string(key)
  add(value, own)
  if (isLong) longTexts.set(leaf, new Known(add, own))
  return own
}

export function* digested<V>(node: Node<V>, add: Add<V>, into: Digest, level: number): IterableIterator<void> {
  if (level === partLevel || !(node instanceof Branch) || node.known?.by === add) {
    digestNow(node, add, into)
    return yield
  }
  const own = new Digest().int(loaded(node).bitmap)
  for (const child of childrenOf(node)) yield* digested(child, add, own, level + 1)
  finish(node, add, own, into)
}

const digestNow = <V>(node: Node<V>, add: Add<V>, into: Digest): void => {
  if (node instanceof Leaf) into.digest(digestOfLeaf(node, add))
  else if (node instanceof Collision) { for (const leaf of node.leaves) digestNow(leaf, add, into) }
  else if (node.known?.by === add) into.digest(node.known.digest)
  else finish(node, add, ofChildren(node, add), into)
}

const ofChildren = <V>(node: Branch<V>, add: Add<V>): Digest => {
  const { bitmap, children, packed } = loaded(node)
  const own = new Digest().int(bitmap)
  for (let at = 0, left = bitmap; left !== 0; at++, left &= left - 1) {
    const child = children[at]!
    if (typeof child !== "object" && packed?.digest(child, add, own) === true) continue
    digestNow(childOf(node, at, lowestSlot(left)), add, own)
  }
  return own
}

const finish = <V>(node: Branch<V>, add: Add<V>, own: Digest, into: Digest): void => {
  if (node.children.length >= smallestKnown) node.known = new Known(add, own)
  into.digest(own)
}

/** Returns the digest of a branch, which remembers it whatever its size. */
export const digestOf = <V>(node: Branch<V>, add: Add<V>): Digest => {
  if (node.known?.by !== add) node.known = new Known(add, ofChildren(node, add))
  return node.known.digest
}
