/**
 * The keys of collections and the values of indexes, as printable ASCII that sorts as they do. This is a stored format.
 *
 * A text begins with the letter of its kind, and ends with a space. The space is the least character, and only ends things.
 * So no text begins with another one, and none continues with `~~`.
 */
import * as DateTime from "effect/DateTime"

export const maxSortKeyLength = 700

const bits = new DataView(new ArrayBuffer(8))

const digits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"))

const hex = (word: number): string =>
  digits[word >>> 24]! + digits[word >>> 16 & 255]! + digits[word >>> 8 & 255]! + digits[word & 255]!

/** The bits of a double sort like its value, once those of a negative one are inverted and the sign is. */
const numberText = (value: number): string => {
  bits.setFloat64(0, value === 0 ? 0 : value)
  const [high, low] = [bits.getInt32(0), bits.getInt32(4)]
  return (high < 0 ? hex(~high) + hex(~low) : hex(high | 1 << 31) + hex(low)).replace(/0+$/, "")
}

const escaped = (unit: string): string => {
  const code = unit.charCodeAt(0)
  return code < 0x22
    ? `!${String.fromCharCode(48 + code)}`
    : `~${String.fromCharCode(48 + (code >> 12), 48 + (code >> 6 & 63), 48 + (code & 63))}`
}

/** Returns the sort key, whatever its length. `what` names the key in errors. Throws for a key that has no order. */
export const orderedText = (key: unknown, what: string): string => {
  if (typeof key === "string") return `s${key.replace(/[^"-}]/g, escaped)} `
  if (typeof key === "boolean") return key ? "b1 " : "b0 "
  if (Array.isArray(key)) {
    let text = "t"
    for (const part of key) text += orderedText(part, what)
    return `${text} `
  }
  const time = key instanceof Date ? key.getTime() : DateTime.isDateTime(key) ? DateTime.toEpochMillis(key) : undefined
  const number = time ?? key
  if (typeof number === "number" && !Number.isNaN(number)) {
    return `${time === undefined ? "n" : "d"}${numberText(number)} `
  }
  const found = typeof number === "number" || key === null ? String(key) : typeof key
  throw new TypeError(`${what} must be a string, a number, a boolean, a date or a tuple of them, got ${found}`)
}

/** Like `orderedText`, and throws for a key that is too long. */
export const sortKeyOf = (key: unknown, what: string): string => {
  const text = orderedText(key, what)
  if (text.length <= maxSortKeyLength) return text
  throw new RangeError(`${what} takes ${text.length} bytes, and the maximum is ${maxSortKeyLength}`)
}

/** Both bounds are excluded. They also hold for a sort key with a suffix that begins with a slash. */
export interface Interval {
  readonly after: string
  readonly before: string
  readonly isReversed: boolean
  readonly limit: number
}

export const beyondAll = "~~"

/** The excluded bounds of each option, for the text of its key. */
const boundsOf: Readonly<Record<string, (text: string) => readonly [string, string]>> = {
  equals: (text) => [text.slice(0, -1), text + beyondAll],
  prefix: (text) => [text.slice(0, -1), text.slice(0, -1) + beyondAll],
  from: (text) => [text.slice(0, -1), beyondAll],
  after: (text) => [text + beyondAll, beyondAll],
  to: (text) => ["", text + beyondAll],
  before: (text) => ["", text]
}

/** Returns the keys that satisfy all options of a range. Throws for an option that has no meaning. */
export const intervalOf = (options: { readonly limit?: unknown; readonly reverse?: unknown }): Interval => {
  const { limit = Infinity, reverse = false, ...bounds } = options
  let [after, before] = ["", beyondAll]
  if (typeof limit !== "number" || limit < 0 || limit !== Math.floor(limit)) {
    throw new RangeError(`limit must be 0 or a positive integer, got ${String(limit)}`)
  }
  if (typeof reverse !== "boolean") throw new TypeError(`reverse must be a boolean, got ${typeof reverse}`)
  for (const [name, key] of Object.entries<unknown>(bounds)) {
    if (!Object.hasOwn(boundsOf, name)) {
      throw new TypeError(`a range has no option ${name}; use ${Object.keys(boundsOf).join(", ")}, reverse or limit`)
    }
    // a missing value must not match all
    if (key === undefined && name !== "equals") continue
    if (name === "prefix" && typeof key !== "string" && !Array.isArray(key)) {
      throw new TypeError("prefix must be a string, or the first parts of a tuple")
    }
    const [low, high] = boundsOf[name]!(orderedText(key, name))
    if (low > after) after = low
    if (high < before) before = high
  }
  return { after, before, isReversed: reverse, limit: after < before ? limit : 0 }
}

export const contains = ({ after, before }: Pick<Interval, "after" | "before">, key: string): boolean =>
  key > after && key < before

/** Returns the part of an interval that follows a key in its direction. */
export const behind = <I extends Interval>(interval: I, key: string): I =>
  interval.isReversed ? { ...interval, before: key } : { ...interval, after: key }

/** Compares keys in the direction of an interval. */
export const orderOf = ({ isReversed }: Interval) => (a: string, b: string): number =>
  a === b ? 0 : a < b === isReversed ? 1 : -1
