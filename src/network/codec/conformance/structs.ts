/**
 * The structs and records in a value. Decoding gives a plain object, with the fields of the Schema in a fixed order.
 *
 * @internal
 */
import { setKey } from "../schema/dynamicCodec.js"
import { fieldIn, hasField } from "../schema/fields.js"
import { ValueCensus } from "./classValues.js"
import type { Conform, Walk } from "./Walk.js"
import { nothing } from "./Walk.js"

export interface Field {
  readonly name: string
  readonly isOptional: boolean
  readonly conform: Conform
}

/** The entries of a record. */
export interface Entries {
  /** Checks a new key. */
  readonly key?: Conform | undefined
  /** True if a filter of the application refuses the key, and its two values differ. */
  readonly isOverwritten?: (key: string, value: unknown, before: unknown) => boolean
  readonly conform: Conform
}

type Fields = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is Fields => typeof value === "object" && value !== null

/** `fields` are in the order of decoding. `isClass` means that the value may have other properties. */
export const struct = (fields: ReadonlyArray<Field>, entries: Entries | undefined, isClass = false): Conform => {
  const names = new Set(fields.map(({ name }) => name))
  // JavaScript puts keys that are integers first, in whatever order they are set
  const order = Object.keys(Object.fromEntries(fields.map(({ name }) => [name, true])))
  const sorted = order.map((name) => fields.find((field) => field.name === name)!) // the same names
  return (value, before, walk) => {
    if (!isObject(value) || (Array.isArray(value) && fields.length > 0)) return walk.expect("an object", value)
    const earlier = isObject(before) ? before : undefined
    const keys = Object.keys(value)
    let isSame = Object.getPrototypeOf(value) === Object.prototype
    let changes: Map<string, unknown> | undefined
    let count = 0
    for (const { conform, isOptional, name } of sorted) {
      const one = fieldIn(value, name)
      if (isOptional && one === undefined && !hasField(value, name)) continue
      isSame &&= keys[count++] === name
      const known = earlier && fieldIn(earlier, name)
      const isKnown = known !== undefined || (earlier !== undefined && hasField(earlier, name))
      const conformed = walk.part(name, conform, one, isKnown ? known : nothing)
      if (!Object.is(conformed, one)) (changes ??= new Map()).set(name, conformed)
    }
    if (entries !== undefined) changes = withEntries(value, earlier, keys, names, entries, changes, walk)
    if (isSame && changes === undefined && (entries !== undefined || count === keys.length)) return value
    const copy: Record<string, unknown> = {}
    const take = (key: string) => setKey(copy, key, changes?.has(key) === true ? changes.get(key) : fieldIn(value, key))
    for (const { isOptional, name } of sorted) if (!isOptional || hasField(value, name)) take(name)
    for (const key of keys) {
      if (names.has(key)) continue
      if (entries !== undefined) take(key)
      // a field that the earlier value had too is not the fault of this change
      else if (!isClass && value !== walk.shared && earlier?.[key] === undefined) walk.excess(key, value[key])
    }
    return copy
  }
}

/** Adds the entries that conforming has changed to `changes`. */
const withEntries = (
  value: Fields,
  earlier: Fields | undefined,
  keys: ReadonlyArray<string>,
  names: ReadonlySet<string>,
  { conform, isOverwritten, key: checkKey }: Entries,
  given: Map<string, unknown> | undefined,
  walk: Walk
): Map<string, unknown> | undefined => {
  let changes = given
  for (const key of keys) {
    const one = value[key]
    const known = earlier !== undefined && Object.hasOwn(earlier, key) ? earlier[key] : nothing
    if (Object.is(one, known) || names.has(key)) continue
    const isNew = known === nothing || (walk.census?.isPositional === true && isOverwritten?.(key, one, known) === true)
    if (isNew && checkKey !== undefined && !(walk.census instanceof ValueCensus)) walk.part(key, checkKey, key, nothing)
    const conformed = walk.part(key, conform, one, known)
    if (!Object.is(conformed, one)) (changes ??= new Map()).set(key, conformed)
  }
  return changes
}
