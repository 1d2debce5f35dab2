/**
 * Calls and watches durable actors through a gateway, from a browser, Node.js or a serverless function.
 *
 * A call is executed once, through lost answers and the death of its gateway. A stream continues at another gateway, and
 * neither skips nor repeats an event. `make` gives Effects and Streams, and `connect` gives promises and subscriptions.
 * The client replaces a silent socket after about 10 seconds while a call waits, and otherwise after about 25.
 *
 * @since 0.4.0
 */
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { makeClient } from "./internal/client/client.js"
import { promisesOf } from "./internal/client/promises.js"
import type { ActorClient, Options, PromiseClient } from "./internal/client/types.js"

/** @since 0.4.0 */
export { ClientOutdated } from "./internal/client/setbacks.js"
/** @since 0.4.0 */
export type {
  ActorClient,
  CallError,
  CallOptions,
  Options,
  PromiseClient,
  Status,
  Store
} from "./internal/client/types.js"
/** @since 0.7.0 */
export type { Presence, PresenceEntry, PresenceStore } from "./internal/client/types.js"
/** @since 0.8.0 */
export type { PresenceSnapshot, ViewSnapshot } from "./internal/client/types.js"

/**
 * Creates a client that lives as long as the Scope. It connects when it is first used.
 *
 * @since 0.4.0
 * @category constructors
 */
export const make = (options: Options): Effect.Effect<ActorClient, never, Scope> => makeClient(options)

/**
 * Creates a client for code without Effect. It connects when it is first used.
 *
 * @since 0.4.0
 * @category constructors
 */
export const connect = (options: Options): PromiseClient => promisesOf(makeClient(options))
