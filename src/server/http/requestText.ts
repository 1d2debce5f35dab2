/** The body of a request, for the routes of the platform. */
import * as NodeHttpServerRequest from "@effect/platform-node/NodeHttpServerRequest"
import type * as HttpServerRequest from "@effect/platform/HttpServerRequest"
import * as Effect from "effect/Effect"
import type * as Api from "../../contract/api.js"
import { unreadable } from "./refusals.js"
import { readBytes, readText } from "./requestBody.js"

/** Returns the body as text. `limit` is the maximum size of a value, which the refusal names. */
export const text = (
  request: HttpServerRequest.HttpServerRequest,
  maxBytes: number,
  limit: number
): Effect.Effect<string, Api.BadRequest | Api.TooLarge | Api.NotExecuted> =>
  Effect.async((resume) =>
    readText(
      NodeHttpServerRequest.toIncomingMessage(request),
      maxBytes,
      (text) => resume(Effect.succeed(text)),
      (why) => resume(Effect.fail(unreadable(why, limit)))
    )
  )

/** Returns the body as it is. */
export const bytes = (
  request: HttpServerRequest.HttpServerRequest,
  limit: number
): Effect.Effect<Uint8Array, Api.BadRequest | Api.TooLarge | Api.NotExecuted> =>
  Effect.async((resume) =>
    readBytes(
      NodeHttpServerRequest.toIncomingMessage(request),
      limit,
      (found) => resume(Effect.succeed(found)),
      (why) => resume(Effect.fail(unreadable(why, limit)))
    )
  )
