/** Finds what a Schema lets into a message, although the actor could not store it or show it to other users. */
import { isObject } from "./jsonNumbers.js"

/** A string can decode to any depth. The store takes 512 levels, and the actor needs some for its own. */
const maxDepth = 128

/** Whether decoding has left the data as they were. Such a value needs no further check. */
export const isUnchanged = (json: unknown, value: unknown): boolean => {
  if (json === value) return true
  if (!isObject(json) || !isObject(value)) return false
  if (Array.isArray(json)) {
    return Array.isArray(value) && json.length === value.length && json.every((part, i) => isUnchanged(part, value[i]))
  }
  const names = Object.keys(json)
  return names.length === Object.keys(value).length && names.every((name) => isUnchanged(json[name], value[name]))
}

/** Returns what is wrong with a decoded field. It needs no stack, because a value can be a long chain or have cycles. */
export const flawOf = (field: string, whole: unknown): string | undefined => {
  const seen = new Set<unknown>()
  const parts = [{ value: whole, path: field, depth: 0 }]
  for (const { depth, path, value } of parts) {
    if (Number.isNaN(value)) return `${path}: is not a number`
    if (value instanceof Date && Number.isNaN(value.getTime())) return `${path}: is not a valid date`
    if (!isObject(value) || ArrayBuffer.isView(value) || seen.has(value)) continue
    if (depth > maxDepth) return `${field}: is nested more than ${maxDepth} levels deep`
    seen.add(value)
    // the links of a List are no levels in the store
    const isLevel = Array.isArray(value) || !(Symbol.iterator in value)
    for (const [name, inner] of Object.entries(value instanceof Map || value instanceof Set ? [...value] : value)) {
      parts.push({ value: inner, path: `${path}.${name}`, depth: depth + Number(isLevel) })
    }
  }
  return undefined
}

/** Whether encoding has failed because the Schema is meant only to decode, as one that hashes a password. */
export const isOneWay = (error: unknown): boolean =>
  isObject(error) && (error["_tag"] === "Forbidden" || [error["issue"], error["issues"]].flat().some(isOneWay))
