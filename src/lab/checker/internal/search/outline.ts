/** What a model and its settings say without running a function. A checkpoint fits only a search with its outline. */
import { encode, fingerprint } from "../../../../core/Canonical.js"
import type { Settings } from "../types.js"

/** A fingerprint for each field. */
export type Outline = ReadonlyMap<string, string>

export const outlineOf = (model: object, settings: Settings): Outline => {
  const { exact = false, lean = false, order = "breadth", symmetry = false } = settings
  const fields = Object.entries({ ...model, options: { exact, lean, order: lean ? "depth" : order, symmetry } })
  return new Map(
    fields.flatMap(([field, value]: [string, unknown]) =>
      field === "protocol" || value === undefined ? [] : [[field, fingerprint(dataOf(value, []))] as const]
    )
  )
}

/** Returns the first field in which two outlines differ. */
export const differenceOf = (one: Outline, other: Outline): string | undefined =>
  [...one.keys(), ...other.keys()].find((field) => one.get(field) !== other.get(field))

/** Leaves out the functions. The audit compares their results. */
const dataOf = (value: unknown, outer: ReadonlyArray<unknown>): unknown => {
  if (typeof value === "function" || outer.includes(value)) return "code"
  if (typeof value !== "object" || value === null) return `${typeof value} ${String(value)}`
  const inner = (item: unknown) => dataOf(item, [...outer, value])
  if (Array.isArray(value)) return value.map(inner)
  if (Object.getPrototypeOf(value) === Object.prototype) {
    return new Map(Object.entries(value).map(([key, item]) => [key, inner(item)]))
  }
  try {
    return encode(value)
  } catch {
    return "code" // an instance of a class, such as a client
  }
}
