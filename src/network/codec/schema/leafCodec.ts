/** Codecs of values without parts. */
import { CodecError, type Reader, type Writer } from "../bytes.js"
import { constantOf, type Leaf } from "../description/shape.js"
import * as Schemas from "../tree/Schemas.js"
import type * as Tree from "../tree/SchemaTree.js"
import * as dynamic from "./dynamicCodec.js"
import { mismatchOf } from "./hints.js"
import type { Node } from "./node.js"

/** A typed encoder and decoder as a Node. The tree guarantees that only values of this type arrive. */
export const leaf = <A>(
  kind: Leaf,
  encode: (value: A, writer: Writer) => void,
  decode: (reader: Reader) => A
): Node => ({
  encode: encode as Node["encode"],
  decode,
  isEmpty: false,
  shape: { kind }
})

export const anything = leaf("unknown", dynamic.encode, dynamic.decode)

/** `Schema.Defect`. An error is written as Effect encodes it. */
export const defect: Node = {
  ...anything,
  encode: (value, writer) =>
    dynamic.encode(value instanceof Error ? dynamic.errorOf(value.name, value.message) : value, writer)
}

export const constant = (value: Tree.LiteralValue | symbol | undefined): Node => ({
  encode: () => {},
  decode: () => value,
  isEmpty: true,
  shape: constantOf(value)
})

/** No value has an encoding. `Never` has no values, so it may occur anywhere. */
export const refused = (ast: Tree.Node, refusal?: string): Node => {
  const fail = (): never => {
    throw new CodecError({ reason: refusal ?? `${String(ast)} has no encoding`, offset: -1 })
  }
  return { encode: fail, decode: fail, isEmpty: false, shape: { kind: "never" }, refusal }
}

/** A registered symbol, which every realm finds by its key. Other symbols would differ after decoding. */
export const symbol: Node = {
  encode: (value, writer) => {
    const key = Symbol.keyFor(value as symbol) // guaranteed by the tree
    if (key === undefined) {
      throw new CodecError({ reason: `${String(value)} has no encoding: use Symbol.for`, offset: -1 })
    }
    writer.string(key)
  },
  decode: (reader) => Symbol.for(reader.string()),
  isEmpty: false,
  shape: { kind: "encoded", by: "Symbol", of: { shape: { kind: "string" } } }
}

export const checked = (node: Node, ast: Tree.Node): Node => {
  const is = Schemas.guardOf(ast)
  return {
    ...node,
    decode: (reader) => {
      const value = node.decode(reader)
      if (!is(value)) reader.breach(mismatchOf(ast, value))
      return value
    },
    shape: { kind: "refined", rules: [{ name: String(ast) }], of: node }
  }
}

export const compileEnums = (ast: Tree.Enums): Node => {
  const values = ast.enums.map((member) => member[1])
  return {
    ...leaf(
      "never",
      (value: string | number, writer) => writer.varint(values.indexOf(value)),
      (reader) => values[reader.varint()] ?? reader.fail("an unknown member of an enumeration")
    ),
    shape: { kind: "union", members: values.map(constant) } // the same bytes
  }
}
