/**
 * The values in a message that a Byzantine node can change.
 *
 * @internal
 */
export type Leaf = number | boolean | string

/** A leaf with the name of its field. The items of an array have the name of the array. */
export interface Field {
  readonly name: string
  readonly leaf: Leaf
}

/** Returns the leaves of a message, in the order in which `mapLeaves` visits them. */
export const fieldsOf = (message: unknown): ReadonlyArray<Field> => {
  const fields: Array<Field> = []
  mapLeaves(message, (field) => {
    fields.push(field)
    return field.leaf
  })
  return fields
}

/**
 * Returns the value with changed leaves. Parts without a change keep their identity. Tags stay, and so do instances of
 * classes, because changing them could violate their invariants.
 */
export const mapLeaves = (value: unknown, change: (field: Field) => Leaf, name = ""): unknown => {
  if (typeof value === "number" || typeof value === "boolean" || typeof value === "string") {
    return change({ name, leaf: value })
  }
  if (typeof value !== "object" || value === null) return value
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== Array.prototype && prototype !== null) return value

  let result = value
  for (const [key, part] of Object.entries(value)) {
    const next = key === "_tag" ? part : mapLeaves(part, change, Array.isArray(value) ? name : key)
    if (!Object.is(next, part)) {
      result = Array.isArray(result)
        ? result.with(Number(key), next)
        : { ...result, [key]: next }
    }
  }
  return result
}

/** Returns the leaf with a small change. */
export const similar = (leaf: Leaf, choose: (n: number, label: string) => number): Leaf => {
  if (typeof leaf === "number") return leaf + [1, -1, 2][choose(3, "change")]!
  return typeof leaf === "boolean" ? !leaf : `${leaf}'`
}
