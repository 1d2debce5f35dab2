/**
 * The text of a description. It is short enough for a log entry and still readable:
 * `["struct",["_tag",["=","Put"]],["key","string"]]`.
 *
 * A leaf is its name, and a definition its number. Anything else is a list that starts with its kind. A field has a
 * name and a type, then 1 if it is optional, then its default. A field with an alias has a list of both names.
 */
import type { Part } from "./parts.js"
import { combinators, containers, leaves, type Rule } from "./shape.js"

export type Json = string | number | boolean | null | ReadonlyArray<Json> | { readonly [key: string]: Json }

const integer: Json = { integer: 1 }

export const write = (part: Part): Json => {
  switch (part.kind) {
    case "defined":
      return part.as
    case "constant":
      return part.type === "string"
        ? ["=", part.text]
        : part.type === "null" || part.type === "undefined"
        ? part.type
        : ["=", part.type, part.text]
    case "refined": {
      const rules = part.rules.map(writeRule)
      const of = write(part.of)
      if (part.isDetail) return ["also", of, ...rules]
      return of === "number" && JSON.stringify(rules) === JSON.stringify([integer]) ? "int" : ["where", of, ...rules]
    }
    case "padded":
    case "suspended":
      return [part.kind, write(part.of)]
    case "tuple": {
      const rest = part.rest.map(write)
      if (part.elements.length === 0 && rest.length === 1) return ["list", ...rest]
      return ["tuple", part.elements.map(({ of, optional }) => optional ? [write(of), 1] : [write(of)]), ...rest]
    }
    case "struct": {
      const fields = part.fields.map(({ alias, default: filled, name, of, optional }): Json => {
        const named = [alias === undefined ? name : [name, alias], write(of)]
        return filled !== undefined ? [...named, optional ? 1 : 0, filled] : optional ? [...named, 1] : named
      })
      const about: Json = {
        ...(part.class !== undefined && { class: part.class }),
        ...(part.entries !== undefined && { entries: [write(part.entries.key), write(part.entries.value)] })
      }
      return Object.keys(about).length === 0 ? ["struct", ...fields] : ["struct", about, ...fields]
    }
    case "union":
      return ["|", ...part.members.map(write)]
    case "option":
    case "either":
    case "map":
    case "set":
    case "persistentMap":
    case "cached":
      return [part.kind, ...part.of.map(write)]
    case "combine":
      return [part.kind, ...part.of.map(write), ...part.names === undefined ? [] : [{ names: part.names }]]
    case "encoded":
      return ["as", part.by, write(part.of)]
    case "codec":
      return part.of === undefined ? ["codec", part.format] : ["codec", part.format, write(part.of)]
    default:
      return part.kind
  }
}

const writeRule = (rule: Rule): Json =>
  "limits" in rule ? rule.limits : "brand" in rule ? [rule.brand] : "name" in rule ? rule.name : rule

/** A position in nested lists, and what replaces the part there. */
export type Edit = readonly [path: ReadonlyArray<number>, part: Json]

export const editsBetween = (before: Json, after: Json, path: ReadonlyArray<number> = []): ReadonlyArray<Edit> => {
  if (!Array.isArray(before) || !Array.isArray(after) || before.length !== after.length) {
    return JSON.stringify(before) === JSON.stringify(after) ? [] : [[path, after]]
  }
  return after.flatMap((part: Json, i) => editsBetween(before[i] as Json, part, [...path, i]))
}

/** Throws for a position that does not exist. */
export const edited = (before: Json, edits: ReadonlyArray<Edit>): Json => {
  const copy = structuredClone(before)
  for (const [path, part] of edits) {
    const list = listOf(path.slice(0, -1).reduce<unknown>((outer, i) => listOf(outer)[i], copy)) as Array<Json>
    const at = path.at(-1)
    list[typeof at === "number" && at >= 0 && at < list.length ? at : fail(path)] = part
  }
  return copy
}

class Unreadable extends Error {}

const fail = (json: unknown): never => {
  throw new Unreadable(`${JSON.stringify(json)?.slice(0, 80)} is not a type`)
}

