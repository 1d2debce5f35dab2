/**
 * The fastest `HttpClient` for `synod/client` in Node.js. It needs the package `@effect/platform-node`.
 *
 * It is `NodeHttpClient.layerUndici` with a shortcut: the batches of small operations go to undici directly. They need
 * no `AbortSignal`, no stream and no second fiber, which take a third of the CPU time of a client with 256 gets in
 * flight (`synod bench replicated --case "by fibers"`).
 *
 * @since 0.1.0
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Agent, type Dispatcher } from "@effect/platform-node/Undici"
import * as HttpClient from "@effect/platform/HttpClient"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { Buffer } from "node:buffer"
import type { SecureContextOptions } from "node:tls"
import type { Shortcut } from "./internal/posting.js"
import { shortcuts } from "./internal/posting.js"

/**
 * The certificates for HTTPS, in PEM format. `ca` is the authority of the members. `cert` and `key` are those of the
 * client, if the members ask for them.
 *
 * @since 0.1.0
 * @category models
 */
export type Options = Pick<SecureContextOptions, "ca" | "cert" | "key">

/**
 * Provides an `HttpClient` for `Client.layer`. Its connections close with the layer. If you derive another `HttpClient`
 * from it, for example with `HttpClient.mapRequest`, all requests go through that one and take no shortcut.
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
 * @since 0.1.0
 * @category layers
 */
export const layer = (options: Options = {}): Layer.Layer<HttpClient.HttpClient> =>
  Layer.scoped(
    HttpClient.HttpClient,
    Effect.gen(function*() {
      const agent = yield* Effect.acquireRelease(
        Effect.sync(() => new Agent({ connect: options })),
        (agent) => Effect.promise(() => agent.destroy())
      )
      const http = NodeHttpClient.makeUndici(agent)
      shortcuts.set(http, posting(agent))
      return http
    })
  )

/** The request has no timeouts of its own. The client interrupts one that takes too long, which closes its connection. */
const posting = (agent: Dispatcher): Shortcut => ({ origin, pathname, search }, headers, body) =>
  Effect.async((resume) => {
    const chunks: Array<Buffer> = []
    let status = 0
    let contentType: string | undefined
    let started: Dispatcher.DispatchController | undefined
    let isInterrupted = false
    const abort = () => started?.abort(new Error("the request was interrupted"))
    const path = pathname + search
    agent.dispatch({ origin, path, method: "POST", headers, body, headersTimeout: 0, bodyTimeout: 0 }, {
      onRequestStart: (controller) => {
        started = controller
        if (isInterrupted) abort()
      },
      onResponseStart: (_, code, { "content-type": type }) => {
        status = code
        contentType = type?.toString()
      },
      onResponseData: (_, chunk) => void chunks.push(chunk),
      onResponseEnd: () =>
        resume(Exit.succeed({ status, contentType, bytes: chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks) })),
      // the code of an error may say that nothing was sent, which is true only before the start
      onResponseError: (_, error) => resume(Exit.fail(started === undefined ? error : error.message))
    })
    return Effect.sync(() => {
      isInterrupted = true
      abort()
    })
  })
