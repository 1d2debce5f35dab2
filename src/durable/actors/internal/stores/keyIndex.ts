/**
 * Ordered sets of keys, as B+ trees whose nodes are entries of a map. The trees are therefore paged with that map.
 *
 * ```
 * name of a root            the name of its tree
 * name of another node      the name of its tree, its level as one character, and its lower bound
 * text of a node            its level, and then its keys in order, each after a line feed
 * ```
 * The keys of a leaf (level 0) are members of the set. Those of another node are the lower bounds of its children, and
 * the first of them is its own. No name of a tree begins with another one, and no key has a line feed.
 *
 * The shape of a tree is a part of the replicated state. A change of the rules below needs a new version of the machine.
 */

export interface ReadonlyNodes {
  get(name: string): string | undefined
}

export interface Nodes extends ReadonlyNodes {
  set(name: string, text: string): void
  delete(name: string): void
}

interface Node {
  readonly name: string
  readonly level: number
  readonly keys: Array<string>
}

/** A node is split above this length, and joined with a sibling below a quarter of it. */
const maxLength = 1_024

/** Adds a key that the set does not have. */
export const addKey = (nodes: Nodes, tree: string, key: string): void =>
  change(nodes, tree, key, (keys) => keys.splice(rank(keys, key), 0, key))

/** Removes a key that the set has. */
export const removeKey = (nodes: Nodes, tree: string, key: string): void =>
  change(nodes, tree, key, (keys) => keys.splice(rank(keys, key) - 1, 1))

/** Yields the keys above `after`, in order. */
export function* keysAfter(
  nodes: ReadonlyNodes,
  tree: string,
  after: string,
  node = read(nodes, tree)
): Generator<string, void> {
  const { keys, level } = node
  if (level === 0) return yield* keys.slice(rank(keys, after))
  for (let i = Math.max(0, rank(keys, after) - 1); i < keys.length; i++) {
    yield* keysAfter(nodes, tree, after, childOf(nodes, tree, node, i))
  }
}

/** Yields the keys below `before`, in descending order. */
export function* keysBefore(
  nodes: ReadonlyNodes,
  tree: string,
  before: string,
  node = read(nodes, tree)
): Generator<string, void> {
  const { keys, level } = node
  for (let i = rank(keys, before) - 1; i >= 0; i--) {
    if (keys[i] === before) continue
    if (level === 0) yield keys[i]!
    else yield* keysBefore(nodes, tree, before, childOf(nodes, tree, node, i))
  }
}

/** Estimates the sum of `weightOf` over all keys, from at most `samples` of them that are evenly spread. */
export const estimate = (
  nodes: ReadonlyNodes,
  tree: string,
  weightOf: (key: string) => number,
  samples: number,
  node = read(nodes, tree)
): number => {
  const { keys, level } = node
  const count = Math.min(keys.length, level === 0 ? samples : Math.ceil(samples / 4))
  let sum = 0
  for (let i = 0; i < count; i++) {
    const place = Math.floor((i + 0.5) * keys.length / count)
    sum += level === 0
      ? weightOf(keys[place]!)
      : estimate(nodes, tree, weightOf, Math.floor(samples / count), childOf(nodes, tree, node, place))
  }
  return count === 0 ? 0 : sum * keys.length / count
}

const change = (nodes: Nodes, tree: string, key: string, edit: (keys: Array<string>) => void): void => {
  /** Returns whether the keys of the node have changed. The caller writes it. */
  const descend = (node: Node): boolean => {
    if (node.level === 0) {
      edit(node.keys)
      return true
    }
    const place = rank(node.keys, key) - 1
    const child = childOf(nodes, tree, node, place)
    return descend(child) && balance(nodes, tree, node, place, child)
  }
  const root = read(nodes, tree)
  if (descend(root)) writeRoot(nodes, root)
}

/** Writes a changed child. Returns whether this has changed the keys of the parent. */
const balance = (nodes: Nodes, tree: string, parent: Node, place: number, child: Node): boolean => {
  if (!isSmall(child)) return writeChild(nodes, tree, parent, place, child)
  const first = Math.max(0, place - 1)
  const left = first === place ? child : childOf(nodes, tree, parent, first)
  const right = first === place ? childOf(nodes, tree, parent, first + 1) : child
  nodes.delete(right.name)
  parent.keys.splice(first + 1, 1)
  writeChild(nodes, tree, parent, first, { ...left, keys: left.keys.concat(right.keys) })
  return true
}

/** Writes a child, as two if it is large. Returns whether it was. */
const writeChild = (nodes: Nodes, tree: string, parent: Node, place: number, child: Node): boolean => {
  const { keys, level } = child
  const upper = isLarge(child) ? keys.splice(keys.length >> 1) : undefined
  write(nodes, child)
  if (upper === undefined) return false
  write(nodes, { name: nameOf(tree, level, upper[0]!), level, keys: upper })
  parent.keys.splice(place + 1, 0, upper[0]!)
  return true
}

const writeRoot = (nodes: Nodes, root: Node): void => {
  const { keys, level, name: tree } = root
  if (keys.length === 0) return nodes.delete(tree)
  if (level > 0 && keys.length === 1) {
    const only = childOf(nodes, tree, root, 0)
    nodes.delete(only.name)
    return write(nodes, { ...only, name: tree })
  }
  if (!isLarge(root)) return write(nodes, root)
  const higher = { name: tree, level: level + 1, keys: [""] }
  writeChild(nodes, tree, higher, 0, { ...root, name: nameOf(tree, level, "") })
  write(nodes, higher)
}

const lengthOf = ({ keys }: Node): number => keys.reduce((sum, key) => sum + key.length + 1, 0)

const isLarge = (node: Node): boolean => node.keys.length >= 8 && lengthOf(node) > maxLength

const isSmall = (node: Node): boolean => node.keys.length < 2 || lengthOf(node) < maxLength / 4

/** Returns the number of keys up to this one. */
const rank = (keys: ReadonlyArray<string>, key: string): number => {
  let low = 0
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1
    if (keys[middle]! <= key) low = middle + 1
    else high = middle
  }
  return low
}

const levelZero = "a".charCodeAt(0)

const nameOf = (tree: string, level: number, bound: string): string =>
  tree + String.fromCharCode(levelZero + level) + bound

const childOf = (nodes: ReadonlyNodes, tree: string, { keys, level }: Node, place: number): Node =>
  read(nodes, nameOf(tree, level - 1, keys[place]!))

const read = (nodes: ReadonlyNodes, name: string): Node => {
  const text = nodes.get(name)
  return text === undefined
    ? { name, level: 0, keys: [] }
    : { name, level: text.charCodeAt(0) - levelZero, keys: text.slice(2).split("\n") }
}

const write = (nodes: Nodes, { keys, level, name }: Node): void =>
  nodes.set(name, `${String.fromCharCode(levelZero + level)}\n${keys.join("\n")}`)
