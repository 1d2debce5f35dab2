/**
 * An `HttpClient` for `synod/client` in Node.js: that of undici, with the certificates for HTTPS.
 *
 * @since 0.2.0
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Agent } from "@effect/platform-node/Undici"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as Layer from "effect/Layer"
import { createPrivateKey, X509Certificate } from "node:crypto"
import type { SecureContextOptions } from "node:tls"
import { mistakeIn } from "../../core/internal/certificates.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { transportError } from "./internal/httpErrors.js"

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

const textOf = (given: Options["ca"] | null): string | undefined =>
  given === undefined || given === null
    ? undefined
    : [given].flat().map((one) => typeof one === "string" ? one : new TextDecoder().decode(one)).join("\n")

/** Returns why the certificates cannot be used. Node.js itself checks a list of keys, which may have passphrases. */
const problemOf = ({ ca, cert, key }: Options, now: number): string | undefined => {
  const own = Array.isArray(key) ? {} : { cert: textOf(cert), key: textOf(key) }
  const mistake = mistakeIn(
    { createPrivateKey, X509Certificate },
    { ca: textOf(ca), ...own },
    now
  )
  return mistake && `the option ${mistake.part} of NodeHttp.layer ${mistake.problem}`
}

/**
 * Provides an `HttpClient` for `Client.layer`. Its connections close with the layer. If a certificate or the key is
 * unusable, the layer logs why, and each HTTPS request fails with that reason before it is sent.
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
  Layer.effect(
    HttpClient.HttpClient,
    Effect.gen(function*() {
      const agent = yield* Effect.acquireRelease(
        Effect.sync(() => new Agent({ connect: { ...options, timeout: connectMillis }, allowH2: false })),
        (agent) => Effect.promise(() => agent.destroy())
      )
      const http = yield* Effect.provideService(NodeHttpClient.makeUndici, NodeHttpClient.Dispatcher, agent)
      const problem = problemOf(options, Clock.Clock.defaultValue().currentTimeMillisUnsafe())
      if (problem === undefined) return http
      yield* ObservedLog.error(problem)
      const cause = Object.assign(new Error(problem), { code: "ERR_UNUSABLE_CERTIFICATE" })
      return HttpClient.transform(http, (response, request) =>
        /^http:/i.test(request.url)
          ? response
          : Effect.fail(transportError(request, cause)))
    })
  )
