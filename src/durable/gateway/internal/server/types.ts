/** What the routes and the sockets share. */
import type { Context } from "effect/Context"
import type * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Failure } from "../rpc/group.js"

export type { Failure }

/** The body of a request, which a rule may wait for. */
export interface Upload {
  /** Why the body was refused. */
  readonly failure: Failure | undefined
  /** The time that it has taken so far. */
  millis(): number
}

/** What the rules get to know of a client. */
export interface Visitor {
  readonly credentials: { readonly token: string | undefined; readonly request: HttpServerRequest }
  /** The services of the request. A stream outlives the middleware that has provided them. */
  readonly context: Context<never>
  readonly upload?: Upload | undefined
}

/** Credentials that have been accepted. */
export interface Session extends Visitor {
  readonly user: { readonly id: string }
  /** When `check` may have another result, on the gateway's clock. */
  dueAt(): number
  /** Milliseconds until the credentials expire, or Infinity. */
  expiresIn(): number
  /** Returns undefined while they hold. Otherwise its Effect fails, or authenticates them again. */
  check(): Effect.Effect<void, Failure> | undefined
}
