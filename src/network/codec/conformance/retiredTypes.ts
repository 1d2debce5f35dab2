/**
 * The data types that only Effect 3 has: `Data`, `List` and `SortedSet`.
 *
 * @internal
 */
import * as Data from "effect/Data"
import * as Either from "effect/Either"
import * as Equal from "effect/Equal"
import * as List from "effect/List"
import * as Predicate from "effect/Predicate"
import type * as AST from "effect/SchemaAST"
import * as SortedSet from "effect/SortedSet"
import * as Schemas from "../../../edition/Schemas.js"
import { array, merged } from "./collections.js"
import { type Conform, nothing } from "./Walk.js"

export const data = (content: Conform): Conform => (value, before, walk) => {
  if (!Equal.isEqual(value)) return walk.expect("a value of Data", value)
  const plain = content(value, before, walk)
  return Array.isArray(plain) ? Data.array(plain) : Data.struct(plain as object) // the content is a struct or an array
}

/** `name` is the type constructor of the collection that `ast` decodes. */
export const retiredCollection = (name: string | undefined, ast: AST.AST, item: () => Conform): Conform | undefined => {
  if (name === "effect/List") return list(item())
  const empty = name === "effect/SortedSet" ? Either.getOrUndefined(Schemas.decoderOf(ast)([])) : undefined
  return SortedSet.isSortedSet(empty) ? sortedSet(item(), empty) : undefined
}

/** The case of `changedPart` for a `List`. */
export const changedList = (
  value: unknown,
  note: Conform,
  by: (conform: Conform, make: (all: Array<unknown>) => unknown) => unknown
): unknown => List.isList(value) ? by(list(note), List.fromIterable) : value

/** `empty` has the order of the Schema. */
const sortedSet = (item: Conform, empty: SortedSet.SortedSet<unknown>): Conform => {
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

const list = (item: Conform): Conform => {
  const items = array(item)
  return (value, before, walk) => {
    if (!List.isList(value)) return walk.expect("a List", value)
    const earlier = List.isList(before) ? before : List.nil()
    if (walk.census !== undefined) {
      items(List.toArray(value), List.toArray(earlier), walk)
      return value
    }
    const rest = List.isCons(earlier) ? earlier.tail : earlier
    const front: Array<unknown> = []
    let shared = value
    for (; List.isCons(shared) && shared !== earlier && shared !== rest; shared = shared.tail) front.push(shared.head)
    const conformed = items(front, List.isNil(shared) ? List.toArray(earlier) : nothing, walk)
    if (conformed === front) return value
    return List.prependAll(shared, List.fromIterable(conformed as ReadonlyArray<unknown>)) // `array` returns an array
  }
}
