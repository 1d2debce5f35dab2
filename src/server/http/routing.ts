/**
 * Runs the handler of a route. The Schemas of the contract decode the path and the query, and encode the result or the
 * refusal. A handler reads the body itself, so that it can limit it.
 */
import * as Effect from "effect/Effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { statusOf } from "../../cluster/contract/Annotations.js"
import * as Api from "../../cluster/contract/api.js"
import type { Answer } from "../../cluster/http/answer.js"
import * as Microtask from "../../fibers/Microtask.js"
import { interrupt } from "../../fibers/resumption.js"
import { listIssues } from "../../network/codec/tree/issues.js"
import { badRequest } from "./refusals.js"

export type Headers = { readonly [name: string]: string | undefined }

export interface Request {
  readonly method: string
  readonly url: string
  readonly headers: Headers
  readonly answer: Answer
}

export type Response = HttpServerResponse.HttpServerResponse

/** Sends a part of a body at once. Its Effect waits until the connection takes more. */
export type Write = (part: string | Uint8Array) => Effect.Effect<void>

/** A body that is sent in parts. Several fibers may write, which needs a fraction of the time and memory of merged Streams. */
export type Writer = (write: Write) => Effect.Effect<unknown, unknown, Scope>

export const streaming = (writer: Writer, headers: Record<string, string>): Response =>
  HttpServerResponse.raw(writer, { headers })

/** Only `streaming` makes raw responses. */
export const writerOf = ({ body }: Response): Writer | undefined =>
  body._tag === "Raw" ? body.body as Writer : undefined

/** The Scope closes when the response has been written. */
export type App = (request: Request) => Effect.Effect<Response, never, Scope>

type Handler<R extends Api.Route> = (asked: {
  readonly path: Api.PartOf<R, "path">
  readonly urlParams: Api.PartOf<R, "urlParams">
  readonly request: Request
}) => Effect.Effect<Api.PartOf<R, "successes"> | Response, Api.PartOf<R, "errors"> | Api.Forbidden, Scope>

/** A handler for each route of a group. */
export type Handlers<G extends Api.Group> = { readonly [Name in keyof G["routes"]]: Handler<G["routes"][Name]> }

/** The path and the query of a request, by their names and without percent-encoding. */
export interface Texts {
  readonly path: { readonly [name: string]: string }
  readonly query: { readonly [name: string]: string | ReadonlyArray<string> }
}

export type Serving = (request: Request, texts: Texts) => Effect.Effect<Response, never, Scope>

/** Joins each route of the API with its handler. */
export const servingsOf = (
  handlers: { readonly [Name in keyof typeof Api.groups]: Handlers<typeof Api.groups[Name]> }
): ReadonlyMap<Api.Route, Serving> => {
  // the parameter has proved that each handler fits its route
  const untyped = handlers as unknown as Record<string, Record<string, Untyped>>
  return new Map(
    Object.entries<Api.Group>(Api.groups).flatMap(([group, { routes }]) =>
      Object.entries(routes).map(([name, route]) => [route, serving(route, untyped[group]![name]!)] as const)
    )
  )
}

type Untyped = (asked: Record<"path" | "urlParams" | "request", unknown>) => Effect.Effect<unknown, unknown, Scope>

const serving = (route: Api.Route, handler: Untyped): Serving => {
  const refusals = [Api.BadRequest, Api.Forbidden, ...route.errors]
  return (request, texts) =>
    Effect.all([decoded(route.path, texts.path), decoded(route.urlParams, texts.query)]).pipe(
      Effect.flatMap(([path, urlParams]) => handler({ path, urlParams, request })),
      Effect.match({
        onFailure: (refusal) => encoded(refusals, refusal),
        onSuccess: (result) =>
          HttpServerResponse.isHttpServerResponse(result) ? result : encoded(route.successes, result)
      })
    )
}

const decoded = (
  schema: Schema.Codec<unknown, unknown> | undefined,
  texts: Texts["query"]
): Effect.Effect<unknown, Api.BadRequest> =>
  schema === undefined ? Effect.void : Effect.mapError(Schema.decodeUnknownEffect(schema)(texts), ({ issue }) => {
    const { message, path } = listIssues(issue)[0]! // each error has an issue
    const name = String(path[0])
    // the messages of Schema do not show the input
    const given = `, got ${JSON.stringify(texts[name])}`
    return badRequest(`${name}: ${message}${message.includes(", got ") || given.length > maxQuoted ? "" : given}`)
  })

/** A refusal does not repeat a longer input, such as a key that is too long. */
const maxQuoted = 100

/** Throws for a value that the route does not declare. */
const encoded = (schemas: Api.Route["successes"], value: unknown): Response => {
  const schema = schemas.find((one) => Schema.is(one)(value))
  if (schema === undefined) throw value
  return HttpServerResponse.jsonUnsafe(Schema.encodeSync(schema)(value), { status: statusOf(schema) })
}

/** Returns a function that answers a request in a fiber of its own. The fiber is interrupted if the client leaves. */
export const runnerOf = (app: App): Effect.Effect<(answer: Answer) => void> =>
  Effect.map(Effect.context<never>(), (runtime) => {
    const fork = Effect.runForkWith(runtime)
    return (answer) => {
      const { headers, method = "", url = "" } = answer.req
      // only `set-cookie` is a list, and no route reads it
      const request = { method, url, headers: headers as Headers, answer }
      const fiber = fork(
        Effect.suspend(() => app(request)).pipe(
          Effect.flatMap((response) => send(answer, response)),
          Effect.scoped,
          Effect.catchCause((cause) => Effect.sync(() => answer.fail(cause))),
          Effect.interruptible
        )
      )
      answer.whenOver(() => {
        if (!answer.writableEnded) interrupt(fiber)
      })
    }
  })

/** A stream that fails breaks the connection off, so that its response does not look complete. */
const send = (answer: Answer, response: Response): Effect.Effect<void, unknown, Scope> =>
  Effect.gen(function*() {
    const { body, headers, status } = response
    const writer = writerOf(response)
    answer.writeHead(status, { ...headers })
    if (writer !== undefined && answer.req.method !== "HEAD") {
      const drained = Microtask.callback<void>((resume) => void answer.once("drain", () => resume(Effect.void)))
      yield* writer((part) => answer.write(typeof part === "string" ? Buffer.from(part) : part) ? Effect.void : drained)
    }
    answer.end(body._tag === "Uint8Array" ? body.body : undefined)
  })
