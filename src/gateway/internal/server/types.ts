/** The gateway without a transport. The routes and the sockets both call it. */
import type { HttpServerRequest } from "@effect/platform/HttpServerRequest"
import type { Context } from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type * as Stream from "effect/Stream"
import type { Update } from "../feeds/types.js"
import type { Failure, Payload } from "../rpc/group.js"

export type { Failure }

/** Credentials that have been accepted. */
export interface Session {
  readonly user: { readonly id: string }
  /** The services of the request. A stream outlives the middleware that has provided them. */
  readonly context: Context<never>
  /** When `check` may have another result, on the gateway's clock. */
  readonly dueAt: () => number
  /** Milliseconds until the credentials expire, or Infinity. */
  readonly expiresIn: () => number
  /** Fails if they have expired. It authenticates them again if that is due. */
  readonly check: Effect.Effect<void, Failure>
}

export interface Subscription {
  readonly updates: Stream.Stream<Update, Failure>
  /** Fails when access ends. The transport runs it beside `updates`, and then stops those. */
  readonly guard: Effect.Effect<never, Failure>
}

/** A client may see each failure as it is. No operation has defects. */
export interface Server {
  readonly limits: { readonly maxMessageBytes: number }
  readonly authenticate: (token: string | undefined, request: HttpServerRequest) => Effect.Effect<Session, Failure>
  /** Returns the JSON of the answer. A view is only read. `body` replaces `json`, and runs once the call has a place. */
  readonly call: (
    session: Session,
    call: Payload<"Call">,
    body?: Effect.Effect<string, Failure>
  ) => Effect.Effect<string, Failure>
  readonly events: (session: Session, request: Payload<"Events">) => Effect.Effect<Subscription, Failure, Scope>
  readonly watch: (session: Session, request: Payload<"Watch">) => Effect.Effect<Subscription, Failure, Scope>
}
