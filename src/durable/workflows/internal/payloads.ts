/**
 * Compares the payload of a start or an offer with the one that first had its key. Only a digest of the first is needed. Stores
 * contain these digests, so `digestOf` never changes.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { decodeStored, jsonOf } from "../../../network/codec/effect3/decoding.js"
import { isRecord } from "../../../network/codec/effect3/forms.js"
import { fromEffect3, toEffect3 } from "../../../network/codec/effect3/json.js"
import { hashed } from "../../actors/internal/rows/rowKeys.js"

/** Leads to a field. `null` stands for each element of an array. */
type Path = ReadonlyArray<string | null>

/** A comparison tries at most this many fields or combinations of them, and reads at most this much JSON for either. */
const maxTries = 1_024
const maxBytes = 32 * 2 ** 20

const sortedText = (value: unknown): string =>
  JSON.stringify(value, (_, one: unknown) => {
    if (typeof one === "bigint") return `${one}n`
    return isRecord(one) ? Object.fromEntries(Object.entries(one).sort(([a], [b]) => a < b ? -1 : 1)) : one
  }) ?? ""

/** Returns 13 characters that stand for a JSON value. The order of fields does not count. */
export const digestOf = (json: unknown): string => hashed(sortedText(json))

/**
 * Returns whether a payload equals the first one, also if the Schema has since got fields that have their defaults here. Effect 3
 * may have written either.
 */
export const isSamePayload = Effect.fnUntraced(function*(schema: unknown, given: unknown, firstDigest: string) {
  const isFirst = (one: unknown): boolean =>
    new Set([one, toEffect3(schema, one)]).values().some((form) => digestOf(form) === firstDigest)

  if (digestOf(given) === firstDigest) return true
  const json = fromEffect3(schema, given)
  if (isFirst(json)) return true
  const read = yield* roundTrip(schema, json)
  if (read === undefined) return false
  const paths = pathsOf(read.json)
  // an older Schema drops the fields that it does not know
  if ([...pathsOf(json).keys()].some((name) => !paths.has(name))) return false

  const tries = Math.min(maxTries, maxBytes / read.meaning.length)
  const defaults: Array<Path> = []
  for (const path of [...paths.values()].slice(0, tries)) {
    const shorter = yield* roundTrip(schema, without(read.json, path))
    if (shorter?.meaning === read.meaning) defaults.push(path)
  }

  // the first payload has lacked some of them, and probably few or all
  const subsets: Array<{ readonly rest: unknown; readonly next: number }> = [{ rest: read.json, next: 0 }]
  for (const { next, rest } of subsets) {
    if (isFirst(rest)) return true
    for (let i = next; i < defaults.length && subsets.length < tries; i++) {
      subsets.push({ rest: without(rest, defaults[i]!), next: i + 1 })
    }
  }
  return isFirst(defaults.reduce(without, read.json))
})

/**
 * Decodes a payload, and encodes it again. Equal payloads have the same `meaning`. It needs both forms, because Effect encodes
 * `undefined` as `null`, and JSON does not show all of a decoded value.
 */
const roundTrip = (schema: unknown, given: unknown) =>
  Effect.gen(function*() {
    const value = yield* decodeStored(schema, given)
    const json: unknown = JSON.parse(JSON.stringify(yield* Schema.encodeUnknownEffect(jsonOf(schema))(value)))
    const withoutNulls = JSON.stringify(json, (_, one: unknown) => one ?? undefined)
    return { json, meaning: sortedText([JSON.parse(withoutNulls), value]) }
  }).pipe(Effect.catchCause(() => Effect.succeed(undefined)))

/** Returns the paths of all fields by their names, the outermost first. */
const pathsOf = (json: unknown): ReadonlyMap<string, Path> => {
  const paths = new Map<string, Path>()
  const parts: Array<readonly [unknown, Path]> = [[json, []]]
  for (const [part, path] of parts) {
    for (const element of Array.isArray(part) ? part : []) parts.push([element, [...path, null]])
    for (const [name, value] of isRecord(part) ? Object.entries(part) : []) {
      const inner = [...path, name]
      paths.set(JSON.stringify(inner), inner)
      parts.push([value, inner])
    }
  }
  return paths
}

const without = (json: unknown, [name, ...rest]: Path): unknown => {
  if (Array.isArray(json)) return name === null ? json.map((element) => without(element, rest)) : json
  if (!isRecord(json) || typeof name !== "string" || !Object.hasOwn(json, name)) return json
  const { [name]: value, ...others } = json
  return rest.length === 0 ? others : { ...others, [name]: without(value, rest) }
}

/** Says what to do about a used key. `subject` names the execution or the item that has it. */
export const otherPayloadOf = (subject: string, key: "idempotency key" | "id"): string =>
  `${subject} already has another payload. If this is new work, give it another ${key}. If it is a repetition, keep ` +
  "changing values such as the time out of the payload"

export const refusalOfStart = (subject: string): string =>
  `a start was refused, because ${otherPayloadOf(subject, "idempotency key")}`
