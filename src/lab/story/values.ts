/** Shows the values of an application as its author writes them: on one line, bounded, and without its secrets. */
import * as Chunk from "effect/Chunk"
import * as Fiber from "effect/Fiber"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Redacted from "effect/Redacted"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { TypeId as RefTypeId } from "../../actor/internal/types.js"
import { type Change, difference } from "../explorer/Difference.js"
import { text as textOf, type Value, view } from "../explorer/Value.js"

const maxDepth = 32
const maxChanges = 8

/** The most parts of a value that are read to show it, or to compare it. */
const maxShown = 100_000
const maxCompared = 1_000_000

/** A copy of a value as it is now. It has at most a given number of parts, and of a larger collection only its size. */
export interface Snapshot {
  readonly tree: Value
  readonly size: number
  readonly isWhole: boolean
}

export const snapshotOf = (value: unknown, most: number): Snapshot => {
  const budget = { left: most, isWhole: true }
  const tree = treeOf(value, [], budget)
  return { tree, size: most - Math.max(0, budget.left), isWhole: budget.isWhole && budget.left >= 0 }
}

/** Escapes what could end a line, command a terminal or reorder a text, and cuts the text at `most` characters. */
export const plain = (text: string, most = 200): string =>
  (text.length > most ? `${text.slice(0, most)}…` : text).replace(
    /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu,
    (one) => one === "\n" ? "\\n" : `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

/** Returns a text of about `room` characters at most, such as `Paid { payment: "p1" }`. */
export const show = (value: unknown, room = 100): string => print(snapshotOf(value, maxShown).tree, room)

/** Returns a text for each part of a state that differs. */
export const changesOf = (before: unknown, after: unknown): ReadonlyArray<string> =>
  before === after ? [] : changesBetween(snapshotOf(before, maxCompared).tree, snapshotOf(after, maxCompared).tree)

export const changesBetween = (before: Value, after: Value): ReadonlyArray<string> =>
  atMost(difference(before, after, "").filter(isRead), maxChanges, "changes", (change) => {
    const path = plain(withoutDigests(/^(\[|$)/.test(change.path) ? `state${change.path}` : change.path), 80)
    const [old, now] = apart(change.before, change.after).map((one) => one === undefined ? undefined : print(one, 80))
    if (old === "<redacted>" && now === old) return `${path}: changed (<redacted>)`
    return `${path}: ${old === undefined ? `added ${now}` : now === undefined ? `removed ${old}` : `${old} → ${now}`}`
  })

const isRead = ({ after, before }: Change): boolean => before !== unread && after !== unread

/** Describes the first items, and counts the others. */
export const atMost = <A>(items: ReadonlyArray<A>, most: number, what: string, describe: (item: A) => string) =>
  items.length <= most
    ? items.map((item) => describe(item))
    : [...items.slice(0, most - 1).map((item) => describe(item)), `${items.length - most + 1} more ${what}`]

/** Two long strings begin shortly before their first difference. */
const apart = (a: Value | undefined, b: Value | undefined): ReadonlyArray<Value | undefined> => {
  if (typeof a !== "string" || typeof b !== "string") return [a, b]
  let same = 0
  while (same < a.length && a[same] === b[same]) same++
  return same < 60 ? [a, b] : [a, b].map((text) => `…${text.slice(same - 20)}`)
}

const leaf = (text: string): Value => ({ "#unserializable": text })

const unread = leaf("…")

/** A `Redacted` value keeps a digest, so that a comparison sees its change. No text may show that digest. */
const secretOf = (tree: Value): Value => leaf(`<redacted ${createHash("sha256").update(textOf(tree)).digest("hex")}>`)

const withoutDigests = (text: string): string => text.replaceAll(/<redacted [\da-f]{64}>/g, "<redacted>")

/** Unlike `Value.of`, it looks into classes, and keeps the order of fields. */
const treeOf = (value: unknown, parents: ReadonlyArray<object>, budget: { left: number; isWhole: boolean }): Value => {
  if (--budget.left < 0) return unread
  if (typeof value === "string") return value
  if (typeof value === "function") return leaf("a function")
  if (typeof value !== "object" || value === null) return leaf(typeof value === "bigint" ? `${value}n` : String(value))
  if (parents.length >= maxDepth || parents.includes(value)) return leaf("…")
  const path = [...parents, value]
  try {
    const size = sizeOf(value)
    // the other parts of the value need room too
    if (size > 8 && 3 * size > budget.left) {
      budget.isWhole = false
      return leaf(value instanceof Uint8Array ? counted(value.length, "byte") : counted(size, "item"))
    }
    return treeOfObject(value, (part) => treeOf(part, path, budget))
  } catch {
    return leaf("a value that cannot be shown")
  }
}

const sizeOf = (value: object): number => {
  if (value instanceof Map || value instanceof Set) return value.size
  if (Array.isArray(value) || Chunk.isChunk(value)) return value.length
  if (value instanceof Uint8Array) return Math.floor(value.length / 32)
  if (HashMap.isHashMap(value)) return HashMap.size(value)
  return HashSet.isHashSet(value) ? HashSet.size(value) : 0
}

const treeOfObject = (value: object, of: (part: unknown) => Value): Value => {
  if (Redacted.isRedacted(value)) return secretOf(of(Redacted.value(value)))
  if (Array.isArray(value)) return Array.from(value, of)
  if (Fiber.isFiber(value)) return leaf("a fiber")
  // the text of a ref ends with its incarnation, a long random number
  if (RefTypeId in value) return leaf(String(value).replace(/#\d+$/, ""))
  if (value instanceof Uint8Array) return leaf(`0x${Buffer.from(value).toString("hex")}`)
  // the data types of Effect describe themselves
  const json: unknown = "toJSON" in value && typeof value.toJSON === "function" ? value.toJSON() : value
  if (typeof json !== "object" || json === null) return leaf(String(json))
  const kind: unknown = json === value ? undefined : Reflect.get(json, "_id")
  const items = () => Array.from(value as Iterable<unknown>, of) // each of these kinds is iterable
  if (value instanceof Map || kind === "HashMap") {
    return { "#map": Array.from(value as Iterable<[unknown, unknown]>, ([key, part]) => [of(key), of(part)]) }
  }
  if (value instanceof Set || kind === "HashSet") return { "#set": items() }
  if (kind === "Chunk") return items()
  if (kind === "Duration" || kind === "BigDecimal") return leaf(String(value))
  const tag: unknown = Reflect.get(value, "_tag") ?? (value instanceof Error ? value.name : undefined)
  const hasText = value instanceof Error && Object.hasOwn(value, "message") && value.message !== ""
  const source = kind === "Option" || value instanceof Error ? value : json
  const fields = Object.entries({ _tag: tag, ...hasText && { message: value.message }, ...dataOf(source) })
    .filter(([name, part]) =>
      part !== undefined && !name.startsWith("~effect/") && (name !== "_id" || kind === undefined)
    )
    .map(([name, part]) => [name, of(part)] as const)
  return fields.some(([name]) => name.startsWith("#")) ? { "#map": fields } : Object.fromEntries(fields)
}

/** Returns the fields of an object. It calls no getter, because that could change a run. */
const dataOf = (value: object): object =>
  Object.fromEntries(
    Object.entries(Object.getOwnPropertyDescriptors(value)).filter(([, { enumerable }]) => enumerable)
      .map(([name, field]) => [name, field.value])
  )

const print = (value: Value, room: number): string => {
  const most = Math.max(room, 40)
  if (typeof value === "string") {
    return plain(JSON.stringify(value.length > most ? `${value.slice(0, most)}…` : value), 2 * most)
  }
  const shape = view(value)
  switch (shape._tag) {
    case "Leaf":
      return plain(withoutDigests(shape.text), most)
    case "List":
      return `[${listed(shape.items, room, print)}]`
    case "Set":
      return `Set ${braced(listed(shape.items, room, print))}`
    case "Map":
      return `Map ${
        braced(listed(shape.entries, room, ([key, part], rest) => `${print(key, rest / 2)} => ${print(part, rest)}`))
      }`
    case "Record": {
      const tag = shape.fields.find(([name]) => name === "_tag")?.[1]
      const fields = shape.fields.filter(([name]) => name !== "_tag" || typeof tag !== "string")
      const text = braced(
        listed(fields, room, ([name, part], rest) => `${plain(name, 40)}: ${print(part, rest - name.length)}`)
      )
      return typeof tag !== "string" ? text : fields.length === 0 ? plain(tag, 60) : `${plain(tag, 60)} ${text}`
    }
  }
}

const braced = (text: string): string => text === "" ? "{}" : `{ ${text} }`

/** A long item leaves some room for those after it. */
const listed = <A>(items: ReadonlyArray<A>, room: number, describe: (item: A, room: number) => string): string => {
  const texts: Array<string> = []
  let rest = room - 4
  for (const item of items) {
    if (rest <= 0) return [...texts, `… ${items.length - texts.length} more`].join(", ")
    texts.push(describe(item, texts.length === items.length - 1 ? rest : Math.floor(rest * 0.6)))
    rest -= texts.at(-1)!.length + 2
  }
  return texts.join(", ")
}

export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`
