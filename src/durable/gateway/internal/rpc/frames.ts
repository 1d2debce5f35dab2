/** The JSON frames of Effect's RPC. A frame is measured before it is parsed. */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { parseJson } from "../../../../cluster/http/json.js"
import { encodedOnce, type Frame, type Shared } from "../links/Link.js"
import * as failures from "../server/failures.js"
import { type Failure, payloads } from "./group.js"

export type Id = string | number

export interface Request {
  readonly _tag: "Request"
  readonly id: Id
  readonly tag: string
  readonly payload: unknown
  /** With `Hello`, the client's version of the protocol. */
  readonly version?: number | undefined
  /** With `Call`, the call that must have its outcome first. */
  readonly follows?: Id | undefined
}

type FromClient =
  | Request
  | { readonly _tag: "Ack"; readonly requestId: Id; readonly length: number }
  | { readonly _tag: "Interrupt"; readonly requestId: Id }
  | { readonly _tag: "Set"; readonly requestId: Id; readonly version: number; readonly json: string }
  | { readonly _tag: "Ping" | "Eof" }

/** Quoting at most doubles a text of JSON. The rest is room for the id, the key and the user. */
export const maxFrameBytes = (maxMessageBytes: number): number => 2 * maxMessageBytes + 81_920

const isId = (id: unknown): id is Id => typeof id === "string" ? id.length <= 64 : Number.isSafeInteger(id)

export const isVersion = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0

const decoder = new TextDecoder()

export const frameOf = (data: string | Uint8Array): FromClient | undefined => {
  const value = Result.getOrUndefined(parseJson(typeof data === "string" ? data : decoder.decode(data)))
  const { _tag, follows, id, json, length, payload, requestId, tag, version }: Record<string, unknown> = Object(value)
  if (_tag === "Ack") return isId(requestId) && typeof length === "number" ? { _tag, requestId, length } : undefined
  if (_tag === "Interrupt") return isId(requestId) ? { _tag, requestId } : undefined
  if (_tag === "Set") {
    return isId(requestId) && isVersion(version) && typeof json === "string"
      ? { _tag, requestId, version, json }
      : undefined
  }
  if (_tag === "Request") {
    return isId(id) && typeof tag === "string" && (version === undefined || isVersion(version)) &&
        (follows === undefined || isId(follows))
      ? { _tag, id, tag, payload, version, follows }
      : undefined
  }
  return _tag === "Ping" || _tag === "Eof" ? { _tag } : undefined
}

const shapes = new Map(
  Object.entries(payloads).map(([name, schema]) => [name, {
    fields: Object.keys(schema.fields),
    is: Schema.is(schema as Schema.Codec<object>) // only its verdict is used
  }])
)

/** Returns why a request is not one of the group. */
export const faultOf = (tag: string, payload: unknown): Failure | undefined => {
  const shape = shapes.get(tag)
  if (shape === undefined) return failures.refusal("Invalid", `a request is one of ${[...shapes.keys()].join(", ")}`)
  return shape.is(payload) && Object.keys(payload).every((name) => shape.fields.includes(name))
    ? undefined
    : failures.refusal("Invalid", `${tag} has a wrong field. It takes ${shape.fields.join(", ")}`)
}

export const ping: Frame = [`{"_tag":"Ping"}`]

export const pong: Frame = [`{"_tag":"Pong"}`]

/** Says that a frame of the client is still arriving. */
export const receipt: Frame = [`{"_tag":"Pong","isReceiving":true}`]

const textOf = encodedOnce<object>(JSON.stringify)

export const headOfChunk = (id: Id): string => `{"_tag":"Chunk","requestId":${JSON.stringify(id)},"values":[`

export const chunk = (head: string, values: ReadonlyArray<object>): Frame => {
  const parts: Array<string | Shared> = []
  for (const value of values) parts.push(parts.length === 0 ? head : ",", textOf(value))
  parts.push("]}")
  return parts
}

export const exit = (requestId: Id, value: unknown): Frame => [
  JSON.stringify({ _tag: "Exit", requestId, exit: { _tag: "Success", value } })
]

/** Returns the frames that end a request with a failure. */
export const refusal = (id: Id, tag: string, failure: Failure): ReadonlyArray<Frame> =>
  tag === "Events" || tag === "Watch" || tag === "Presence"
    ? [chunk(headOfChunk(id), [failure]), exit(id, null)]
    : [exit(id, failure)]
