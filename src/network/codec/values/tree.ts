/** Encoded values as trees, for code that has only their description. */
import { Buffer } from "node:buffer"
import type { Reader, Writer } from "../bytes.js"
import { type Described, type Field, isComposed, type Shape, type Struct, valueOf } from "../description/shape.js"
import { bare } from "../description/typeNames.js"
import * as dynamic from "../schema/dynamicCodec.js"

export interface Tree {
  readonly shape: Shape<Described>
  /** The bytes of a leaf, or those that precede the parts: a count, or the number of a member. */
  readonly head: Uint8Array
  /** The fields of a struct, which may be absent. */
  readonly fields: Array<Tree | undefined>
  /** All other parts. Keys and values alternate in a map and in a record. */
  readonly parts: ReadonlyArray<Tree>
}

/** A struct has its carried fields only in the `whole` layout. */
export type Layout = "whole" | "own"

const fieldsOf = ({ carried = 0, fields }: Struct<Described>, layout: Layout): ReadonlyArray<Field<Described>> =>
  layout === "whole" ? fields : fields.slice(0, fields.length - carried)

export const leafOf = (reader: Reader, { decode, shape }: Described): unknown => {
  switch (shape.kind) {
    case "string":
    case "number":
    case "boolean":
    case "bigint":
      return reader[shape.kind]()
    case "bytes":
      return reader.blob()
    case "date":
      return new Date(reader.number())
    case "unknown":
      return dynamic.decode(reader)
    case "constant":
      return valueOf(shape)
    default:
      return decode === undefined ? reader.fail("a part whose codec was written by hand") : decode(reader)
  }
}

const none: Array<never> = []

const unread: Shape<Described> = { kind: "bytes" }

/** A node that `isLeaf`, and has a decoder, becomes a leaf of bytes. Throws `CodecError`. */
export const parse = (root: Described, reader: Reader, layout: Layout, isLeaf: (node: Described) => boolean): Tree => {
  const go = (node: Described): Tree => {
    const { base } = bare(node)
    const { shape } = base
    let start = reader.offset
    const head = () => reader.bytes.subarray(start, reader.offset)
    if (node.decode !== undefined && isLeaf(node)) {
      node.decode(reader)
      return { shape: unread, head: head(), fields: none, parts: none }
    }
    if (shape.kind === "codec" && shape.of !== undefined && !isComposed(bare(shape.of).base.shape)) return go(shape.of)
    const fields = shape.kind === "struct" ? fieldsIn(fieldsOf(shape, layout)) : none
    start = reader.offset
    const nodes = nodesIn(base, reader)
    return { shape, head: head(), fields, parts: nodes.map(go) }
  }
  const fieldsIn = (fields: ReadonlyArray<Field<Described>>): Array<Tree | undefined> => {
    let mask: Uint8Array | undefined
    let bit = -1
    return fields.map(({ of, optional }, i) => {
      if (optional) mask ??= reader.raw((fields.length - i + 7) >> 3)
      return optional && (mask![++bit >> 3]! & 1 << (bit & 7)) === 0 ? undefined : go(of)
    })
  }
  return go(root)
}

/** Reads the head of a value, and returns the nodes of its parts. */
const nodesIn = (node: Described, reader: Reader): ReadonlyArray<Described> => {
  const { shape } = node
  const repeated = (nodes: ReadonlyArray<Described>) => Array.from({ length: reader.count() }, () => nodes).flat()
  switch (shape.kind) {
    case "padded":
      reader.u8()
      return [shape.of]
    case "encoded":
      return [shape.of]
    case "union":
      return [shape.members[reader.varint()] ?? reader.fail("an unknown member of a union")]
    case "option":
      return reader.boolean() ? shape.of : []
    case "either":
      return [shape.of[reader.boolean() ? 0 : 1]!]
    case "map":
    case "set":
      return repeated(shape.of)
    case "struct":
      return shape.entries === undefined ? [] : repeated([shape.entries.key, shape.entries.value])
    case "tuple": {
      const { elements, rest } = shape
      const length = reader.count()
      const at = (i: number) => elements[i]?.of ?? rest[Math.max(0, rest.length - (length - i))]
      return Array.from({ length }, (_, i) => at(i) ?? reader.fail("a tuple with too many elements"))
    }
    default:
      leafOf(reader, node)
      return []
  }
}

export const write = (tree: Tree, writer: Writer, layout: Layout): void => {
  if (tree.shape.kind === "struct") {
    const fields = fieldsOf(tree.shape, layout)
    const required = fields.filter(({ optional }) => !optional).length
    const optional = tree.fields.slice(required, fields.length)
    const mask = new Uint8Array((fields.length - required + 7) >> 3)
    optional.forEach((field, bit) => field && (mask[bit >> 3]! |= 1 << (bit & 7)))
    for (const field of tree.fields.slice(0, required)) write(field!, writer, layout)
    writer.raw(mask)
    for (const field of optional) if (field !== undefined) write(field, writer, layout)
  }
  writer.raw(tree.head)
  for (const part of tree.parts) write(part, writer, layout)
}

export const isBlank = ({ parts, shape }: Tree): boolean =>
  shape.kind === "union" ? isBlank(parts[0]!) : shape.kind === "constant" && shape.type === "undefined"

/** Whether a struct itself carries a value. */
export const hasCarried = ({ fields, shape }: Tree): boolean =>
  shape.kind === "struct" &&
  fields.slice(shape.fields.length - (shape.carried ?? 0)).some((one) => one && !isBlank(one))

/** Returns the keys and the values of a map or a record. */
export const pairsOf = <A>(parts: ReadonlyArray<A>): ReadonlyArray<readonly [A, A]> =>
  Array.from({ length: parts.length / 2 }, (_, i) => [parts[2 * i]!, parts[2 * i + 1]!])

export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
