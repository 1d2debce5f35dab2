/**
 * An `HttpClient` for `synod/client` in Node.js: that of undici, with the certificates for HTTPS.
 *
 * @since 0.2.0
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Agent } from "@effect/platform-node/Undici"
import * as HttpClient from "@effect/platform/HttpClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { SecureContextOptions } from "node:tls"

/**
 * The certificates for HTTPS, in PEM format. `ca` is the authority of the members. `cert` and `key` are those of the
 * client, if the members ask for them.
 *
 * @since 0.2.0
 * @category models
 */
export type Options = Pick<SecureContextOptions, "ca" | "cert" | "key">

/** Shorter than the limit of a request, so that the client knows that a request without a connection was not sent. */
const connectMillis = 4_000

/**
 * Provides an `HttpClient` for `Client.layer`. Its connections close with the layer.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { Client } from "synod/client"
 * import * as NodeHttp from "synod/client/NodeHttp"
 *
 * const client = Layer.provide(Client.layer({ endpoints: ["http://127.0.0.1:8101"] }), NodeHttp.layer())
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = (options: Options = {}): Layer.Layer<HttpClient.HttpClient> =>
  Layer.scoped(
    HttpClient.HttpClient,
    Effect.gen(function*() {
      const agent = yield* Effect.acquireRelease(
        Effect.sync(() => new Agent({ connect: { ...options, timeout: connectMillis } })),
        (agent) => Effect.promise(() => agent.destroy())
      )
      return NodeHttpClient.makeUndici(agent)
    })
  )
