/** What the compiler of Schemas makes of each node of the AST. */
import type { Reader, Writer } from "../bytes.js"
import type { Described } from "../description/shape.js"
import type * as AST from "../tree/SchemaAST.js"

/**
 * A codec without its type. `isEmpty` says whether some value takes no bytes. A list of such values is padded, so that
 * a count never exceeds the bytes that follow.
 */
export interface Node extends Described {
  encode: (value: unknown, writer: Writer) => void
  decode: (reader: Reader) => unknown
  isEmpty: boolean
  /** Why no value has an encoding. */
  refusal?: string | undefined
}

export interface Compile {
  (ast: AST.AST): Node
  /**
   * Whether a replica stores the values. One that breaks a filter is then encoded also where the parser of Effect would
   * refuse it.
   */
  isStored: boolean
  /** Whether a stored record keeps the keys that an opaque filter refuses (`recordKeys.ts`). */
  readonly keepsKeys: boolean
}

/** An element of a list takes at least one byte, see `Node.isEmpty`. */
export const padded = (node: Node): Node =>
  !node.isEmpty ? node : {
    encode: (value, writer) => {
      writer.u8(0)
      node.encode(value, writer)
    },
    decode: (reader) => {
      if (reader.u8() !== 0) reader.fail("a pad byte that is not zero")
      return node.decode(reader)
    },
    isEmpty: false,
    shape: { kind: "padded", of: node }
  }
