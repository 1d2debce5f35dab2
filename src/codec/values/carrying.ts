/**
 * Keeps the fields that a reader does not know through its change of a value. The value is stored under the reader's Schema,
 * with these fields added as optional ones. So any later reader finds them by the usual translation.
 *
 * | the field is in | it is carried if |
 * |---|---|
 * | a struct, a tuple, an option or a union | the new value has the same member there |
 * | the value of a record or a map | the new value has the same key |
 * | an element of a list or a set | the new value has an element that is equal in all known fields |
 */
import { bytesOf, Reader } from "../bytes.js"
import type { Side } from "../description/composition.js"
import { type Described, type Field, withParts } from "../description/shape.js"
import { isUndeclared } from "../translation/edits.js"
import type { Finding } from "../translation/relation.js"
import { type EditedSide, relateSides } from "../translation/sides.js"
import { pairsOf, parse, textOf, type Tree, write } from "./tree.js"

/** Returns the side of a reader with the fields that it skips. */
const extended = (reader: Side, skipped: ReadonlyArray<Finding>): Side => {
  const added = new Map<object | undefined, Map<string, Field<Described>>>()
  for (const { field: { alias, name, of }, reader: { source } } of skipped.map((finding) => finding.skipped!)) {
    const fields = added.get(source) ?? added.set(source, new Map()).get(source)!
    if (!fields.has(name)) fields.set(name, { name, of, optional: true, ...(alias !== undefined && { alias }) })
  }
  added.delete(undefined)
  const known = new Map<Described, Described>()
  const go = (node: Described): Described => {
    if (known.has(node)) return known.get(node)!
    const copy = { ...node }
    known.set(node, copy)
    const shape = withParts(node.shape, go)
    if (shape.kind !== "struct" || !added.has(shape.source)) return Object.assign(copy, { shape })
    const fields = [...added.get(shape.source)!.values()].sort((a, b) => a.name < b.name ? -1 : 1)
    return Object.assign(copy, { shape: { ...shape, fields: [...shape.fields, ...fields], carried: fields.length } })
  }
  return { plain: go(reader.plain), node: go(reader.node), defaults: reader.defaults }
}

const ownText = (tree: Tree): string => textOf(bytesOf((writer) => write(tree, writer, "own")))

/** Returns the pairs of elements that have the same key. Those at the same position come first. */
const matched = <A>(before: ReadonlyArray<A>, after: ReadonlyArray<A>, keyOf: (element: A) => string) => {
  const [earlier, later] = [before.map(keyOf), after.map(keyOf)]
  const moved = new Map<string, Array<A>>()
  for (let i = before.length - 1; i >= 0; i--) {
    const key = earlier[i]!
    if (key !== later[i]) (moved.get(key) ?? moved.set(key, []).get(key)!).push(before[i]!)
  }
  return after.map((element, i) =>
    [earlier[i] === later[i] ? before[i] : moved.get(later[i]!)?.pop(), element] as const
  )
}

/** Moves the carried fields from `before` to `after`. `isMap` says that a list has the entries of a map. */
const move = (before: Tree | undefined, after: Tree | undefined, isMap = false): void => {
  if (before === undefined || after?.shape !== before.shape) return
  const { shape } = before
  if (shape.kind === "struct") {
    const own = shape.fields.length - (shape.carried ?? 0)
    for (let i = 0; i < own; i++) move(before.fields[i], after.fields[i])
    for (const field of before.fields.splice(own)) after.fields.push(field)
  }
  if (shape.kind === "struct" || shape.kind === "map") {
    for (const [from, to] of matched(pairsOf(before.parts), pairsOf(after.parts), ([key]) => ownText(key))) {
      from?.forEach((part, i) => move(part, to[i]))
    }
  } else if (shape.kind === "set" || (shape.kind === "tuple" && shape.rest.length > 0)) {
    const keyOf = (element: Tree) => ownText(isMap ? element.parts[0] ?? element : element)
    for (const [from, to] of matched(before.parts, after.parts, keyOf)) move(from, to)
  } else if (shape.kind === "tuple" || textOf(before.head) === textOf(after.head)) {
    before.parts.forEach((part, i) => move(part, after.parts[i], shape.kind === "encoded" && shape.by.endsWith("Map")))
  }
}

const isBlank = ({ parts, shape }: Tree): boolean =>
  shape.kind === "union" ? isBlank(parts[0]!) : shape.kind === "constant" && shape.type === "undefined"

/** Adds the names of the carried fields that have a value. */
const collect = (tree: Tree | undefined, names: Set<string>): Set<string> => {
  if (tree === undefined) return names
  const { fields, parts, shape } = tree
  const own = shape.kind === "struct" ? shape.fields.length - (shape.carried ?? 0) : 0
  fields.forEach((field, i) => {
    if (i < own) collect(field, names)
    else if (shape.kind === "struct" && field !== undefined && !isBlank(field)) names.add(shape.fields[i]!.name)
  })
  for (const part of parts) collect(part, names)
  return names
}

export interface Carried {
  /** The new value in the layout of `Carrier.side`, or undefined if it carries nothing. */
  readonly bytes: Uint8Array | undefined
  /** The paths of the fields that have lost a value. */
  readonly lost: ReadonlyArray<string>
}

/** Carries the fields of one written layout through the changes of one reader, which comes from a Schema. */
export class Carrier {
  readonly side: Side
  private readonly skipped: ReadonlyArray<Finding>
  private readonly translate: (bytes: Uint8Array) => Tree
  private lost = new Set<string>()

  /** `findings` are those from the written layout to the reader. */
  constructor(written: EditedSide, reader: EditedSide, findings: ReadonlyArray<Finding>) {
    this.skipped = findings.filter(isUndeclared)
    this.side = extended(reader, this.skipped)
    const onLoss = ({ name }: Field<Described>) => void this.lost.add(name)
    const { run } = relateSides(written, { ...this.side, edits: reader.edits }, { onLoss })
    this.translate = (bytes) => parse(this.side.node, new Reader(bytesOf((writer) => run(new Reader(bytes), writer))))
  }

  /** `stored` has the written layout, and `next` that of the reader. Without `next` it carries nothing. */
  carry(stored: Uint8Array, next: Uint8Array | undefined): Carried {
    const { side, skipped } = this
    this.lost = new Set()
    let before: Tree
    try {
      before = this.translate(stored)
    } catch { // one struct of the reader stands for two, whose unknown fields have one name and different types
      return { bytes: undefined, lost: skipped.map(({ path }) => path) }
    }
    const after = next && parse(side.node, new Reader(next), "own")
    move(before, after)
    const lost = collect(before, this.lost)
    return {
      bytes: collect(after, new Set()).size === 0 ? undefined : bytesOf((writer) => write(after!, writer, "whole")),
      lost: skipped.filter((finding) => lost.has(finding.skipped!.field.name)).map(({ path }) => path)
    }
  }
}
