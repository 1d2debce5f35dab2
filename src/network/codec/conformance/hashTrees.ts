/**
 * Effect has no public way to compare two versions of a `HashMap` by what they share. These functions read its tree, and
 * use the public iteration if they do not recognise it.
 *
 * @internal
 */
import type * as HashMap from "effect/HashMap"
import * as Predicate from "effect/Predicate"
import { entriesIn } from "../schema/HashNodes.js"

type Entry = readonly [unknown, unknown]

interface Tree {
  readonly _tag: string
  readonly children?: ReadonlyArray<Tree | undefined>
}

const treeOf = (all: HashMap.HashMap<unknown, unknown>): Tree | undefined =>
  Predicate.hasProperty(all, "_root") ? all._root as Tree : undefined // `collect` checks the tags

/** Returns at least the entries that the earlier version lacks or has with another value. */
export const changesOf = (
  all: HashMap.HashMap<unknown, unknown>,
  earlier: HashMap.HashMap<unknown, unknown>
): ReadonlyArray<Entry> => {
  const entries: Array<Entry> = []
  const tree = treeOf(all)
  return tree !== undefined && collect(tree, treeOf(earlier), entries) ? entries : Array.from(all)
}

/** Returns false for an unknown kind of node. */
const collect = (node: Tree, before: Tree | undefined, into: Array<Entry>): boolean => {
  const { _tag, children } = node
  if (children === undefined) {
    const entries = _tag === "EmptyNode" ? [] : entriesIn(node)
    for (const entry of entries ?? []) into.push(entry)
    return entries !== undefined
  }
  if (_tag !== "IndexedNode" && _tag !== "ArrayNode" && _tag !== "CollisionNode") return false
  const earlier = before?.children ?? [before]
  const isAligned = before?._tag === _tag && earlier.length === children.length
  return children.every((child, i) =>
    child === undefined || child === earlier[i] || (!isAligned && earlier.includes(child)) ||
    collect(child, earlier[i], into)
  )
}
