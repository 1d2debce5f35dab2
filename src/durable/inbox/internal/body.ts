/**
 * The body of a row: one message for one actor, as JSON. Its writer has no node, so the store may lack the Schemas of its release.
 * The row therefore describes the Schema of its message.
 */
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { jsonOf } from "../../../actor/declare/internal/json.js"
import { withFiber } from "../../../actor/internal/fiber.js"
import type { Tagged } from "../../../actor/internal/types.js"
import * as Fibers from "../../../edition/Fibers.js"
import * as Spans from "../../../edition/Spans.js"
import { Trace } from "../../actors/internal/rows/layouts.js"
import type { Manifest, Value } from "../../actors/internal/rows/records.js"
import { typeOf } from "../../actors/internal/schemas/ActorType.js"
import { editsPart, partOf } from "../../actors/internal/schemas/manifests.js"
import { tagsNeededFor } from "../../actors/internal/schemas/taskMessages.js"
import { assertName } from "../../actors/internal/step/messages.js"
import type { Type } from "../../actors/internal/types.js"

const { Int, String: Text } = Schema

const Body = Schema.Struct({
  layout: Schema.Literal(1),
  type: Text,
  id: Text,
  tag: Text,
  /** The bytes of the message, in Base64. */
  message: Text,
  /** The name of the writer's Schemas. The next three fields are what a reader of this message needs of them. */
  format: Text,
  version: Int,
  messageVersion: Int,
  parts: Schema.Array(Schema.Tuple(Text, Text)),
  trace: Schema.optional(Trace)
})

const json = jsonOf(Body, "the body of a row")

export interface Content {
  readonly id: string
  readonly message: Value
  /** It has only the Schemas that this message needs, so its name is not the `format` of the message. */
  readonly manifest: Manifest
  readonly trace: Trace | undefined
}

/** A message outside of its Schema is a defect, as in a call. */
export const bodyOf = ({ declared }: Type<never>, id: string, message: Tagged): Effect.Effect<string> =>
  withFiber((fiber) => {
    assertName("the id", id)
    const type = typeOf(declared)
    const { bytes, format, tag } = type.write("message", message._tag, message)
    const { messageVersion, parts, version } = type.manifest
    const needed = [editsPart, ...tagsNeededFor(type, tag).map((one) => partOf("message", one))]
    const span = Spans.realSpan(Fibers.spanOf(fiber))
    const body: typeof Body.Type = {
      layout: 1,
      type: type.name,
      id,
      tag,
      message: Buffer.from(bytes).toString("base64"),
      format,
      version,
      messageVersion,
      parts: parts.filter(([name]) => needed.includes(name)),
      trace: span && Spans.toTrace(span)
    }
    return Effect.succeed(JSON.stringify(body))
  })

/**
 * The text with which each body for this actor begins, or each with this message. The table has no column for the actor, so its
 * rows are found by this.
 */
export const prefixOf = (type: string, id: string, only?: Value): string => {
  const message = only && { tag: only.tag, message: Buffer.from(only.bytes).toString("base64") }
  return `${JSON.stringify({ layout: 1, type, id, ...message }).slice(0, -1)},`
}

export const prefixOfType = (type: string): string => `${JSON.stringify({ layout: 1, type }).slice(0, -1)},`

/** Throws if the text is not a body. */
export const contentOf = (text: string): Content => {
  const decoded = Either.getOrThrowWith(json.decode(JSON.parse(text)), (problem) => new TypeError(problem))
  const body = decoded as typeof Body.Type // its Schema has decoded it
  const { format, id, messageVersion, parts, tag, trace, type, version } = body
  assertName("the id", id)
  assertName("the type", type)
  const message = { format, tag, bytes: Buffer.from(body.message, "base64") }
  return { id, message, manifest: { type, version, messageVersion, parts }, trace }
}
