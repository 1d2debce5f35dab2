/** Effect's HTTP client over `node:http`. Its connections close with the Scope. */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import type { HttpClient } from "@effect/platform/HttpClient"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { AgentOptions } from "node:https"

export const clientOf = (options: AgentOptions): Effect.Effect<HttpClient, never, Scope> =>
  Effect.provideServiceEffect(NodeHttpClient.make, NodeHttpClient.HttpAgent, NodeHttpClient.makeAgent(options))
