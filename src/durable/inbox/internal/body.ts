/**
 * The body of a row: one message for one actor, as JSON. Its writer has no node, so the store may lack the Schemas of its release.
 * The row therefore describes the Schema of its message.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { jsonOf } from "../../../actor/declare/internal/json.js"
import { withFiber } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Spans from "../../../fibers/Spans.js"
import type { JoinedRow, Receiver } from "../../actors/internal/calls/Inbox.js"
import { Trace } from "../../actors/internal/rows/layouts.js"
import type { Manifest, Value } from "../../actors/internal/rows/records.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { editsPart, partOf } from "../../actors/internal/schemas/manifests.js"
import { hasDelay, tagsNeededFor } from "../../actors/internal/schemas/taskMessages.js"
import { assertName } from "../../actors/internal/step/messages.js"
import type { Type } from "../../actors/internal/types.js"

const { Int, String: Text } = Schema

const Body = Schema.Struct({
  layout: Schema.Literal(1),
  type: Text,
  id: Text,
  /** Only a task has one. It is empty for a task without keys. */
  lane: Schema.optional(Text),
  tag: Text,
  /** The bytes of the message, in Base64. */
  message: Text,
  /** Marks a signal, or a task with `after`, for which the table notes the time of the commit. */
  isDelayed: Schema.optional(Schema.Literal(true)),
  /** The name of the writer's Schemas. The next three fields are what a reader of this message needs of them. */
  format: Text,
  version: Int,
  messageVersion: Int,
  parts: Schema.Array(Schema.Tuple([Text, Text])),
  trace: Schema.optional(Trace)
})

const json = jsonOf(Body, "the body of a row")

export interface Content {
  readonly id: string
  readonly message: Value
  readonly isDelayed: boolean
  /** It has only the Schemas that this message needs, so its name is not the `format` of the message. */
  readonly manifest: Manifest
  readonly trace: Trace | undefined
}

/** The bodies of several messages with one tag. Each is its head, followed by the common tail. Neither has a line break. */
export interface Bodies {
  readonly heads: ReadonlyArray<string>
  readonly tail: string
}

export const isSignal = (type: string, tag: string): boolean => type === "WorkflowExecution" && tag === "Signal"

/** A message outside of its Schema is a defect, as in a call. */
export const bodiesOf = ({ declared }: Type<never>, rows: ReadonlyArray<JoinedRow>): Effect.Effect<Bodies> =>
  withFiber((fiber) => {
    if (rows.length === 0) return Effect.succeed({ heads: [], tail: "" })
    const type = typeOf(declared)
    const tag = rows[0]!.message._tag
    const heads = rows.map(({ id, lane, message }) => {
      assertName("the id", id)
      const bytes = Buffer.from(type.write("message", tag, message).bytes).toString("base64")
      const isDelayed = hasDelay(type, message) || isSignal(type.name, tag) || undefined
      return JSON.stringify({ layout: 1, type: type.name, id, lane, tag, message: bytes, isDelayed }).slice(0, -1)
    })

    const { format, manifest: { messageVersion, parts, version } } = type
    const needed = [editsPart, ...tagsNeededFor(type, tag).map((one) => partOf("message", one))]
    const span = Spans.realSpan(fiber.cache.span)
    const rest: Partial<typeof Body.Type> = {
      format,
      version,
      messageVersion,
      parts: parts.filter(([name]) => needed.includes(name)),
      trace: span && Spans.toTrace(span)
    }
    return Effect.succeed({ heads, tail: `,${JSON.stringify(rest).slice(1)}` })
  })

export const bodyOf = (type: Type<never>, id: string, message: Tagged, lane?: string): Effect.Effect<string> =>
  Effect.map(bodiesOf(type, [{ id, lane, message }]), ({ heads, tail }) => heads[0] + tail)

/** The text with which each body for this receiver begins, or each with this message. The index of the table finds rows by it. */
export const prefixOf = ({ id, lane, type }: Receiver, only?: Value): string => {
  const message = only && { tag: only.tag, message: Buffer.from(only.bytes).toString("base64") }
  return `${JSON.stringify({ layout: 1, type, id, lane, ...message }).slice(0, -1)},`
}

/** Returns the prefixes of all rows that may concern a receiver, in their order. In format 8, the row of a task has no lane. */
export const prefixesOf = (receiver: Receiver, only?: Value): ReadonlyArray<string> =>
  [...new Set([undefined, receiver.lane])].map((lane) => prefixOf({ ...receiver, lane }, only))

export const afterId = "\"lane\":"

/** Returns the part of a prefix that names its actor. */
export const actorOf = (prefix: string): string => prefix.split(afterId, 1)[0]!

/** Follows the prefix of a receiver. No prefix contains it, because JSON escapes the quotes in an id. */
export const afterPrefix = "\"tag\":"

export const afterType = "\"id\":"

/** All workflows share this type. The id of an execution is the name of its workflow, a slash and more. */
export const prefixOfExecutions = "{\"layout\":1,\"type\":\"WorkflowExecution\","

/** Returns the part of a prefix that names its type, or its workflow. */
export const groupOf = (prefix: string): string =>
  prefix.split(prefix.startsWith(prefixOfExecutions) ? "/" : afterType, 1)[0]!

/** Throws if the text is not a body. */
export const contentOf = (text: string): Content => {
  const decoded = Result.getOrThrowWith(json.decode(JSON.parse(text)), (problem) => new TypeError(problem))
  const body = decoded as typeof Body.Type // its Schema has decoded it
  const { format, id, messageVersion, parts, tag, trace, type, version } = body
  assertName("the id", id)
  assertName("the type", type)
  const message = { format, tag, bytes: Buffer.from(body.message, "base64") }
  return { id, message, isDelayed: body.isDelayed === true, manifest: { type, version, messageVersion, parts }, trace }
}
