/**
 * Values of a model as plain data. Logs and persistent maps are the only classes that a state may have besides those of
 * JavaScript.
 */
import { Log } from "../../../../core/Log.js"
import { PersistentMap } from "../../../../core/PersistentMap.js"
import { isLog, isPersistentMap } from "../../../model/Symmetry.js"
import { Refusal } from "../Refusal.js"

type Entry = { readonly term: number }

/** The key that marks the record of a log or of a persistent map. */
const mark = "synod/core"

/** Converts a value to records, lists, Maps, Sets and bytes. */
export const toPlain = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value
  if (Array.isArray(value)) return value.map(toPlain)
  if (value instanceof Set) return new Set([...value].map(toPlain))
  if (value instanceof Map) return new Map([...value].map(([key, item]) => [toPlain(key), toPlain(item)]))
  if (isLog(value)) {
    return { [mark]: "Log", floor: value.floor, term: value.floorTerm, entries: [...value.entries()].map(toPlain) }
  }
  if (isPersistentMap(value)) {
    return { [mark]: "PersistentMap", entries: [...value].map(([key, item]) => [key, toPlain(item)]) }
  }
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) {
    throw new Refusal("unsupported", "checkpoint", `a checkpoint cannot hold a ${value.constructor.name}`)
  }
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, toPlain(item)]))
}

/** Converts it back. */
export const fromPlain = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value
  if (Array.isArray(value)) return value.map(fromPlain)
  if (value instanceof Set) return new Set([...value].map(fromPlain))
  if (value instanceof Map) return new Map([...value].map(([key, item]) => [fromPlain(key), fromPlain(item)]))
  const fields = value as { readonly [field: string]: unknown }
  const entries = fields["entries"] as ReadonlyArray<unknown>
  switch (fields[mark]) {
    case "Log":
      return entries.reduce<Log<Entry>>(
        (log, entry) => log.append(fromPlain(entry) as Entry),
        Log.fromSnapshot(Number(fields["floor"]), Number(fields["term"]))
      )
    case "PersistentMap":
      return PersistentMap.from(
        (entries as ReadonlyArray<readonly [string, unknown]>).map(([key, item]) => [key, fromPlain(item)] as const)
      )
    default:
      return Object.fromEntries(Object.entries(fields).map(([key, item]) => [key, fromPlain(item)]))
  }
}
