/**
 * `ActorGateway` as `synod` exports it. The HTTP packages would add a fifth to the time of that import, so its functions
 * load them. A simulation cannot load code, and imports `synod/gateway/ActorGateway` instead.
 */
import * as Effect from "effect/Effect"
import type * as ActorGateway from "../ActorGateway.js"
import * as internal from "./recheck.js"

export type { Attempt, Limits, Listener, Options, User } from "../ActorGateway.js"

/** Returns an app to mount under any prefix. Its sockets and streams end with the Scope. */
export const make: typeof ActorGateway.make = (exposed, options) =>
  Effect.flatMap(Effect.promise(() => import("../ActorGateway.js")), (loaded) => loaded.make(exposed, options))

/** Returns a request listener for `node:http`, Express or Fastify. Its requests and sockets end with the Scope. */
export const makeListener: typeof ActorGateway.makeListener = (exposed, options) =>
  Effect.flatMap(Effect.promise(() => import("../ActorGateway.js")), (loaded) => loaded.makeListener(exposed, options))

/** Makes every gateway run `authorize` again for the open streams of an actor. Call it from a job, not from a handler. */
export const recheck: typeof ActorGateway.recheck = internal.recheck
