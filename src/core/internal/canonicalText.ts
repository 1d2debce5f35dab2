/**
 * The definition of the canonical encoding.
 *
 * @internal
 */
import { isData } from "./effectMarks.js"

type Say = (text: string) => string

/** Returns the encoding in which `say` writes the strings. Throws a `TypeError` with the path to an invalid part. */
export const canonicalText = (value: unknown, say: Say = JSON.stringify): string => write(value, "$", say)

const write = (value: unknown, path: string, say: Say): string => {
  switch (typeof value) {
    case "string":
      return say(value)
    case "number":
      return Object.is(value, -0) ? "-0" : String(value)
    case "boolean":
    case "undefined":
      return String(value)
    case "bigint":
      return `${value}n`
    case "object":
      return value === null ? "null" : writeObject(value, path, say)
    default:
      throw new TypeError(`${path}: a ${typeof value} has no canonical encoding`)
  }
}

const hasToJSON = (value: object): value is { toJSON(): unknown } =>
  "toJSON" in value && typeof value.toJSON === "function"

const writeObject = (value: object, path: string, say: Say): string => {
  if (Array.isArray(value)) return `[${value.map((item, i) => write(item, `${path}[${i}]`, say)).join()}]`
  if (value instanceof Uint8Array) return `b"${hex(value)}"`
  if (ArrayBuffer.isView(value) && Symbol.iterator in value) {
    return `${value.constructor.name}${write(Array.from(value as Iterable<unknown>), path, say)}`
  }
  if (value instanceof Map) {
    const members = [...value].map(([k, v]) => `${write(k, `${path}(key)`, say)}=>${write(v, `${path}(value)`, say)}`)
    return `M{${members.sort().join()}}`
  }
  if (value instanceof Set) return `S{${[...value].map((v) => write(v, `${path}(member)`, say)).sort().join()}}`
  if (hasToJSON(value)) return `J${write(value.toJSON(), path, say)}`
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null && !isData(value)) {
    throw new TypeError(`${path}: a ${value.constructor.name} has no canonical encoding`)
  }
  const parts: Array<string> = []
  for (const [key, item] of Object.entries(value)) {
    if (item !== undefined) parts.push(`${say(key)}:${write(item, `${path}.${key}`, say)}`)
  }
  return `{${parts.sort().join()}}`
}

const hex = (bytes: Uint8Array): string => {
  let text = ""
  for (const byte of bytes) text += byte.toString(16).padStart(2, "0")
  return text
}
