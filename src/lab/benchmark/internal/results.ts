/**
 * The way of a result from the process of a node to `check`. A structured clone drops prototypes, so that a `None` would
 * no longer be one. Each object therefore travels with its kind, and one of an unknown kind is refused.
 */
import * as Chunk from "effect/Chunk"
import * as Data from "effect/Data"
import * as Exit from "effect/Exit"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { inspect } from "node:util"

type Items = Array<unknown>
type Pairs = Array<[string, unknown]>

const makers = {
  object: (items: Items) => Object.fromEntries(items as Pairs),
  array: (items: Items) => items,
  map: (items: Items) => new Map(items as Pairs),
  set: (items: Items) => new Set(items),
  option: (items: Items) => Option.fromIterable(items),
  right: ([value]: Items) => Result.succeed(value),
  left: ([value]: Items) => Result.fail(value),
  exit: ([value]: Items) => Exit.succeed(value),
  chunk: (items: Items) => Chunk.fromIterable(items),
  hashMap: (items: Items) => HashMap.fromIterable(items as Pairs),
  hashSet: (items: Items) => HashSet.fromIterable(items),
  // it stays equal to the original, also as a key
  data: (items: Items) => new Data.Class<Record<string, unknown>>(Object.fromEntries(items as Pairs))
}

type Kind = keyof typeof makers

/** Returns a form that survives a structured clone, or throws. */
export const pack = (value: unknown): unknown => {
  if (typeof value === "function" || typeof value === "symbol") throw refusal(`a ${typeof value}`)
  if (isKept(value)) return value
  const [kind, items] = partsOf(value as object)
  return [kind, ...Array.from(items, pack)]
}

export const unpack = (packed: unknown): unknown =>
  Array.isArray(packed) ? makers[packed[0] as Kind](packed.slice(1).map(unpack)) : packed

const isKept = (value: unknown): boolean =>
  typeof value !== "object" || value === null || ArrayBuffer.isView(value) || value.constructor === Date

const partsOf = (value: object): readonly [Kind, Iterable<unknown>] => {
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === Array.prototype) return ["array", value as Items]
  if (prototype === Object.prototype || prototype === null) return ["object", Object.entries(value)]
  if (prototype === Map.prototype) return ["map", value as Map<unknown, unknown>]
  if (prototype === Set.prototype) return ["set", value as Set<unknown>]
  if (Option.isOption(value)) return ["option", Option.toArray(value)]
  if (Result.isResult(value)) return [Result.isSuccess(value) ? "right" : "left", [Result.merge(value)]]
  if (Exit.isExit(value) && Exit.isSuccess(value)) return ["exit", [value.value]]
  if (Chunk.isChunk(value)) return ["chunk", value]
  if (HashMap.isHashMap(value)) return ["hashMap", value]
  if (HashSet.isHashSet(value)) return ["hashSet", value]
  if (isData(value) && !hasGetter(prototype)) return ["data", Object.entries(value)]

  // most types of Effect have no named class
  const name = prototype.constructor.name
  throw refusal(name === "Object" ? inspect(value, { depth: 0, breakLength: Infinity }) : `an instance of ${name}`)
}

const isData = (value: object): boolean => value instanceof Data.Class

/** A lost method makes `check` throw, but a lost getter would read as `undefined`. */
const hasGetter = (prototype: object): boolean =>
  Object.values(Object.getOwnPropertyDescriptors(prototype)).some(({ get }) => get !== undefined)

const refusal = (what: string): Error =>
  new Error(`a result must be plain data, but has ${what}: map the result to plain data in \`operation\``)
