/**
 * Finds out where the objects of a changed value have come from. An object is known by its identity. One that carries a value
 * also gets a symbol. A spread copies that symbol, so it follows the object just as the field would if the code knew it.
 */
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import { hasCarried, type Tree } from "./tree.js"

const identities = new WeakMap<object, Tree>()

/** Each Schema has its own symbol, so that an object keeps its mark when another one is spread into it. */
const symbols = new WeakMap<object, symbol>()

const symbolOf = ({ shape }: Tree): symbol | undefined => {
  const source = shape.kind === "struct" && shape.carried !== undefined ? shape.source : undefined
  return source && (symbols.get(source) ?? symbols.set(source, Symbol("synod/carried")).get(source))
}

/** A hashed collection has another order after each decoding if it knows its keys only by their identity. */
const isOrdered = (by: string, elements: ReadonlyArray<unknown> = []): boolean =>
  /(Chunk|List)$/.test(by) || (by.endsWith("HashMap") && elements.every((pair) => {
    const key: unknown = Array.isArray(pair) ? pair[0] : pair
    return typeof key !== "object" || Equal.isEqual(key)
  }))

const elementsOf = (value: unknown): ReadonlyArray<unknown> | undefined =>
  Predicate.isIterable(value) && typeof value !== "string" ? [...value] : undefined

/** Returns the values of the parts of a tree, or undefined if the value has another form. */
const partsIn = ({ parts, shape }: Tree, value: unknown): ReadonlyArray<unknown> | undefined => {
  switch (shape.kind) {
    case "padded":
    case "union":
      return [value]
    case "encoded":
      return isOrdered(shape.by, elementsOf(value)) ? [elementsOf(value)] : undefined
    case "option":
    case "either":
      return Predicate.isObject(value)
        ? parts.map(() => value["value"] ?? value["success"] ?? value["failure"])
        : undefined
    case "map":
      return elementsOf(value)?.flat()
    case "struct":
      return shape.entries !== undefined && Predicate.isObject(value)
        ? Object.entries(value).filter(([key]) => !shape.fields.some(({ name }) => name === key)).flat()
        : undefined
    default:
      return elementsOf(value)
  }
}

/** Visits a value together with its tree, as far as they have the same form. */
const walk = (tree: Tree | undefined, value: unknown, visit: (tree: Tree, value: object) => void): void => {
  if (tree === undefined || typeof value !== "object" || value === null || tree.shape.kind === "bytes") return
  const { fields, parts, shape } = tree
  visit(tree, value)
  if (shape.kind === "struct") {
    for (const [i, { alias, name }] of shape.fields.slice(0, shape.fields.length - (shape.carried ?? 0)).entries()) {
      walk(fields[i], Reflect.get(value, alias === undefined || name in value ? name : alias), visit)
    }
  }
  const values = parts.length === 0 ? undefined : partsIn(tree, value)
  if (values?.length === parts.length) parts.forEach((part, i) => walk(part, values[i], visit))
}

const isMarked = ({ shape }: Tree): boolean => shape.kind === "struct" && shape.entries === undefined

/** Gives the objects of a value their trees, and returns the number of trees that it has visited. */
export const mark = (root: Tree, value: unknown): number => {
  let count = 0
  walk(root, value, (tree, object) => {
    count += 1 + tree.fields.length
    if (isMarked(tree)) identities.set(object, tree)
    if (hasCarried(tree)) Reflect.set(object, symbolOf(tree)!, tree)
  })
  return count
}

/** The earlier tree of each struct that has kept its mark. */
export type Origins = ReadonlyMap<Tree, Tree>

export const originsIn = (root: Tree, value: unknown): Origins => {
  const origins = new Map<Tree, Tree>()
  walk(root, value, (tree, object) => {
    const symbol = symbolOf(tree)
    const copied = symbol && Reflect.get(object, symbol) as Tree | undefined // only `mark` sets it
    const earlier = isMarked(tree) ? identities.get(object) ?? copied : undefined
    if (earlier !== undefined) origins.set(tree, earlier)
  })
  return origins
}
