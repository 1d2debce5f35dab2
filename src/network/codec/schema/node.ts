/** What the compiler of Schemas makes of each node of the tree. */
import type { Reader, Writer } from "../bytes.js"
import { placesIn } from "../description/places.js"
import type { Described } from "../description/shape.js"
import type * as Tree from "../tree/SchemaTree.js"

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
  (ast: Tree.Node): Node
  /**
   * Whether a replica stores the values. One that breaks a filter is then encoded also where the parser would
   * refuse it.
   */
  isStored: boolean
  /** Whether a stored record keeps the keys that an opaque filter refuses (`recordKeys.ts`). */
  readonly keepsKeys: boolean
  /** The node of the whole Schema, in which an error finds its place. */
  root?: Node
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

/** The paths of the parts that have this shape, to begin an error with. Empty for the whole value. */
export const placeOf = (shape: Node["shape"], { root }: Compile): string => {
  const has = ({ shape: own }: Described): boolean =>
    own === shape || ((own.kind === "refined" || own.kind === "suspended") && has(own.of))
  const paths = root === undefined ? [] : placesIn(root).filter(({ node }) => has(node)).map(({ path }) => path)
  const text = [...new Set(paths)].join(" or ")
  return text === "" ? "" : `${text}: `
}
