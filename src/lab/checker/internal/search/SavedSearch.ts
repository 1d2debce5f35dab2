/**
 * The state of a search as plain data, so that another process can continue it.
 *
 * The fields of the search are numbers, typed arrays, and lists and objects of these. They are copied into records, and
 * later assigned to the fields of a new search with the same settings. A typed array that two fields share stays
 * shared. The names of these fields are part of the format of a checkpoint, so they cannot be renamed.
 */

/** Numbers, texts, typed arrays, and lists, Maps and records of these. */
export type Saved = { readonly [field: string]: unknown }

/** Returns the fields of an object, without those that `isLeft` names. Functions are left out. */
export const save = (object: object, isLeft: ReadonlySet<string> = new Set()): Saved => {
  const saved: Record<string, unknown> = {}
  for (const [field, value] of Object.entries(object)) {
    if (isLeft.has(field) || typeof value === "function") continue
    saved[field] = copy(value)
  }
  return saved
}

const copy = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || value instanceof Map) return value
  return Array.isArray(value) ? value.map(copy) : save(value)
}

/** Whether a field has an object of the search, which keeps its class. Everything else is replaced. */
const isKept = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value) &&
  !(value instanceof Map) && Object.getPrototypeOf(value) !== Object.prototype

/** Assigns saved fields. */
export const load = (object: object, saved: Saved): void => {
  const fields = object as Record<string, unknown> // the fields that `save` has read
  for (const [field, value] of Object.entries(saved)) {
    const present = fields[field]
    if (isKept(present)) load(present, value as Saved)
    else fields[field] = value
  }
}
