/**
 * Gives the structs of a new value the carried fields of the earlier one. A struct with a known origin gets those of that
 * origin. For any other, its place decides:
 *
 * | its place | it gets the fields that were there |
 * |---|---|
 * | the root, or the value of a key | always |
 * | a field | if it is equal. With doubt, if it is a class, or is always there and has kept a value |
 * | an element of a list | with doubt, if all objects have lost their origins, and the list has only grown, or one element was equal to it |
 */
import { bytesOf } from "../bytes.js"
import type { Described, Field } from "../description/shape.js"
import type { Origins } from "./origins.js"
import { isBlank, pairsOf, textOf, type Tree, write } from "./tree.js"

/** A `choice` is a field that may be absent, or hold something else. */
type Place = "key" | "field" | "choice"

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
  /** The carried values that have certainly found their place. */
  readonly placed = new Set<Tree>()
  private readonly taken: ReadonlySet<Tree>

  /** `isSameValue` says that both trees have one value. */
  constructor(private readonly origins: Origins, private readonly isSameValue: boolean) {
    this.taken = new Set(origins.of.values())
  }

  /** `earlier` was in the place of `tree`. */
  fill(tree: Tree | undefined, earlier: Tree | undefined, place: Place, isCertain = true): void {
    if (tree === undefined || tree.shape.kind === "bytes") return
    const { parts, shape } = tree
    const before = earlier?.shape === shape ? earlier : undefined
    if (shape.kind === "struct") this.struct(tree, before, place, isCertain)
    else if (shape.kind === "map") this.entries(pairsOf(parts), pairsOf(before?.parts ?? []), isCertain)
    else if (shape.kind === "encoded" && shape.by.endsWith("Map") && parts[0]!.shape.kind === "tuple") {
      const pairs = (map: Tree | undefined) =>
        pairsOf(map?.parts[0]!.parts.flatMap((pair) => unpadded(pair).parts) ?? [])
      this.entries(pairs(tree), pairs(before), isCertain)
    } else if (shape.kind === "set" || (shape.kind === "tuple" && shape.rest.length > 0)) {
      this.list(tree, before, isCertain)
    } else {
      const isChoice = shape.kind === "union" || shape.kind === "option" || shape.kind === "either"
      const same = !isChoice || textOf(tree.head) === textOf(before?.head ?? tree.head) ? before : undefined
      const inner = shape.kind === "tuple" && place === "key"
        ? "field"
        : isChoice && place === "field"
        ? "choice"
        : place
      parts.forEach((part, i) => this.fill(part, same?.parts[i], inner, isCertain))
    }
  }

  private struct(tree: Tree, earlier: Tree | undefined, place: Place, isAbove: boolean): void {
    const [before, isCertain] = this.predecessorOf(tree, earlier, place, isAbove)
    const fieldsOf = (one: Tree | undefined) => one?.shape.kind === "struct" ? one.shape.fields : []
    const [own, others] = [ownCount(tree), fieldsOf(before)]
    fieldsOf(tree).forEach((field, i) => {
      // an object may have moved to a place with another Schema
      const value = before?.fields[others.findIndex((other) => i < own ? other.name === field.name : other === field)]
      if (i < own) return this.fill(tree.fields[i], value, field.optional ? "choice" : "field", isCertain)
      tree.fields[i] = value
      if (value !== undefined && isCertain) this.placed.add(value)
    })
    this.entries(pairsOf(tree.parts), pairsOf(before?.parts ?? []), isCertain)
  }

  /** Returns the struct that another one continues, and whether that is certain. */
  private predecessorOf(
    tree: Tree,
    earlier: Tree | undefined,
    place: Place,
    isCertain: boolean
  ): readonly [Tree | undefined, boolean] {
    const known = this.origins.of.get(tree)
    if (known !== undefined) return [known, true]
    if (earlier === undefined || this.taken.has(earlier) || tree.shape.kind !== "struct") return [undefined, false]
    if (place === "key" || tree.shape.entries !== undefined || ownText(tree) === ownText(earlier)) {
      return [earlier, isCertain]
    }
    const hasKept = tree.fields.some((field, i) =>
      ownText(field) !== "" && ownText(field) === ownText(earlier.fields[i])
    )
    return [tree.shape.class !== undefined || (place === "field" && hasKept) ? earlier : undefined, false]
  }

  private entries(
    pairs: ReadonlyArray<readonly [Tree, Tree]>,
    earlier: ReadonlyArray<readonly [Tree, Tree]>,
    isCertain: boolean
  ): void {
    const before = byKey(earlier, ([key]) => ownText(key))
    for (const pair of pairs) {
      const same = before.get(ownText(pair[0]))
      pair.forEach((part, i) => this.fill(part, same?.[i], "key", isCertain))
    }
  }

  private list(tree: Tree, earlier: Tree | undefined, isCertain: boolean): void {
    const { of, visited } = this.origins
    const isCopy = earlier !== undefined && (of.size === 0 || !visited.has(tree))
    const isGrown = isCopy && earlier.parts.every((part, i) => ownText(part) === ownText(tree.parts[i]))
    const [before, after] = [earlier, tree].map((one) => byKey(isCopy && !isGrown ? one!.parts : [], ownText))
    tree.parts.forEach((part, i) => {
      const key = before!.size === 0 ? "" : ownText(part)
      // an equal element may have taken the place of another
      this.fill(
        part,
        isGrown ? earlier.parts[i] : after!.get(key) && before!.get(key),
        "choice",
        isCertain && this.isSameValue
      )
    })
  }
}
