/** The slow twin of collections and indexes: a list of pairs, which compares the keys themselves. */
import * as DateTime from "effect/DateTime"

const kinds = ["boolean", "object", "number", "string"]
const rankOf = (key) => Array.isArray(key) ? kinds.length : kinds.indexOf(typeof key)
const plain = (key) => DateTime.isDateTime(key) ? DateTime.toEpochMillis(key) : key.valueOf()

const compare = (a, b) => {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b)
  if (!Array.isArray(a)) return Number(plain(a) > plain(b)) - Number(plain(a) < plain(b))
  return a.slice(0, b.length).map((part, i) => compare(part, b[i])).find(Boolean) ?? a.length - b.length
}

export const bounds = {
  equals: (key, bound) => compare(key, bound) === 0,
  prefix: (key, bound) => rankOf(key) === rankOf(bound) && compare(key.slice(0, bound.length), bound) === 0,
  from: (key, bound) => compare(key, bound) >= 0,
  after: (key, bound) => compare(key, bound) > 0,
  to: (key, bound) => compare(key, bound) <= 0,
  before: (key, bound) => compare(key, bound) < 0
}

export const select = (rows, { limit, reverse, ...given } = {}) =>
  rows.filter(([key]) => Object.entries(given).every(([name, bound]) => bounds[name](key, bound)))
    .toSorted(([a], [b]) => reverse ? compare(b, a) : compare(a, b))
    .slice(0, limit)

export const without = (rows, key) => rows.filter(([other]) => compare(key, other) !== 0)

/** Whether a bound takes a key. */
export const takes = (name, key) => name !== "prefix" || key.length !== undefined

/** Keys of all kinds, in ascending order. */
// dprint-ignore
export const awkward = [
  false, true,
  new Date(-8.64e15), new Date(-1), new Date(0), new Date(8.64e15),
  -Infinity, -Number.MAX_VALUE, -10, -2, -Number.MIN_VALUE, 0, Number.MIN_VALUE, 1, 1 + Number.EPSILON, 2, 10, 2 ** 53,
  Infinity,
  "", "\0", "\0\0", "\n", " ", "!", "!0", "\"", "%", "/", "10", "2", "B", "\\", "a", "a\0", "a ", "a b", "a/", "a~~", "}",
  "~", "~~", "\x7f", "é", "\ud83d", "😀", "\udc00", "\ufeff", "\ufffd", "\uffff",
  [], [true], [new Date(0)], [-1], [1], [1, 2], [1, 10], [1, ""], [""], ["", ""], ["a"], ["a", "b"], ["a b"], ["ab"]
]
