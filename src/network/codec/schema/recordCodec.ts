/**
 * The fixed fields of a struct, in order. `generated` encodes and decodes 1.6-1.9 M AppendEntries of 100 bytes per CPU
 * second. `interpreted`, its slow reference, achieves 1.1-1.2 M.
 */
import type { Reader, Writer } from "../bytes.js"
import { setKey } from "./dynamicCodec.js"
import type { Node } from "./node.js"

export type Field = readonly [name: string, node: Node]

/** What the codec of a record needs of a field. */
type Coded = readonly [name: string, codec: Pick<Node, "decode" | "encode">]

export interface RecordCodec {
  readonly encode: (value: unknown, writer: Writer) => void
  readonly decode: (reader: Reader) => Record<PropertyKey, unknown>
}

/** Maximum number of fields for generated code. V8 treats a larger object as a dictionary. */
const maxGenerated = 100

export const recordOf = (fields: ReadonlyArray<Coded>): RecordCodec =>
  (fields.length <= maxGenerated ? generated(fields) : undefined) ?? interpreted(fields)

/**
 * Returns a codec with its own source code for each struct. Closures of one source text share their type feedback, so
 * every field access of every struct would be megamorphic. Returns `undefined` if the process forbids code from strings
 * (`--disallow-code-generation-from-strings`). The source contains only indices and JSON-quoted field names, which come
 * from the program's own Schemas and tables, and never data.
 */
export const generated = (fields: ReadonlyArray<Coded>): RecordCodec | undefined => {
  const name = (field: Coded) => JSON.stringify(field[0])
  const nodes = fields.map((_, i) => `n${i}`).join()
  const writes = fields.map((field, i) => `n${i}.encode(value[${name(field)}], writer)`).join(";")
  // a plain "__proto__" would set the prototype, and other computed keys would be slower than plain ones
  const key = (field: Coded) => field[0] === "__proto__" ? `[${name(field)}]` : name(field)
  const reads = fields.map((field, i) => `${key(field)}: n${i}.decode(reader)`).join()
  try {
    const make = new Function(
      nodes,
      `return { encode: (value, writer) => {${writes}}, decode: (reader) => ({${reads}}) }`
    )
    return make(...fields.map((field) => field[1])) as RecordCodec // guaranteed by the source above
  } catch {
    return undefined
  }
}

export const interpreted = (fields: ReadonlyArray<Coded>): RecordCodec => ({
  encode: (value, writer) => {
    const record = value as Record<PropertyKey, unknown> // guaranteed by the tree
    for (let i = 0; i < fields.length; i++) fields[i]![1].encode(record[fields[i]![0]], writer)
  },
  decode: (reader) => {
    const out: Record<PropertyKey, unknown> = {}
    for (let i = 0; i < fields.length; i++) setKey(out, fields[i]![0], fields[i]![1].decode(reader))
    return out
  }
})
