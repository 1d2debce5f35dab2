/** Effect's HTTP client over a dispatcher of undici. */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import type { Dispatcher } from "@effect/platform-node/Undici"
import type { HttpClient } from "@effect/platform/HttpClient"
import * as Effect from "effect/Effect"

export const clientOf = (dispatcher: Dispatcher): Effect.Effect<HttpClient> =>
  Effect.sync(() => NodeHttpClient.makeUndici(dispatcher))
