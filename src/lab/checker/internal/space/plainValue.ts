/** Values of a model as plain data, for checkpoints. An object of a class is the name of its prototype and its fields. */
import { Log } from "../../../../core/Log.js"
import { PersistentMap } from "../../../../core/PersistentMap.js"
import { isLog, isPersistentMap } from "../../../model/Symmetry.js"
import { Refusal } from "../Refusal.js"
import type { Encoder } from "./Encoder.js"
import { dataKeys, namedKeys } from "./Encoder.js"

type Entry = { readonly term: number }

/** The key that marks the record of a log, of a persistent map, or of an object. */
const mark = "synod/core"

export const refuseSaving = (what: string): never => {
  throw new Refusal("unsupported", "checkpoint", `a checkpoint cannot hold ${what}: keep it as plain data`)
}

/** Converts a value to records, lists, Maps, Sets and bytes. `onClass` gets the names that `fromPlain` will need. */
export const toPlain = (given: unknown, encoder: Encoder, onClass: (name: string) => void): unknown => {
  const parents = new Set<object>()
  const pairs = (entries: Iterable<readonly [unknown, unknown]>) =>
    Array.from(entries, ([key, item]) => [plain(key), plain(item)] as const)
  const plain = (value: unknown): unknown => {
    if (typeof value === "function" || typeof value === "symbol") return refuseSaving(`a ${typeof value}`)
    if (typeof value !== "object" || value === null || value instanceof Date) return value
    const prototype: unknown = Object.getPrototypeOf(value)
    if (prototype === Array.prototype) {
      const list = value as Array<unknown>
      return namedKeys(list) === undefined ? list.map(plain) : refuseSaving("a list with named fields")
    }
    if (prototype === Set.prototype) return new Set(Array.from(value as Set<unknown>, plain))
    if (prototype === Map.prototype) return new Map(pairs(value as Map<unknown, unknown>))
    if (ArrayBuffer.isView(value)) {
      return {
        [mark]: "Numbers",
        name: value.constructor.name === "Buffer" ? "Buffer" : Reflect.get(value, Symbol.toStringTag),
        entries: Array.from(value as Uint8Array)
      }
    }
    if (isLog(value)) {
      return { [mark]: "Log", floor: value.floor, term: value.floorTerm, entries: [...value.entries()].map(plain) }
    }
    if (isPersistentMap(value)) return { [mark]: "PersistentMap", entries: pairs(value) }
    if (parents.has(value)) return refuseSaving("an object that refers to itself, as a Chunk or a BigDecimal does")
    parents.add(value)
    const entries = pairs(dataKeys(value).map((key) => [key, Reflect.get(value, key)]))
    parents.delete(value)
    if (prototype === Object.prototype) return Object.fromEntries(entries)
    const { name } = encoder.classOf(value)
    if (value instanceof Set || value instanceof Map) return refuseSaving(`a ${name}`)
    onClass(name)
    return { [mark]: Array.isArray(value) ? "List" : "Object", name, entries }
  }
  return plain(given)
}

/** Converts it back. */
export const fromPlain = (given: unknown, prototypes: ReadonlyMap<string, object | null>): unknown => {
  const revive = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || value instanceof Date) return value
    if (Array.isArray(value)) return value.map(revive)
    if (value instanceof Set) return new Set([...value].map(revive))
    if (value instanceof Map) return new Map([...value].map(([key, item]) => [revive(key), revive(item)]))
    const fields = value as { readonly [field: string]: unknown }
    if (fields[mark] === undefined) {
      return Object.fromEntries(Object.entries(fields).map(([key, item]) => [key, revive(item)]))
    }
    const entries = revive(fields["entries"]) as ReadonlyArray<never> // as `toPlain` wrote them
    const name = String(fields["name"])
    switch (fields[mark]) {
      case "Log":
        return entries.reduce<Log<Entry>>(
          (log, entry) => log.append(entry),
          Log.fromSnapshot(Number(fields["floor"]), Number(fields["term"]))
        )
      case "PersistentMap":
        return PersistentMap.from(entries)
      case "Numbers":
        return (Reflect.get(globalThis, name) as Uint8ArrayConstructor).from(entries)
      default:
        return Object.setPrototypeOf(
          Object.assign(fields[mark] === "List" ? [] : {}, Object.fromEntries(entries)),
          prototypes.get(name)!
        )
    }
  }
  return revive(given)
}
