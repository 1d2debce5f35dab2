/** Effect's HTTP client over `node:http`. Its connections close with the Scope. */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import * as Effect from "effect/Effect"
import type { HttpClient } from "effect/http/HttpClient"
import type { Scope } from "effect/Scope"
import type { AgentOptions } from "node:https"

export const clientOf = (options: AgentOptions): Effect.Effect<HttpClient, never, Scope> =>
  Effect.provideServiceEffect(NodeHttpClient.makeNodeHttp, NodeHttpClient.HttpAgent, NodeHttpClient.makeAgent(options))
