/** What clients may use of a type, with the codecs that a gateway and its clients share. */
import * as Schema from "effect/Schema"
import { tagOf } from "../../../network/codec/tree/Schemas.js"
import { type Json, jsonOf, messageJsonOf } from "./json.js"
import type { AnyClass, Tagged } from "./messages.js"
import type { Type } from "./types.js"

/**
 * A type of durable actors, as the clients of a gateway know it: they send `M`, watch `View`, and read `Event`.
 *
 * @since 0.4.0
 * @category models
 */
export interface Exposed<out M = Tagged, out View = Tagged, out Event = unknown> {
  readonly name: string
  /** @internal */
  readonly type: Type<never>
  /** @internal */
  readonly messages: ReadonlyMap<string, ExposedMessage>
  /** @internal */
  readonly event: Json | undefined
  /**
   * The codec of the events that follow a view with `apply`. It opens no earlier events, as `event` does.
   *
   * @internal
   */
  readonly appliedEvent: Json | undefined
  /** @internal */
  readonly presence: Json | undefined
  /** These fields exist in the type only. */
  readonly _M?: M
  readonly _View?: View
  readonly _Event?: Event
}

type Apply = (view: unknown, event: unknown, request: Tagged) => unknown

/** A message or a view. One that is no request has the success `Void`, and the failure `Never`. */
export interface ExposedMessage {
  readonly tag: string
  readonly isRequest: boolean
  readonly isView: boolean
  readonly message: Json<Tagged>
  readonly success: Json
  readonly failure: Json
  readonly apply: Apply | undefined
}

/** The options of `expose`, without their type parameters. */
export interface Exposure {
  readonly messages?: ReadonlyArray<AnyClass>
  readonly views?: ReadonlyArray<AnyClass>
  readonly events?: boolean
  readonly presence?: Schema.Top | undefined
  readonly apply?: Readonly<Record<string, Apply | undefined>>
}

export const exposedOf = (type: Type<never>, options: Exposure): Exposed<never, never, never> => {
  const { declared, name } = type
  const { apply = {}, events = false, messages = [], presence, views = [], ...unknown } = options
  const subject = `cannot expose ${JSON.stringify(name)}:`
  const refuse = (reason: string): never => {
    throw new RangeError(`${subject} ${reason}`)
  }
  if ("virtual" in type) refuse("a gateway serves only durable actors. Ask a virtual actor from a route of your own")
  for (const option of Object.keys(unknown)) refuse(`there is no option ${JSON.stringify(option)}`)
  if (typeof events !== "boolean") refuse("`events` must be a boolean")
  if (presence !== undefined && !Schema.isSchema(presence)) refuse("`presence` must be a Schema")
  const appliers = new Map(Object.entries(apply))
  const byTag = new Map<string, ExposedMessage>()
  for (const Class of [...messages, ...views]) {
    const tag = String(tagOf(Class))
    const answer = (part: string, absent: Schema.Top) =>
      jsonOf(Reflect.get(Class, part) ?? absent, `${subject} the ${part} of ${tag}`)
    const [isRequest, isView] = [Schema.isSchema(Reflect.get(Class, "success")), views.includes(Class)]
    if (!declared.messages.includes(Class)) {
      refuse(`${tag} is not in its \`messages\`; private messages and jobs stay inside`)
    }
    if (byTag.has(tag)) refuse(`${tag} is listed twice; a client can also ask a view`)
    if (isView && !isRequest) refuse(`the view ${tag} must be a request`)
    byTag.set(tag, {
      tag,
      isRequest,
      isView,
      message: messageJsonOf(Class, tag, `${subject} ${tag}`),
      success: answer("success", Schema.Void),
      failure: answer("failure", Schema.Never),
      apply: appliers.get(tag)
    })
  }
  for (const [tag, f] of appliers) {
    if (!byTag.get(tag)?.isView || typeof f !== "function") {
      refuse(`\`apply.${tag}\` must be a function for one of \`views\``)
    }
  }
  const appliedEvent = events || appliers.size > 0
    ? jsonOf(declared.events ?? refuse("it declares no events"), `${subject} an event`)
    : undefined
  return {
    name,
    type,
    messages: byTag,
    event: events ? appliedEvent : undefined,
    appliedEvent,
    presence: presence && jsonOf(presence, `${subject} its presence`)
  }
}
