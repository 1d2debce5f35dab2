/** The body of a request, as an Effect. */
import * as Effect from "effect/Effect"
import type * as Api from "../../cluster/contract/api.js"
import * as Microtask from "../../fibers/Microtask.js"
import { unreadable } from "./refusals.js"
import { readBytes, readText } from "./requestBody.js"
import type { Request } from "./routing.js"

/** Returns the body as text. `limit` is the maximum size of a value, which the refusal names. */
export const text = (
  request: Request,
  maxBytes: number,
  limit: number
): Effect.Effect<string, Api.BadRequest | Api.TooLarge | Api.NotExecuted> =>
  Microtask.callback((resume) =>
    readText(
      request.answer.req,
      maxBytes,
      (text) => resume(Effect.succeed(text)),
      (why) => resume(Effect.fail(unreadable(why, limit)))
    )
  )

/** Returns the body as it is. */
export const bytes = (
  request: Request,
  limit: number
): Effect.Effect<Uint8Array, Api.BadRequest | Api.TooLarge | Api.NotExecuted> =>
  Microtask.callback((resume) =>
    readBytes(
      request.answer.req,
      limit,
      (found) => resume(Effect.succeed(found)),
      (why) => resume(Effect.fail(unreadable(why, limit)))
    )
  )
