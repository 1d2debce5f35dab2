/**
 * Gives the structs of a new value the carried fields of the earlier one. A struct with a known origin gets those of that
 * origin. For any other, its place decides:
 *
 * | its place | it gets the fields that were there |
 * |---|---|
 * | the root, or the value of a key | always |
 * | a field | if it is equal |
 * | an element of a list | never |
 *
 * Any other struct may stand for something else than its predecessor, and gets no field.
 */
import { bytesOf } from "../bytes.js"
import type { Described, Field } from "../description/shape.js"
import type { Origins } from "./origins.js"
import { isBlank, pairsOf, textOf, type Tree, write } from "./tree.js"

type Place = "key" | "field"

const ownText = (tree: Tree | undefined): string => tree ? textOf(bytesOf((writer) => write(tree, writer, "own"))) : ""

const carriedIn = ({ shape }: Tree): ReadonlyArray<Field<Described>> =>
  shape.kind === "struct" ? shape.fields.slice(shape.fields.length - (shape.carried ?? 0)) : []

const ownCount = (tree: Tree): number =>
  tree.shape.kind === "struct" ? tree.shape.fields.length - carriedIn(tree).length : 0

/** Calls a function for each carried field that has a value. */
export const eachCarried = (tree: Tree | undefined, visit: (name: string, value: Tree) => void): void => {
  if (tree === undefined) return
  const [own, carried] = [ownCount(tree), carriedIn(tree)]
  tree.fields.forEach((field, i) => {
    if (i < own) eachCarried(field, visit)
    else if (field !== undefined && !isBlank(field)) visit(carried[i - own]!.name, field)
  })
  for (const part of tree.parts) eachCarried(part, visit)
}

/** Returns the elements by their keys. A key that several have leads to none. */
const byKey = <A>(elements: ReadonlyArray<A>, keyOf: (element: A) => string): ReadonlyMap<string, A | undefined> => {
  const found = new Map<string, A | undefined>()
  for (const element of elements) {
    const key = keyOf(element)
    found.set(key, found.has(key) ? undefined : element)
  }
  return found
}

const unpadded = (tree: Tree): Tree => tree.shape.kind === "padded" ? tree.parts[0]! : tree

export class Transfer {
  /** The carried values that have found their place. */
  readonly placed = new Set<Tree>()
  private readonly taken: ReadonlySet<Tree>

  /** `isSameValue` says that both trees have one value. */
  constructor(private readonly origins: Origins, private readonly isSameValue: boolean) {
    this.taken = new Set(origins.values())
  }

  /** `earlier` was in the place of `tree`. */
  fill(tree: Tree | undefined, earlier: Tree | undefined, place: Place): void {
    if (tree === undefined || tree.shape.kind === "bytes") return
    const { parts, shape } = tree
    const before = earlier?.shape === shape ? earlier : undefined
    if (shape.kind === "struct") this.struct(tree, this.predecessorOf(tree, before, place))
    else if (shape.kind === "map") this.entries(pairsOf(parts), pairsOf(before?.parts ?? []))
    else if (shape.kind === "encoded" && shape.by.endsWith("Map") && parts[0]!.shape.kind === "tuple") {
      const pairs = (map: Tree | undefined) =>
        pairsOf(map?.parts[0]!.parts.flatMap((pair) => unpadded(pair).parts) ?? [])
      this.entries(pairs(tree), pairs(before))
    } else if (shape.kind === "set" || (shape.kind === "tuple" && shape.rest.length > 0)) {
      this.list(tree, before)
    } else {
      const isChoice = shape.kind === "union" || shape.kind === "option" || shape.kind === "either"
      const same = !isChoice || textOf(tree.head) === textOf(before?.head ?? tree.head) ? before : undefined
      parts.forEach((part, i) => this.fill(part, same?.parts[i], shape.kind === "tuple" ? "field" : place))
    }
  }

  private struct(tree: Tree, before: Tree | undefined): void {
    const fieldsOf = (one: Tree | undefined) => one?.shape.kind === "struct" ? one.shape.fields : []
    const [own, others] = [ownCount(tree), fieldsOf(before)]
    fieldsOf(tree).forEach((field, i) => {
      // an object may have moved to a place with another Schema
      const value = before?.fields[others.findIndex((other) => i < own ? other.name === field.name : other === field)]
      if (i < own) return this.fill(tree.fields[i], value, "field")
      tree.fields[i] = value
      if (value !== undefined) this.placed.add(value)
    })
    this.entries(pairsOf(tree.parts), pairsOf(before?.parts ?? []))
  }

  /** Returns the struct that another one continues. */
  private predecessorOf(tree: Tree, earlier: Tree | undefined, place: Place): Tree | undefined {
    const known = this.origins.get(tree)
    if (known !== undefined) return known
    if (earlier === undefined || this.taken.has(earlier) || tree.shape.kind !== "struct") return undefined
    const isSame = place === "key" || tree.shape.entries !== undefined || ownText(tree) === ownText(earlier)
    return isSame ? earlier : undefined
  }

  private entries(pairs: ReadonlyArray<readonly [Tree, Tree]>, earlier: ReadonlyArray<readonly [Tree, Tree]>): void {
    const before = byKey(earlier, ([key]) => ownText(key))
    for (const pair of pairs) {
      const same = before.get(ownText(pair[0]))
      pair.forEach((part, i) => this.fill(part, same?.[i], "key"))
    }
  }

  private list(tree: Tree, given: Tree | undefined): void {
    const earlier = this.isSameValue ? given : undefined
    const isInOrder = earlier !== undefined && ownText(tree) === ownText(earlier)
    // a decoded set may have another order
    const before = byKey(isInOrder ? [] : earlier?.parts ?? [], ownText)
    tree.parts.forEach((part, i) => {
      const same = isInOrder ? earlier.parts[i] : before.size === 0 ? undefined : before.get(ownText(part))
      this.fill(part, same, "field")
    })
  }
}
