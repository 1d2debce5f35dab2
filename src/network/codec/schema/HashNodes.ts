/** The private parts of a `HashMap` and a `HashSet`. Each function returns `undefined` for what it does not recognise. */
import * as HashMap from "effect/HashMap"
import type * as HashSet from "effect/HashSet"
import * as Predicate from "effect/Predicate"

/** The entries of a node without children. */
export const entriesIn = (node: { readonly _tag: string }): ReadonlyArray<readonly [unknown, unknown]> | undefined =>
  node._tag === "LeafNode" && "key" in node && "value" in node
    ? [[node.key, node.value]]
    : node._tag === "CollisionNode" && "entries" in node && Array.isArray(node.entries)
    ? node.entries
    : undefined

export const keysOf = (all: HashSet.HashSet<unknown>): HashMap.HashMap<unknown, unknown> | undefined =>
  Predicate.hasProperty(all, "keyMap") && HashMap.isHashMap(all.keyMap) ? all.keyMap : undefined
