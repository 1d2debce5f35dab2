/**
 * Permutations of interchangeable names in a model.
 *
 * An atom is a string that stands for a node or a value, such as `r1`. It occurs in a state as a whole string, as a
 * member of a Set, as a key of a record or Map, and between dots in the name of a variable (`rm.r1`). A permutation
 * replaces it in all these places and nowhere else. So no other string of the model may equal an atom, and a list whose
 * order depends on atoms, such as a sorted array of them, must be a Set instead.
 *
 * @since 0.1.0
 */

import { encode } from "../../core/Canonical.js"
import { isData, isRedacted, isYieldable } from "../../core/internal/effectMarks.js"
import type { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import type { PersistentMap } from "../../core/PersistentMap.js"

/**
 * Declares which nodes of a system differ only in name.
 *
 * A renaming changes the slot of a node, its messages, and every id in states, messages, timers, records and histories,
 * by the rule above. Clients are not renamed, except for ids in what they know. Messages to different nodes that wait
 * for the same write leave together, so states that differ only in their order are one.
 *
 * @since 0.1.0
 * @category models
 */
export interface NodeSymmetry {
  readonly classes: ReadonlyArray<ReadonlyArray<NodeId>>
  /**
   * Keys of records, at any depth, whose lists are in the order of the model's nodes. The lists contain ids, or lists
   * that start with one. They represent sets and maps, so no claim may depend on their order.
   */
  readonly inNodeOrder?: ReadonlyArray<string> | undefined
}

/**
 * The position of each node in its model, and the keys of lists in this order.
 *
 * @since 0.1.0
 * @category models
 */
export interface NodeOrder {
  readonly places: ReadonlyMap<string, number>
  readonly keys: ReadonlySet<string>
}

const noOrder: NodeOrder = { places: new Map(), keys: new Set() }

/**
 * The replacement of each atom. Other atoms stay.
 *
 * @since 0.1.0
 * @category models
 */
export type Permutation = ReadonlyMap<string, string>

/**
 * Returns all combinations of the permutations of each class, the identity first. Throws a `RangeError` for more than
 * 10,080.
 *
 * @example
 * ```ts
 * import { Symmetry } from "synod/lab"
 *
 * Symmetry.group([["r1", "r2", "r3"], ["yes", "no"]]).length // 12: 3! times 2!
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const group = (classes: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<Permutation> => {
  let size = 1
  for (const atoms of classes) for (let n = 2; n <= atoms.length; n++) size *= n
  if (size > maxGroup) throw new RangeError(`${size} permutations are more than ${maxGroup}`)
  let all: ReadonlyArray<Permutation> = [new Map()]
  for (const atoms of classes) {
    const orders = arrangements(atoms)
    all = all.flatMap((before) =>
      orders.map((order) => new Map([...before, ...atoms.map((a, i) => [a, order[i]!] as const)]))
    )
  }
  return all
}

const maxGroup = 10_080

const arrangements = (atoms: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> =>
  atoms.length === 0
    ? [[]]
    : atoms.flatMap((atom, i) => arrangements(atoms.toSpliced(i, 1)).map((rest) => [atom, ...rest]))

/**
 * Returns the value with its atoms replaced. Lists in the order of nodes are sorted again. Throws a `TypeError` for an
 * unknown class.
 *
 * @example
 * ```ts
 * import { Symmetry } from "synod/lab"
 *
 * const swap = new Map([["r1", "r2"], ["r2", "r1"]])
 * Symmetry.permute({ leader: "r1", voters: ["r1", "r3"] }, swap) // { leader: "r2", voters: ["r2", "r3"] }
 * ```
 *
 * @since 0.1.0
 * @category permuting
 */
export const permute = (value: unknown, permutation: Permutation, order: NodeOrder = noOrder): unknown => {
  if (typeof value === "string") return permutation.get(value) ?? value
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value
  const image = (item: unknown): unknown => permute(item, permutation, order)
  if (Array.isArray(value)) return value.map(image)
  if (value instanceof Set) return new Set([...value].map(image))
  if (value instanceof Map) return new Map([...value].map(([k, v]) => [image(k), image(v)]))
  if (isLog(value)) {
    return [...value.entries()].reduce(
      (log, entry) => log.append(image(entry) as Entry), // a renamed entry keeps its term
      value.truncateFrom(value.floor + 1)
    )
  }
  if (isPersistentMap(value)) {
    const empty = [...value].reduce((map, [key]) => map.delete(key), value)
    return [...value].reduce((map, [key, item]) => map.set(permutation.get(key) ?? key, image(item)), empty)
  }
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) {
    // the data types of Effect, without its collections
    const isCollection = Symbol.iterator in value && !isYieldable(value)
    if (!isData(value) || isCollection || isRedacted(value)) {
      throw new TypeError(`a ${value.constructor.name} cannot be renamed`)
    }
    return Object.setPrototypeOf(image({ ...value }), prototype as object)
  }
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      const renamed = image(item)
      return [
        permutation.get(key) ?? key,
        order.keys.has(key) && Array.isArray(renamed) ? inOrder(renamed, order) : renamed
      ]
    })
  )
}

