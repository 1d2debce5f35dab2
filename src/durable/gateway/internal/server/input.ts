/** Finds what a request names, and decodes its message. What is not exposed looks as if it did not exist. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import type { Exposed, ExposedMessage } from "../../../../actor/declare/internal/exposed.js"
import type { Tagged } from "../../../../actor/declare/internal/messages.js"
import { parseJson } from "../../../../cluster/http/json.js"
import { orderIn, originOfOrdered } from "../../../actors/internal/rows/origins.js"
import { maxNameLength } from "../../../actors/internal/settings.js"
import type { Payload } from "../rpc/group.js"
import { refusal } from "./failures.js"
import type { Failure } from "./types.js"

export const notExposed = (what: string): Effect.Effect<never, Failure> =>
  Effect.fail(refusal("NotExposed", `the gateway exposes no such ${what}`))

export const byName = (all: ReadonlyArray<Exposed>): ReadonlyMap<string, Exposed> => {
  const types = new Map<string, Exposed>()
  for (const exposed of all) {
    if (!(exposed?.messages instanceof Map)) throw new TypeError("a gateway takes results of DurableActor.expose")
    if (types.has(exposed.name)) throw new TypeError(`a gateway cannot expose ${exposed.name} twice`)
    types.set(exposed.name, exposed)
  }
  return types
}

export type Fields =
  & Payload<"Events">
  & { readonly [Name in keyof Payload<"Call">]?: Payload<"Call">[Name] | undefined }

export const faultOf = ({ after = 0, age = 0, id, key, order, timeout = 0 }: Fields): Failure | undefined => {
  if (Math.max(id.length, key?.length ?? 0) > maxNameLength) {
    return refusal("TooLarge", `an id or a key has at most ${maxNameLength} characters`)
  }
  if (key === "") return refusal("Invalid", "a key must not be empty")
  if (order !== undefined && (key === undefined || orderIn(originOfOrdered(order)) === undefined)) {
    return refusal("Invalid", "an order is client.number or client.number.fence, and needs a key")
  }
  if (!Number.isSafeInteger(after) || after < 0) return refusal("Invalid", "after is 0 or the number of an event")
  return age >= 0 && timeout >= 0 ? undefined : refusal("Invalid", "an age or a timeout is a number of milliseconds")
}

export const decode = (
  { message, tag }: ExposedMessage,
  json: string,
  maxBytes: number
): Effect.Effect<Tagged, Failure> => {
  if (Buffer.byteLength(json) > maxBytes) {
    return Effect.fail(refusal("TooLarge", `a message has at most ${maxBytes} bytes (maxMessageBytes)`))
  }
  const decoded = Result.flatMap(parseJson(json), message.decode)
  return Effect.fromResult(Result.mapError(decoded, (problem) => refusal("Invalid", `${tag}: ${problem}`)))
}
