/**
 * The types whose JSON differs between Effect 3 and Effect 4. Each function rewrites only the outermost layer of a value, and returns
 * its argument unless that has the form from which it converts. No value of a type has both forms.
 *
 * | type | Effect 3 | Effect 4 |
 * |---|---|---|
 * | `Either`, now `Result` | `{ _tag: "Right", right }` | `{ _tag: "Success", success }` |
 * | `Duration` | `{ _tag: "Millis", millis }` | `{ _tag: "Millis", value }` |
 * | `Uint8Array` | an array of numbers | Base64 |
 * | `Cause`, also in an `Exit` | a tree | an array of its leaves |
 * | `Symbol` | its key | `Symbol(key)` |
 * | `undefined` | no field | `null` |
 */
import { Buffer } from "node:buffer"

export interface Form {
  readonly toNew: (json: unknown) => unknown
  readonly toOld: (json: unknown) => unknown
}

export const isRecord = (json: unknown): json is Readonly<Record<string, unknown>> =>
  typeof json === "object" && json !== null && !Array.isArray(json)

/** A member of a tagged union with one field. */
type Variant = readonly [tag: string, field: string]

const renamed = (json: unknown, [tag, field]: Variant, [otherTag, otherField]: Variant): unknown =>
  isRecord(json) && json["_tag"] === tag && Object.keys(json).every((name) => name === "_tag" || name === field)
    ? { _tag: otherTag, [otherField]: json[field] }
    : json

const variants = (...pairs: ReadonlyArray<readonly [old: Variant, now: Variant]>): Form => ({
  toNew: (json) => pairs.reduce((result, [old, now]) => renamed(result, old, now), json),
  toOld: (json) => pairs.reduce((result, [old, now]) => renamed(result, now, old), json)
})

const isByte = (json: unknown): boolean => typeof json === "number" && (json & 255) === json

export const bytes: Form = {
  toNew: (json) => Array.isArray(json) && json.every(isByte) ? Buffer.from(json).toString("base64") : json,
  toOld: (json) => {
    if (typeof json !== "string") return json
    const decoded = Buffer.from(json, "base64")
    return decoded.toString("base64") === json ? [...decoded] : json
  }
}

/** Returns undefined unless it is a Cause of Effect 3. */
const reasonsOf = (json: unknown): ReadonlyArray<unknown> | undefined => {
  if (!isRecord(json)) return undefined
  switch (json["_tag"]) {
    case "Empty":
      return []
    case "Fail":
    case "Die":
      return [json]
    case "Interrupt":
      return [{ _tag: "Interrupt", fiberId: Object(json["fiberId"]).id ?? null }]
    case "Sequential":
    case "Parallel": {
      const left = reasonsOf(json["left"])
      const right = reasonsOf(json["right"])
      return left && right && [...left, ...right]
    }
    default:
      return undefined
  }
}

/** An array does not tell which tree it was, and an interruption has lost a part of its fiber's id. */
const cause: Form = {
  toNew: (json) => reasonsOf(json) ?? json,
  toOld: (json) => {
    if (!Array.isArray(json) || json.length > 1) return json
    if (json.length === 0) return { _tag: "Empty" }
    return ["Fail", "Die"].includes(Object(json[0])._tag) ? json[0] : json
  }
}

const symbolText = /^Symbol\((.*)\)$/

const symbol: Form = {
  toNew: (json) => typeof json === "string" && !symbolText.test(json) ? `Symbol(${json})` : json,
  toOld: (json) => typeof json === "string" ? json.replace(symbolText, "$1") : json
}

const nothing: Form = { toNew: (json) => json ?? null, toOld: (json) => json ?? undefined }

/** By the id of a declaration, or else by the tag of a Schema's node. */
export const forms: ReadonlyMap<string, Form> = new Map([
  [
    "effect/schema/Result",
    variants([["Right", "right"], ["Success", "success"]], [["Left", "left"], ["Failure", "failure"]])
  ],
  [
    "effect/schema/Duration",
    variants([["Millis", "millis"], ["Millis", "value"]], [["Nanos", "nanos"], ["Nanos", "value"]])
  ],
  ["effect/schema/Uint8Array", bytes],
  ["effect/schema/Cause", cause],
  ["Symbol", symbol],
  ["Undefined", nothing],
  ["Void", nothing],
  ["Unknown", { ...nothing, toOld: (json) => json }]
])
