/**
 * The basic kinds of a Schema. A field that is renamed often gets a stricter or a wider type in the same edit, so the search for a
 * lost line of `renamed` compares only these kinds.
 */
import { type Described, mapShape } from "../../../../network/codec/description/shape.js"

/** A record and a map count as structs, a set as an array, and a bigint as a number. */
const synonyms: Readonly<Record<string, string>> = {
  bigint: "number",
  map: "struct",
  persistentMap: "struct",
  set: "tuple",
  combine: "tuple"
}

/** The shapes whose values have the kinds of their parts. */
const wrappers = new Set(["refined", "suspended", "padded", "encoded", "union", "option", "either", "cached"])

const blanks = new Set(["null", "undefined", "never"])

const rawKindsOf = (root: Described): ReadonlyArray<string> => {
  const [nodes, kinds] = [new Set([root]), new Set<string>()]
  for (const { shape } of nodes) {
    // these maps are stored as arrays of pairs
    if (shape.kind === "encoded" && /effect\/(Hash|Sorted)Map$/.test(shape.by)) kinds.add("map")
    if (wrappers.has(shape.kind) || (shape.kind === "codec" && shape.of !== undefined)) {
      mapShape(shape, (part) => nodes.add(part))
    } else if (shape.kind === "struct" && shape.entries !== undefined) kinds.add("map")
    else kinds.add(shape.kind === "constant" ? shape.type : shape.kind)
  }
  return [...kinds].filter((kind) => !blanks.has(kind))
}

const kindsOf = (root: Described): ReadonlyArray<string> => rawKindsOf(root).map((kind) => synonyms[kind] ?? kind)

/** Whether two Schemas have a basic kind in common. `Schema.Unknown` has every kind. */
export const haveSameKind = (one: Described, other: Described): boolean => {
  const [these, those] = [kindsOf(one), kindsOf(other)]
  return these.some((a) => those.some((b) => a === b || a === "unknown" || b === "unknown"))
}
