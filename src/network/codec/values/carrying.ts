/**
 * Keeps the fields that a reader does not know through its change of a value. The value is stored under the reader's Schema,
 * with these fields added as optional ones. So any later reader finds them by the usual translation.
 */
import { bytesOf, Reader } from "../bytes.js"
import type { Side } from "../description/description.js"
import { type Described, type Field, mapShape, withParts } from "../description/shape.js"
import { say } from "../description/typeNames.js"
import { isMerge } from "../translation/differences.js"
import { isUndeclared } from "../translation/edits.js"
import type { Finding, Run } from "../translation/relation.js"
import { type EditedSide, relateSides } from "../translation/sides.js"
import { type Origins, originsIn } from "./origins.js"
import { eachCarried, Transfer } from "./Transfer.js"
import { type Layout, parse, type Tree, write } from "./tree.js"

/** Returns the side of a reader with the fields that it skips. */
const extended = (reader: Side, skipped: ReadonlyArray<Finding>): Side => {
  const added = new Map<object | undefined, Map<string, Field<Described>>>()
  for (const { field: { alias, name, of }, reader: { source } } of skipped.map((finding) => finding.skipped!)) {
    const fields = added.get(source) ?? added.set(source, new Map()).get(source)!
    if (!fields.has(name)) fields.set(name, { name, of, optional: true, ...(alias !== undefined && { alias }) })
  }
  // one struct of the reader may stand for two, whose unknown fields have one name and different types
  for (const { field: { name, of }, reader: { source } } of skipped.map((finding) => finding.skipped!)) {
    const other = added.get(source)!.get(name)
    if (other !== undefined && say(other.of) !== say(of)) added.get(source)!.delete(name)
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

/** Returns the nodes that have a struct with carried fields in them. */
const carryingNodes = (root: Described): ReadonlySet<Described> => {
  const parents = new Map<Described, Array<Described>>([[root, []]])
  for (const [node] of parents) {
    mapShape(node.shape, (part) => (parents.get(part) ?? parents.set(part, []).get(part)!).push(node))
  }
  const found = new Set(
    [...parents.keys()].filter(({ shape }) => shape.kind === "struct" && shape.carried !== undefined)
  )
  for (const node of found) for (const parent of parents.get(node)!) found.add(parent)
  return found
}

/** A value of the reader with its carried fields. */
export interface Cargo {
  readonly tree: Tree | undefined
  /** The names of the fields that have lost a value on the way to it. */
  readonly lost: ReadonlySet<string>
}

export const isEmpty = ({ tree }: Cargo): boolean => {
  let hasNone = true
  eachCarried(tree, () => hasNone = false)
  return hasNone
}

const noOrigins: Origins = new Map()

const transferred = (before: Cargo, tree: Tree | undefined, origins: Origins): Cargo => {
  const transfer = new Transfer(origins, origins === noOrigins)
  const lost = new Set(before.lost)
  transfer.fill(tree, before.tree, "key")
  eachCarried(before.tree, (name, value) => transfer.placed.has(value) || lost.add(name))
  return { tree, lost }
}

/** Carries the fields of one written layout through the changes of one reader, which comes from a Schema. */
export class Carrier {
  readonly side: Side
  private readonly skipped: ReadonlyArray<Finding>
  /** A default under one of two names may have been written on purpose. */
  private readonly merged: ReadonlyArray<string>
  private readonly translate: Run
  private readonly parse: (bytes: Uint8Array, layout: Layout) => Tree
  private unplaced = new Set<string>()

  /** `findings` are those from the written layout to the reader. */
  constructor(written: EditedSide, reader: EditedSide, findings: ReadonlyArray<Finding>) {
    this.skipped = findings.filter(isUndeclared)
    this.merged = findings.filter(isMerge).map(({ path }) => path)
    const { node } = this.side = extended(reader, this.skipped)
    const onLoss = ({ name }: Field<Described>) => void this.unplaced.add(name)
    const nodes = carryingNodes(node)
    this.translate = relateSides(written, { ...this.side, edits: reader.edits }, { onLoss }).run
    this.parse = (bytes, layout) => parse(node, new Reader(bytes), layout, (one) => !nodes.has(one))
  }

  /** `own` is the stored value in the reader's layout. Without it nothing is carried. */
  load(stored: Uint8Array, own: Uint8Array | undefined): Cargo {
    const lost = this.unplaced = new Set(this.merged)
    let tree: Tree | undefined
    try {
      tree = this.parse(bytesOf((writer) => this.translate(new Reader(stored), writer)), "whole")
    } catch { // two unknown fields with one name differ in a part
      for (const { skipped } of this.skipped) lost.add(skipped!.field.name)
    }
    return transferred({ tree, lost }, own && this.parse(own, "own"), noOrigins)
  }

  /** `next` has the bytes of the `changed` value. Its objects should come from one that `mark` has got. */
  carry(cargo: Cargo, changed: unknown, next: Uint8Array): Cargo {
    const tree = this.parse(next, "own")
    return transferred(cargo, tree, originsIn(tree, changed))
  }

  /** Returns what is left when the value is deleted. */
  dropped(cargo: Cargo): Cargo {
    return transferred(cargo, undefined, noOrigins)
  }

  /** Returns the value in the layout of `side`, or undefined if it carries nothing. */
  bytesOf(cargo: Cargo): Uint8Array | undefined {
    return isEmpty(cargo) ? undefined : bytesOf((writer) => write(cargo.tree!, writer, "whole"))
  }

  /** Returns the paths of the fields that have lost a value. */
  lossesOf({ lost }: Cargo): ReadonlyArray<string> {
    const paths = (name: string) =>
      this.skipped.filter(({ skipped }) => skipped!.field.name === name).map(({ path }) => path)
    return [...lost].flatMap((name) => paths(name).length === 0 ? [name] : paths(name))
  }
}
