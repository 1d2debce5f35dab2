/**
 * The order in which the entries of a `HashMap` and a `HashSet` are stored. Digests of states depend on it, so it
 * does not follow Effect's hashes, which may change. It follows those below, five bits at a time from the lowest, which is
 * how Effect 3 iterated.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as Chunk from "effect/Chunk"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"

export const inStoredOrder = <A>(all: Iterable<A>, keyOf: (one: A) => unknown): Array<A> =>
  Array.from(all, (one) => ({ one, hash: hashOf(keyOf(one)) }))
    .sort((a, b) => compare(a.hash, b.hash))
    .map(({ one }) => one)

const compare = (a: number, b: number): number => {
  const difference = a ^ b
  if (difference === 0) return 0
  const lowest = 31 - Math.clz32(difference & -difference)
  const shift = lowest - lowest % 5
  return ((a >>> shift) & 31) - ((b >>> shift) & 31)
}

const hashOf = (key: unknown): number => {
  if (typeof key === "number") return ofNumber(key)
  if (typeof key !== "object" || key === null) return ofString(String(key))
  if (key instanceof Date) return ofString(key.toJSON() ?? "Invalid Date")
  if (key instanceof URL) return ofString(key.href)
  if (Array.isArray(key) || Chunk.isChunk(key)) return small([...key].map(hashOf).reduce(combine, 6151))
  if (Option.isOption(key)) return Option.isSome(key) ? combine(hashOf(key.value), ofString("Some")) : ofString("None")
  if (Result.isResult(key)) {
    return combine(hashOf(Result.merge(key)), ofString(Result.isSuccess(key) ? "Right" : "Left"))
  }
  if (Duration.isDuration(key)) return hashOf(key.value)
  if (BigDecimal.isBigDecimal(key)) {
    const { scale, value } = BigDecimal.normalize(key)
    return combine(hashOf(value), ofNumber(scale))
  }
  if (DateTime.isTimeZone(key)) return ofString(`${key._tag}:${key._tag === "Named" ? key.id : key.offset}`)
  if (DateTime.isDateTime(key)) {
    const time = ofNumber(key.epochMilliseconds)
    return DateTime.isZoned(key) ? combine(time, hashOf(key.zone)) : time
  }
  const isStruct = [Object.prototype, null].includes(Object.getPrototypeOf(key)) || Schema.isSchema(key.constructor)
  const fields = isStruct ? Object.entries(key) : [] // other keys keep their order of iteration
  return small(fields.reduce((hash, [name, value]) => hash ^ combine(ofString(name), hashOf(value)), 12289))
}

const combine = (a: number, b: number): number => a * 53 ^ b

const small = (hash: number): number => hash & 0xbfffffff | hash >>> 1 & 0x40000000

const ofString = (text: string): number => {
  let hash = 5381
  for (let i = text.length - 1; i >= 0; i--) hash = hash * 33 ^ text.charCodeAt(i)
  return small(hash)
}

const ofNumber = (value: number): number => {
  if (Number.isNaN(value) || value === Infinity) return 0
  let hash = value | 0
  if (hash !== value) hash ^= value * 0xffffffff
  for (let rest = value; rest > 0xffffffff;) hash ^= rest /= 0xffffffff
  return small(hash)
}
