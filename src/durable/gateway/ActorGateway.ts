/**
 * Lets browsers and other programs outside the cluster call durable actors, and watch them. The gateway is an app or a
 * listener for your own HTTP server. It serves WebSockets, and plain JSON with server-sent events.
 *
 * @since 0.4.0
 */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import type { Scope } from "effect/Scope"
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"
import type { Exposed } from "../../actor/declare/internal/exposed.js"
import type { Type } from "../../actor/declare/internal/types.js"
import type { OutcomeUnknown } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Refused } from "../actors/internal/errors.js"
import type { DurableActors } from "../actors/internal/node.js"
import { appOf } from "./internal/app.js"
import { listenerOf } from "./internal/listener/listener.js"
import { prefixOf } from "./internal/listener/paths.js"
import * as internal from "./internal/recheck.js"
import { surviveResets } from "./internal/resets.js"
import { makeRoutes } from "./internal/routes/routes.js"
import { makeSockets } from "./internal/rpc/sockets.js"
import type { Rules } from "./internal/server/Access.js"
import type { Limits } from "./internal/server/limits.js"
import { originsOf } from "./internal/server/origins.js"
import { makeServer } from "./internal/server/Server.js"

export type { Limits } from "./internal/server/limits.js"

/**
 * Who a client is. `authenticate` may add fields for `authorize`.
 *
 * @since 0.4.0
 * @category models
 */
export interface User {
  /** Handlers read it as `self.caller`. Keys and limits belong to it. */
  readonly id: string
  /** When the credentials expire: a date, or milliseconds since 1970. Open streams end then. */
  readonly expiresAt?: Date | number | undefined
}

/**
 * What a user wants to do with the actor `id` of the type with the name `type`. A single read of a view is a `watch`.
 * The watcher of a view with `apply` gets events if it is also allowed `events`, and otherwise whole views.
 * Only a type that exposes presence has the action `presence`.
 *
 * @since 0.4.0
 * @category models
 */
export type Attempt<T extends Exposed, U = User> =
  & { readonly user: U; readonly type: string; readonly id: string }
  & (
    | { readonly action: "call"; readonly message: NonNullable<T["_M"]> }
    | { readonly action: "watch"; readonly message: NonNullable<T["_View"]> }
    | { readonly action: "events"; readonly message: undefined }
    | ([Extract<T, { readonly _Presence: unknown }>] extends [never] ? never
      : { readonly action: "presence"; readonly message: undefined })
  )

/**
 * The result of `authorize`. With `true`, a user gets the events of an actor from its subscription on, and across brief gaps.
 * `{ eventsAfter }` allows the attempt too, and names the number after which the user may read events. 0 grants all.
 *
 * @since 0.9.0
 * @category models
 */
export type Verdict = boolean | { readonly eventsAfter: number }

/**
 * The rules of a gateway. Both functions run with the services of the request. A typed failure denies. After an
 * exception or a rejected promise the gateway refuses too, but the client tries again.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options<T extends Exposed, U extends User, R1 = never, R2 = never> {
  /** Returns the user, or undefined to refuse. `token` is that of the client, or of `Authorization: Bearer`. */
  readonly authenticate: (
    credentials: { readonly token: string | undefined; readonly request: HttpServerRequest }
  ) => Effect.Effect<U | undefined, unknown, R1> | U | undefined
  /** Open streams are checked again when an actor that it has read would answer differently. */
  readonly authorize: (attempt: Attempt<T, U>) => Effect.Effect<Verdict, unknown, R2> | Verdict
  /** Origins whose pages may use the gateway, besides its own. An example is `https://shop.example`. */
  readonly origins?: ReadonlyArray<string> | undefined
  readonly limits?: Limits | undefined
}

/**
 * Handles the event `request` of a server of Node.js. After a body parser, it reads `request.rawBody` or `request.body`.
 *
 * @since 0.6.0
 * @category models
 */
export interface Listener {
  (request: IncomingMessage, response: ServerResponse): void
  /** Handles the event `upgrade`, for WebSockets. A server that routes upgrades, as `@fastify/websocket` does, needs no call. */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Uint8Array) => void
}

/**
 * Returns an app to mount under any prefix. Its sockets and streams end with the Scope. A missing rule or a wrong
 * option is a defect.
 *
 * @since 0.4.0
 * @category constructors
 */
export const make = <const Types extends ReadonlyArray<Exposed>, U extends User, R1 = never, R2 = never>(
  exposed: Types,
  options: Options<NoInfer<Types[number]>, U, R1, R2>
): Effect.Effect<
  Effect.Effect<HttpServerResponse, never, HttpServerRequest | Scope | R1 | R2>,
  never,
  DurableActors | Scope
> => Effect.map(partsOf(exposed, options), appOf)

/**
 * Returns the same gateway as a request listener for `node:http`, Express or Fastify. Its requests and sockets end with the
 * Scope. The rules run with the services of this Effect.
 *
 * @since 0.6.0
 * @category constructors
 */
export const makeListener = <const Types extends ReadonlyArray<Exposed>, U extends User, R1 = never, R2 = never>(
  exposed: Types,
  options: Options<NoInfer<Types[number]>, U, R1, R2> & {
    /** The whole path of the gateway on its server, such as `/actors`. Other paths get the status 404. */
    readonly prefix?: string | undefined
  }
): Effect.Effect<Listener, never, DurableActors | Scope | Exclude<R1 | R2, HttpServerRequest>> =>
  Effect.suspend(() => {
    const { prefix, ...others } = { ...options }
    return Effect.flatMap(partsOf(exposed, others), (parts) => listenerOf(parts, prefixOf(prefix)))
  })

/**
 * Makes every gateway run `authorize` again for the open views, events and presence of an actor. Call it on any node, after
 * rights have changed outside of actors, as in your database. It does not wait for the gateways, is safe to repeat, and
 * survives a crash once it has returned.
 *
 * In a handler it is a defect, because the step is not committed yet. Call it from a job.
 *
 * @since 0.8.0
 * @category access
 */
export const recheck = (
  type: Type<never> | Exposed,
  id: string
): Effect.Effect<void, Refused | OutcomeUnknown, DurableActors> => internal.recheck(type, id)

const partsOf = <T extends Exposed, U extends User, R1, R2>(
  exposed: ReadonlyArray<Exposed>,
  options: Options<T, U, R1, R2>
) =>
  Effect.gen(function*() {
    const { authenticate, authorize, limits, origins, ...unknown } = { ...options }
    for (const name of Object.keys(unknown)) throw new TypeError(`a gateway has no option ${name}`)
    // `authorize` gets the users of `authenticate`, and messages of the exposed types
    const server = yield* makeServer(exposed, { authenticate, authorize: authorize as Rules["authorize"], limits })
    yield* surviveResets
    return {
      origins: originsOf(origins),
      serve: yield* makeSockets(server),
      routes: makeRoutes(exposed, server),
      server
    }
  })
