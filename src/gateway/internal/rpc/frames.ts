/** The JSON frames of Effect's RPC, as far as both editions agree. A frame is measured before it is parsed. */
import * as Either from "effect/Either"
import * as Schema from "effect/Schema"
import { parseJson } from "../../../http/json.js"
import { refusal } from "../server/failures.js"
import { type Failure, payloads } from "./group.js"

export type Id = string | number

export type Name = keyof typeof payloads

export type Frame =
  | { readonly _tag: "Request"; readonly id: Id; readonly tag: string; readonly payload: unknown }
  | { readonly _tag: "Ack" | "Interrupt"; readonly requestId: Id }
  | { readonly _tag: "Ping" | "Eof" }

/** Quoting at most doubles a text of JSON. The rest is room for the id, the key and the user. */
export const maxFrameBytes = (maxMessageBytes: number): number => 2 * maxMessageBytes + 81_920

const isId = (id: unknown): id is Id => typeof id === "string" ? id.length <= 64 : Number.isSafeInteger(id)

const decoder = new TextDecoder()

export const frameOf = (data: string | Uint8Array): Frame | undefined => {
  const value = Either.getOrUndefined(parseJson(typeof data === "string" ? data : decoder.decode(data)))
  const { _tag, id, payload, requestId, tag }: Record<string, unknown> = Object(value)
  if (_tag === "Ack" || _tag === "Interrupt") return isId(requestId) ? { _tag, requestId } : undefined
  if (_tag === "Request") return isId(id) && typeof tag === "string" ? { _tag, id, tag, payload } : undefined
  return _tag === "Ping" || _tag === "Eof" ? { _tag } : undefined
}

const shapes = new Map(
  Object.entries(payloads).map(([name, schema]) => [name, {
    fields: Object.keys(schema.fields),
    is: Schema.is(schema as Schema.Schema<object>) // only its verdict is used
  }])
)

/** Returns why a request is not one of the group. */
export const faultOf = (tag: string, payload: unknown): Failure | undefined => {
  const shape = shapes.get(tag)
  if (shape === undefined) return refusal("Invalid", `a request is one of ${[...shapes.keys()].join(", ")}`)
  return shape.is(payload) && Object.keys(payload).every((name) => shape.fields.includes(name))
    ? undefined
    : refusal("Invalid", `${tag} has a wrong field. It takes ${shape.fields.join(", ")}`)
}

export const isStream = (tag: string): boolean => tag === "Events" || tag === "Watch"

export const pong = "{\"_tag\":\"Pong\"}"

/** Precedes a large frame. A browser sees no part of a frame, and would take a slow link for a silent one. */
export const announcement = (bytes: number): string => `{"_tag":"Pong","bytes":${bytes}}`

/** Readers that keep up get the same update. */
const texts = new WeakMap<object, string>()

const textOf = (value: object): string => {
  let text = texts.get(value)
  if (text === undefined) texts.set(value, text = JSON.stringify(value))
  return text
}

export const chunk = (id: Id, values: ReadonlyArray<object>): string =>
  `{"_tag":"Chunk","requestId":${JSON.stringify(id)},"values":[${values.map(textOf).join(",")}]}`

export const exit = (requestId: Id, value: unknown): string =>
  JSON.stringify({ _tag: "Exit", requestId, exit: { _tag: "Success", value } })
