/** Encoded values as trees, for code that has only their description. */
import { Buffer } from "node:buffer"
import { Reader, type Writer } from "../bytes.js"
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

const leafOf = (reader: Reader, { decode, shape }: Described): unknown => {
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

const noFields: Array<never> = []

/** Throws `CodecError`. */
export const parse = (node: Described, reader: Reader, layout: Layout = "whole"): Tree => {
  const { base } = bare(node)
  const { shape } = base
  if (shape.kind === "codec" && shape.of !== undefined && !isComposed(bare(shape.of).base.shape)) {
    return parse(shape.of, reader, layout)
  }
  const fields = shape.kind === "struct" ? parseFields(shape, reader, layout) : noFields
  const start = reader.offset
  const nodes = nodesIn(base, reader)
  const head = reader.bytes.subarray(start, reader.offset)
  return { shape, head, fields, parts: nodes.map((part) => parse(part, reader, layout)) }
}

const parseFields = (struct: Struct<Described>, reader: Reader, layout: Layout): Array<Tree | undefined> => {
  const fields = fieldsOf(struct, layout)
  let mask: Uint8Array | undefined
  let bit = -1
  return fields.map(({ of, optional }, i) => {
    if (optional) mask ??= reader.raw((fields.length - i + 7) >> 3)
    return optional && (mask![++bit >> 3]! & 1 << (bit & 7)) === 0 ? undefined : parse(of, reader, layout)
  })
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

/** Returns the keys and the values of a map or a record. */
export const pairsOf = <A>(parts: ReadonlyArray<A>): ReadonlyArray<readonly [A, A]> =>
  Array.from({ length: parts.length / 2 }, (_, i) => [parts[2 * i]!, parts[2 * i + 1]!])

const plainOf = ({ fields, head, parts, shape }: Tree): unknown => {
  const values = parts.map(plainOf)
  switch (shape.kind) {
    case "padded":
    case "encoded":
    case "union":
      return values[0]
    case "option":
      return values.length === 0 ? { _tag: "None" } : { _tag: "Some", value: values[0] }
    case "either":
      return head[0] === 0 ? { _tag: "Left", left: values[0] } : { _tag: "Right", right: values[0] }
    case "map":
      return pairsOf(values)
    case "set":
    case "tuple":
      return values
    case "struct":
      return Object.fromEntries([
        ...shape.fields.map(({ name }, i) => [name, fields[i] && plainOf(fields[i])]),
        ...pairsOf(values).map(([key, value]) => [String(key), value])
      ])
    default:
      return leafOf(new Reader(head), { shape })
  }
}

const replacer = (_: string, value: unknown): unknown =>
  typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value))
    ? String(value)
    : value instanceof Uint8Array
    ? [...value]
    : value

/** Returns a value as JSON text, for people. Throws `CodecError` for a part whose codec was written by hand. */
export const jsonOf = (node: Described, bytes: Uint8Array): string =>
  JSON.stringify(plainOf(parse(node, new Reader(new Uint8Array(bytes)))), replacer) ?? "null"

export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
