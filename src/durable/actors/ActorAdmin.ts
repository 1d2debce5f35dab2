/**
 * The HTTP API for the operators of durable actors, with the inspector, the probes and the metrics. `synod actors` calls
 * it. Its code is loaded at its first use.
 *
 * @since 0.4.0
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type { Scope } from "effect/Scope"
import { parseAddress } from "../../cluster/input/address.js"
import type { DurableActors } from "./internal/node.js"

/**
 * The API cannot start. The message names the option or the file.
 *
 * @since 0.4.0
 * @category errors
 */
export class ActorAdminError extends Data.TaggedError("ActorAdminError")<{ readonly message: string }> {}

/**
 * @since 0.4.0
 * @category models
 */
export interface Options {
  /** JSON such as `[{"name": "ann", "token": "...", "grants": [{"role": "admin"}]}]`. */
  readonly tokens?: string | Redacted.Redacted<string> | undefined
  /** A file with that JSON. A change takes effect within a second. */
  readonly tokensFile?: string | undefined
}

/**
 * @since 0.4.0
 * @category models
 */
export interface ServerOptions extends Options {
  /** `host:port`. On loopback and without tokens, the server draws a token, and logs the name of its file. */
  readonly http: string
  /** The PEM files for HTTPS. With `clientCaFile`, clients need a certificate besides their token. */
  readonly tls?:
    | { readonly certFile: string; readonly keyFile: string; readonly clientCaFile?: string | undefined }
    | undefined
  /**
   * Allows an address beyond loopback without `tls`, behind a proxy or in a mesh that encrypts.
   *
   * @since 0.9.0
   */
  readonly insecurePlainHttp?: boolean | undefined
}

/**
 * Returns an app for a server or a router of the application. It works under any prefix that the router removes.
 *
 * @since 0.4.0
 * @category constructors
 */
export const make = (
  options: Options
): Effect.Effect<
  Effect.Effect<HttpServerResponse, never, HttpServerRequest | Scope>,
  ActorAdminError,
  DurableActors | Scope
> =>
  Effect.mapError(
    Effect.flatMap(loaded, ({ mount, operated }) => Effect.flatMap(operated, (node) => mount(node, tokensOf(options)))),
    refusal
  )

/**
 * Serves the API until the Scope closes. Returns its address, and the token if it has drawn one.
 *
 * @since 0.4.0
 * @category constructors
 */
export const serve = (
  options: ServerOptions
): Effect.Effect<
  { readonly url: string; readonly token: string | undefined },
  ActorAdminError,
  DurableActors | Scope
> => {
  const { http, insecurePlainHttp, tls } = options
  const address = parseAddress(http)
  return address === undefined
    ? Effect.fail(refusal({ message: `http takes host:port, got ${JSON.stringify(http)}` }))
    : Effect.mapError(
      Effect.flatMap(
        loaded,
        ({ operated, serve }) =>
          Effect.flatMap(operated, (node) => serve(node, { address, insecurePlainHttp, tls, ...tokensOf(options) }))
      ),
      refusal
    )
}

/**
 * `serve` as a layer.
 *
 * @since 0.4.0
 * @category layers
 */
export const layer = (options: ServerOptions): Layer.Layer<never, ActorAdminError, DurableActors> =>
  Layer.effectDiscard(serve(options))

const loaded = Effect.promise(() => import("./internal/admin/operated.js"))

const refusal = ({ message }: { readonly message: string }) => new ActorAdminError({ message })

const tokensOf = ({ tokens, tokensFile }: Options) => ({
  tokens: typeof tokens === "object" ? Redacted.value(tokens) : tokens,
  tokensFile
})
