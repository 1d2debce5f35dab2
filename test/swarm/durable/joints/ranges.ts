/** The keys that a run uses, and the meaning of a range. The order is the one of the manual, without sort keys. */
import type { Range } from "../../../../src/durable/actors/DurableActor.js"
import type { Draws } from "../../Draws.js"

export type Key = string | number | Date | ReadonlyArray<Key>

const words = ["", "\0", "a", "a ", "a!", "a/", "a/b", "ab", "a~", "a~~", "é", "😀", "\uffff"]

/** The keys of each collection. They are few, so that steps meet. */
export const keys = {
  numbers: [-1e300, -256, -1, -0.5, 1e-300, 2 ** 53, ...Array.from({ length: 18 }, (_, i) => i)],
  words,
  pairs: ["", "a", "a ", "ab"].flatMap((word) => [-1, 0, 1e12].map((time) => [word, new Date(time)]))
}

export type Name = keyof typeof keys

export const names = ["numbers", "words", "pairs"] as const

export const compare = (a: Key, b: Key): number => {
  if (!Array.isArray(a) || !Array.isArray(b)) return a < b ? -1 : a > b ? 1 : 0
  return a.slice(0, b.length).map((part, i) => compare(part, b[i])).find((sign) => sign !== 0) ?? a.length - b.length
}

const beginning = (key: Key, length: number) => (key as string | ReadonlyArray<Key>).slice(0, length) // others have no prefix

export const matches = ({ after, before, equals, from, prefix, to }: Range<Key>, key: Key): boolean =>
  (equals === undefined || compare(key, equals) === 0) &&
  (prefix === undefined || compare(beginning(key, prefix.length), prefix as Key) === 0) &&
  // no drawn tuple has a hole
  (from === undefined || compare(key, from as Key) >= 0) &&
  (after === undefined || compare(key, after as Key) > 0) &&
  (to === undefined || compare(key, to as Key) <= 0) &&
  (before === undefined || compare(key, before as Key) < 0)

export const drawRange = (draws: Draws, name: Name): Range<Key> => {
  const options = draws.shuffled(["equals", "from", "after", "to", "before", ...name === "numbers" ? [] : ["prefix"]])
  const bounds = options.slice(0, draws.pick([0, 1, 1, 2])).map((option) => {
    const key = draws.pick<Key>(keys[name])
    return [option, name !== "numbers" && draws.chance(option === "prefix" ? 0.7 : 0.2) ? beginning(key, 1) : key]
  })
  return { ...Object.fromEntries(bounds), reverse: draws.chance(0.5), limit: draws.pick([1, 2, 3, 5, undefined]) }
}