type Entry = { readonly term: number }

/**
 * Whether a value is a `Log`, perhaps of another copy of the package. It is recognised by its fields.
 *
 * @since 0.2.0
 * @category guards
 */
export const isLog = (value: object): value is Log<Entry> => "floorTerm" in value && "truncateFrom" in value

/**
 * Whether a value is a `PersistentMap`, perhaps of another copy of the package.
 *
 * @since 0.2.0
 * @category guards
 */
export const isPersistentMap = (value: object): value is PersistentMap<unknown> =>
  "toJSON" in value && "size" in value && "delete" in value && Symbol.iterator in value

const inOrder = (list: ReadonlyArray<unknown>, order: NodeOrder): ReadonlyArray<unknown> =>
  list.toSorted((a, b) => positionOf(a, order) - positionOf(b, order))

const positionOf = (member: unknown, { places: positions }: NodeOrder): number => {
  const id: unknown = Array.isArray(member) ? member[0] : member
  return (typeof id === "string" ? positions.get(id) : undefined) ?? -1
}

/**
 * Returns the value without the order of its lists that are in the order of nodes, for encodings. Throws a `RangeError`
 * if such a list is not in this order.
 *
 * @since 0.1.0
 * @category permuting
 */
export const unordered = (value: unknown, order: NodeOrder): unknown => {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value
  const inside = (item: unknown): unknown => unordered(item, order)
  if (Array.isArray(value)) return value.map(inside)
  if (value instanceof Set) return new Set([...value].map(inside))
  if (value instanceof Map) return new Map([...value].map(([k, v]) => [inside(k), inside(v)]))
  if (isLog(value)) return inside(value.toJSON())
  if (isPersistentMap(value)) return inside(new Map(value))
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) return value // its encoding describes it completely
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      if (!order.keys.has(key) || !Array.isArray(item)) return [key, inside(item)]
      const positions = item.map((member) => positionOf(member, order))
      if (positions.some((position, i) => position <= (positions[i - 1] ?? -1))) {
        throw new RangeError(`${key} is not in the order of the nodes: ${encode(item)}`)
      }
      return [key, new Set(item.map(inside))]
    })
  )
}

/**
 * Returns the text with each atom replaced that occurs in it as a word. This gives the name of an event after a
 * renaming.
 *
 * @since 0.1.0
 * @category permuting
 */
export const permuteWords = (text: string, permutation: Permutation): string =>
  text.replaceAll(/\w+/g, (word) => permutation.get(word) ?? word)

/**
 * Returns the name of the variable that has the value of this one after the permutation.
 *
 * @since 0.1.0
 * @category permuting
 */
export const permuteName = (name: string, permutation: Permutation): string =>
  name.split(".").map((part) => permutation.get(part) ?? part).join(".")

/**
 * Returns the state with its atoms replaced, in names and in values.
 *
 * @since 0.1.0
 * @category permuting
 */
export const permuteState = <V extends { readonly [name: string]: unknown }>(state: V, permutation: Permutation): V => {
  const moved: Record<string, unknown> = {}
  for (const name of Object.keys(state)) moved[name] = undefined // keeps the order of the variables
  for (const [name, value] of Object.entries(state)) {
    moved[permuteName(name, permutation)] = permute(value, permutation)
  }
  return moved as V // the same variables, because a permutation maps the names of a class to each other
}
