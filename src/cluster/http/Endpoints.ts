/** The endpoints of an HttpApi as data. `HttpApis` builds and serves them. */
import type * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import type * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"

type Any = Schema.Codec<unknown, unknown>

export interface Endpoint {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE"
  readonly path: `/${string}`
  /** Structs whose fields are encoded as strings. */
  readonly params?: Any | undefined
  readonly query?: Any | undefined
  readonly payload?: Any | undefined
  /** The Schema of JSON, one for each status, or the content type of other bytes. */
  readonly success: Any | ReadonlyArray<Any> | string
  readonly errors: ReadonlyArray<readonly [status: number, schema: Any]>
  /** Further fields of its operation in the OpenAPI document. */
  readonly openApi: Record<string, unknown>
}

/** The endpoints of each group, by their names. */
export type Groups = Readonly<Record<string, Readonly<Record<string, Endpoint>>>>

export interface Issue {
  readonly path: ReadonlyArray<PropertyKey>
  readonly message: string
}

export interface Handlers<R> {
  /** Gives a response, or a value or an error of the endpoint. It reads the body itself, so that it can limit it. */
  readonly handle: (
    group: string,
    endpoint: string,
    request: { readonly params: unknown; readonly query: unknown; readonly request: HttpServerRequest }
  ) => Effect.Effect<unknown, unknown, R | Scope>
  /** Answers a request whose path or query does not fit its Schema. */
  readonly onInvalid: (issues: ReadonlyArray<Issue>) => HttpServerResponse
}

/** What a server or a router of Effect runs for a request. */
export type App<E = never, R = never> = Effect.Effect<HttpServerResponse, E, HttpServerRequest | Scope | R>
