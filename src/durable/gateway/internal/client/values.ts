/** Converts between the values of an exposed type and the JSON texts that travel. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { GatewayRefused } from "../../../../actor/declare/internal/errors.js"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import type { Json } from "../../../../actor/declare/internal/json.js"
import type { Tagged } from "../../../../actor/declare/internal/messages.js"
import { literalsOf } from "./discriminants.js"
import { ClientOutdated } from "./setbacks.js"

export interface Encoded {
  readonly request: { readonly type: string; readonly id: string; readonly tag: string; readonly json: string }
  readonly isView: boolean
  readonly answer: (json: string) => Effect.Effect<unknown, ClientOutdated>
  /** Returns the error for the JSON of a declared failure. */
  readonly declared: (json: string) => unknown
  readonly apply: ((view: unknown, event: unknown) => unknown) | undefined
}

export const notExposed = ({ name }: Exposed, what: string) =>
  new GatewayRefused({ reason: "NotExposed", detail: `${name} does not expose ${what}` })

/** It refuses what a gateway would refuse. */
export const encode = (type: Exposed, id: string, message: Tagged): Result.Result<Encoded, GatewayRefused> => {
  if (type.messages === undefined) throw new TypeError("a client takes the result of DurableActor.expose")
  const codecs = type.messages.get(message._tag)
  if (codecs === undefined) return Result.fail(notExposed(type, message._tag))
  const { apply, failure, isView, success, tag } = codecs
  const invalid = (detail: string) => Result.fail(new GatewayRefused({ reason: "Invalid", detail }))
  if (typeof id !== "string") return invalid(`the id of ${type.name} must be a string, got ${typeof id}`)
  try {
    return Result.succeed({
      request: { type: type.name, id, tag, json: codecs.message.encode(message) },
      isView,
      answer: (json) => Effect.fromResult(decode(success, "Answer", json)),
      declared: (json) => Result.merge(decode(failure, "Failure", json)),
      apply: apply && ((view, event) => apply(view, event, message))
    })
  } catch (error) {
    return invalid(`${tag} does not satisfy its Schema: ${String(error)}`)
  }
}

export const decode = (codec: Json, reason: ClientOutdated["reason"], json: string) =>
  Result.mapError(codec.decode(JSON.parse(json)), () => new ClientOutdated({ reason, json }))

/**
 * The kind of an event is its `_tag`, or else a literal that tells the members apart. In doubt it counts as known. A
 * stored event has the names and values of the decoded side, except where its Schema is opaque.
 */
export const hasKnownKind = (codec: Json, json: unknown, isStored = false): boolean => {
  const [members, fields] = [literalsOf(codec.schema.ast, isStored), Object(json)]
  return isStored && hasKnownKind(codec, json) || members.some((member) => {
    if (!(member instanceof Map)) return member === json
    const takes = (name: string, value: unknown) => member.get(name).includes(value)
    const differs = (name: string) =>
      members.some((other) => other instanceof Map && other.get(name)?.every((value: unknown) => !takes(name, value)))
    const names = member.has("_tag") ? ["_tag"] : [...member.keys()].filter(differs)
    const isAbsent = (name: string) => isStored && fields === json && !(name in fields)
    return names.every(isAbsent) || names.some((name) => takes(name, fields[name]))
  })
}

export const checkOptions = (what: string, options: object, known: ReadonlyArray<string>): void => {
  for (const name of Object.keys(options)) {
    if (!known.includes(name)) throw new TypeError(`${what} has no option ${name}. It has ${known.join(", ")}`)
  }
}

export const bytesOf = (text: string): number => new TextEncoder().encode(text).length