/** Throws `Unreadable`. */
export const read = (json: unknown): Part => {
  if (typeof json === "number") {
    return Number.isSafeInteger(json) && json >= 0
      ? { kind: "defined", as: json }
      : fail(json)
  }
  if (typeof json === "string") return readName(json)
  if (!Array.isArray(json)) return fail(json)
  const [kind, ...parts] = json as ReadonlyArray<unknown>
  const text = (i: number): string => {
    const part = parts[i]
    return typeof part === "string" ? part : fail(json)
  }
  switch (kind) {
    case "=":
      return parts.length === 1
        ? { kind: "constant", type: "string", text: text(0) }
        : { kind: "constant", type: constants.find((type) => type === parts[0]) ?? fail(json), text: text(1) }
    case "where":
      return { kind: "refined", rules: parts.slice(1).map(readRule), of: read(parts[0]) }
    case "also":
      return { kind: "refined", rules: parts.slice(1).map(readRule), of: read(parts[0]), isDetail: true }
    case "padded":
    case "suspended":
      return { kind, of: read(parts[0]) }
    case "list":
      return { kind: "tuple", elements: [], rest: [read(parts[0])] }
    case "tuple":
      return {
        kind,
        elements: listOf(parts[0]).map((element) => {
          const [of, optional] = listOf(element)
          return { ...(optional === 1 && { optional: true }), of: read(of) }
        }),
        rest: parts.slice(1).map(read)
      }
    case "struct":
      return readStruct(parts)
    case "|":
      return { kind: "union", members: parts.map(read) }
    case "as":
      return { kind: "encoded", by: text(0), of: read(parts[1]) }
    case "codec":
      return { kind, format: text(0), ...(parts.length > 1 && { of: read(parts[1]) }) }
    case "combine": {
      const last = parts.at(-1)
      if (!isRecord(last)) return { kind, of: parts.map(read) }
      return { kind, of: parts.slice(0, -1).map(read), names: listOf(last["names"]).map(String) }
    }
    default: {
      const container = [...containers, ...combinators].find((name) => name === kind) ?? fail(json)
      const count = container === "either" || container === "map" ? 2 : 1
      return parts.length === count ? { kind: container, of: parts.map(read) } : fail(json)
    }
  }
}

const constants = ["number", "boolean", "bigint", "symbol"] as const

const readName = (name: string): Part => {
  if (name === "null" || name === "undefined") return { kind: "constant", type: name, text: name }
  if (name === "int") return { kind: "refined", rules: [{ limits: { integer: 1 } }], of: { kind: "number" } }
  return { kind: leaves.find((leaf) => leaf === name) ?? fail(name) }
}

const listOf = (json: unknown): ReadonlyArray<unknown> => Array.isArray(json) ? json : fail(json)

const isRecord = (json: unknown): json is Readonly<Record<string, unknown>> =>
  typeof json === "object" && json !== null && !Array.isArray(json)

const readStruct = (parts: ReadonlyArray<unknown>): Part => {
  const about = isRecord(parts[0]) ? parts[0] : undefined
  const { class: name, entries } = about ?? {}
  const [key, value] = entries === undefined ? [] : listOf(entries)
  return {
    kind: "struct",
    ...(typeof name === "string" && { class: name }),
    fields: parts.slice(about === undefined ? 0 : 1).map((field) => {
      const [names, of, optional, filled] = listOf(field)
      const [name, alias] = Array.isArray(names) ? listOf(names) : [names]
      if (typeof name !== "string") return fail(field)
      if (filled !== undefined && filled !== null && !isHex(filled)) return fail(field)
      return {
        name,
        ...(typeof alias === "string" && { alias }),
        ...(optional === 1 && { optional: true }),
        ...(filled !== undefined && { default: filled }),
        of: read(of)
      }
    }),
    ...(entries !== undefined && { entries: { key: read(key), value: read(value) } })
  }
}

const isHex = (value: unknown): value is string => typeof value === "string" && /^([0-9a-f]{2})*$/.test(value)

const readRule = (json: unknown): Rule => {
  if (typeof json === "string") return { name: json }
  if (Array.isArray(json) && typeof json[0] === "string") return { brand: json[0] }
  if (!isRecord(json)) return fail(json)
  if (typeof json["meaning"] === "string") return { meaning: json["meaning"] }
  const limits = Object.entries(json).map(([key, limit]) =>
    [key, typeof limit === "number" ? limit : fail(json)] as const
  )
  return { limits: Object.fromEntries(limits) }
}
