/**
 * Finds out where the objects of a changed value have come from. Each object that may carry fields gets its tree under a
 * symbol. A spread copies that symbol, so it follows an object just as the fields would if the code knew them.
 */
import * as Predicate from "effect/Predicate"
import type { Tree } from "./tree.js"

const origin = Symbol("synod/carried")

const elementsOf = (value: unknown): ReadonlyArray<unknown> | undefined =>
  Predicate.isIterable(value) && typeof value !== "string" ? [...value] : undefined

/** Returns the values of the parts of a tree, or undefined if the value has another form. */
const partsIn = ({ parts, shape }: Tree, value: unknown): ReadonlyArray<unknown> | undefined => {
  switch (shape.kind) {
    case "padded":
    case "union":
      return [value]
    case "encoded":
      return /(Chunk|List|HashMap|HashSet)$/.test(shape.by) ? [elementsOf(value)] : undefined
    case "option":
    case "either":
      return Predicate.isRecord(value) ? parts.map(() => value["value"] ?? value["right"] ?? value["left"]) : undefined
    case "map":
      return elementsOf(value)?.flat()
    case "struct":
      return shape.entries !== undefined && Predicate.isRecord(value)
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
    if (isMarked(tree)) Reflect.set(object, origin, tree)
  })
  return count
}

export interface Origins {
  /** The earlier tree of each struct that has kept its mark. */
  readonly of: ReadonlyMap<Tree, Tree>
  /** The parts that were found in the value. */
  readonly visited: ReadonlySet<Tree>
}

export const originsIn = (root: Tree, value: unknown): Origins => {
  const [of, visited] = [new Map<Tree, Tree>(), new Set<Tree>()]
  walk(root, value, (tree, object) => {
    const earlier = isMarked(tree) ? Reflect.get(object, origin) as Tree | undefined : undefined // only `mark` sets it
    visited.add(tree)
    if (earlier !== undefined) of.set(tree, earlier)
  })
  return { of, visited }
}
