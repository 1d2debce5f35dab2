/**
 * How `synod actors` reaches the nodes of an application. A read goes to one node after the other. A change goes to the
 * next node only if the last one cannot have received it.
 */
import * as Effect from "effect/Effect"
import * as HttpBody from "effect/http/HttpBody"
import type * as HttpClient from "effect/http/HttpClient"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import type { HttpClientResponse } from "effect/http/HttpClientResponse"
import type * as UrlParams from "effect/http/UrlParams"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import { type Input, type Name, type Output, type Route, routes } from "../../../cluster/contract/actors/api.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { BadInput, CheckFailed, Undecided } from "../../Errors.js"
import { status } from "../../Output.js"
import {
  type Failure,
  foreignStatusOf,
  type Given,
  httpOf,
  isUnsent,
  reasonOf,
  urlOf,
  urlsOf
} from "../admin/connection.js"
import { safe } from "./text.js"

/** `Undecided` says that a change may have been made. */
export type Problem = BadInput | CheckFailed | Undecided

export interface Api {
  readonly call: <N extends Name>(name: N, input: Input<N>) => Effect.Effect<Output<N>, Problem>
  /** The timeout holds for each piece of the stream. */
  readonly download: <N extends Name>(
    name: N,
    input: Input<N>
  ) => Effect.Effect<Stream.Stream<Uint8Array, CheckFailed>, Problem, Scope>
}

interface Endpoint {
  readonly url: string
  readonly token: string | null
}

/** Reads the options. Nothing is sent yet. `timeout` is in seconds. */
export const connect = (given: Given & { readonly timeout: number }): Effect.Effect<Api, BadInput, Scope> =>
  Effect.gen(function*() {
    const endpoints = yield* Effect.forEach(yield* urlsOf(given), endpointOf)
    const http = yield* httpOf(given)
    const duration = 1_000 * given.timeout
    const onTimeout = (): Failure => ({ _tag: "Timeout", message: `no answer within ${given.timeout} s (--timeout)` })
    const send = <A>(
      route: Route,
      input: unknown,
      read: (response: HttpClientResponse, url: string) => Effect.Effect<A, Failure>,
      earlier: ReadonlyArray<string> = []
    ): Effect.Effect<A, Problem> =>
      Effect.suspend(() => {
        const endpoint = endpoints[0]!
        return request(http, endpoint, route, input).pipe(
          Effect.flatMap((response) => read(response, endpoint.url)),
          Effect.timeoutOrElse({ duration, orElse: () => Effect.failSync(onTimeout) }),
          Effect.raceFirst(showWait(endpoint.url)),
          Effect.catch((error): Effect.Effect<A, Problem> => {
            const reasons = [...earlier, explain(endpoint.url, error)]
            const message = reasons.join("; ")
            if (mistakes.includes(error._tag)) return new BadInput({ message })
            if (!isForAnyNode(route, input) && !isUnsent(error)) {
              return refusals.includes(error._tag)
                ? new CheckFailed({ message })
                : new Undecided({ message: `${message}; the request may have been executed` })
            }
            if (reasons.length === endpoints.length) return new CheckFailed({ message })
            endpoints.push(endpoints.shift()!) // later requests also begin with the next one
            return send(route, input, read, reasons)
          })
        )
      })
    return {
      call: <N extends Name>(name: N, input: Input<N>) => {
        const { success }: Route = routes[name]
        const output = send<unknown>(
          routes[name],
          input,
          (response) =>
            typeof success === "string"
              ? response.text
              : Effect.flatMap(response.json, Schema.decodeUnknownEffect(success))
        )
        return output as Effect.Effect<Output<N>, Problem> // the Schema of the route has decoded it
      },
      download: (name, input) =>
        send(routes[name], input, (response, url) =>
          Effect.succeed(response.stream.pipe(
            Stream.mapError((): Failure => ({
              _tag: "Cut",
              message: "the download broke off; see the log of the node"
            })),
            Stream.timeoutOrElse({ duration, orElse: () => Stream.failSync(onTimeout) }),
            Stream.mapError((error) => new CheckFailed({ message: explain(url, error) }))
          )))
    }
  })

/** A backup is a read, unless it seals the store. A stale one means the replica of one node. */
const isForAnyNode = (route: Route, input: unknown): boolean =>
  route.method === "GET" ||
  (route === routes.backup && Predicate.isObject(input) && input["seal"] !== true && input["stale"] !== true)

const mistakes = ["BadRequest", "Unauthorized", "Forbidden", "NotFound", "TooLarge"]
const refusals = ["Conflict", "StepFailed", "Unavailable", "Foreign"]

/** It takes a prefix, and a link to the inspector with its token. */
const endpointOf = (text: string): Effect.Effect<Endpoint, BadInput> => {
  const url = urlOf(text)
  const token = new URLSearchParams(url?.hash.slice(1)).get("token")
  return url === null || !/^https?:$/.test(url.protocol) || url.search + url.username + url.password !== "" ||
      /[^\x21-\x7e]/.test(token ?? "")
    // the text may hold a secret
    ? new BadInput({
      message: "--endpoint takes http://host:port or https://host:port, perhaps with a path and #token=..."
    })
    : Effect.succeed({ url: url.origin + url.pathname.replace(/\/+$/, ""), token })
}

const decodeFailure = Schema.decodeUnknownEffect(Schema.Struct({ _tag: Schema.String, message: Schema.String }))

const request = (
  http: HttpClient.HttpClient,
  { token, url }: Endpoint,
  route: Route,
  input: unknown
): Effect.Effect<HttpClientResponse, Failure> =>
  Effect.gen(function*() {
    const encoded = yield* Effect.mapError(
      Schema.encodeUnknownEffect(route.input)(input),
      ({ message }) => ({ _tag: "BadRequest", message })
    )
    const plain = route.method === "GET"
      ? HttpClientRequest.get(url + route.path, { urlParams: encoded as UrlParams.Input }) // the input of a GET is encoded as strings
      : HttpClientRequest.post(url + route.path, { body: HttpBody.text(JSON.stringify(encoded), "application/json") })
    const response = yield* http.execute(token === null ? plain : HttpClientRequest.bearerToken(plain, token))
    const { status } = response
    if (status === 200) return response
    return yield* Effect.fail(
      yield* Effect.orElseSucceed(Effect.flatMap(response.json, decodeFailure), () => ({
        _tag: status < 500 ? "Foreign" : "Gateway",
        message: `${foreign} (status ${status})`
      }))
    )
  })

const foreign = "the answer is not from the API of durable actors"

const explain = (url: string, error: Failure): string => {
  const isForeign = Schema.isSchemaError(error) || foreignStatusOf(error) !== undefined
  return `${url}: ${safe(isForeign ? foreign : error._tag === "Forbidden" ? error.message : reasonOf(error))}`
}

const showWait = (url: string): Effect.Effect<never> =>
  Effect.suspend(() => {
    const line = status()
    let seconds = 0
    const show = Effect.sync(() => line.show(`waiting for ${url}: ${++seconds} s`))
    return Effect.ensuring(Microtask.forever(Effect.delay(show, 1_000)), Effect.sync(line.done))
  })
