/**
 * Serves the endpoints of `httpApi.ts`: plain JSON, and server-sent events. The router of an HttpApi cannot find them,
 * because it ignores the case of a tag, and limits an id to 100 characters. A stranger learns nothing of what exists.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Scope } from "effect/Scope"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import type { App } from "../../../../cluster/http/Endpoints.js"
import { maxFrameBytes } from "../rpc/frames.js"
import { protocolVersion } from "../rpc/group.js"
import { refusal } from "../server/failures.js"
import type { Gateway } from "../server/Server.js"
import type { Failure, Session } from "../server/types.js"
import { Body } from "./Body.js"
import { bundle } from "./bundle.js"
import { eventStream, tryLater } from "./eventStream.js"
import { guarded } from "./guarded.js"
import { openApiOf } from "./httpApi.js"
import { Reply } from "./Reply.js"
import { type Route, routeOf, tokenOf } from "./requests.js"
import { failed, json, statuses } from "./responses.js"
import { bodyOf, versionHeader } from "./wire.js"

const needsPost = bodyOf(refusal("Invalid", "only a view takes GET; send this message with POST"))

export const refuse = ({ headers, method, url }: HttpServerRequest, failure: Failure) => {
  const response = failed(failure)
  const isStream = method === "GET" && headers["accept"] === "text/event-stream" && /\/(events|watch)(\?|$)/.test(url)
  return isStream && [statuses.Limit, statuses.Refused].includes(response.status) ? tryLater(failure) : response
}

export const makeRoutes = (exposed: ReadonlyArray<Exposed>, server: Gateway): App => {
  const types = new Map(exposed.map((one) => [one.name, one]))
  let document: ReturnType<typeof json> | undefined
  const serve = (request: HttpServerRequest, route: Route | Failure, body: Body, session: Session): App<Failure> => {
    switch (route._tag) {
      case "Call":
        return Effect.map(server.call(session, route.payload, body.text()), json)
      case "Read":
        // a link on any page causes a GET, with the user's cookies and without an origin
        return types.get(route.payload.type)?.messages.get(route.payload.tag)?.isView === false
          ? Effect.succeed(json(needsPost, 405, { allow: "POST" }))
          : Effect.map(server.call(session, route.payload), json)
      case "Events":
        return eventStream(server, session, request, server.events(session, route.payload))
      case "Watch":
        return eventStream(server, session, request, server.watch(session, route.payload))
      case "List":
        return Effect.flatMap(
          server.asCall(session, undefined, () => body.text()),
          (list) => bundle(server, session, request, list, route.kind)
        )
      case "User":
        return Effect.succeed(
          json(JSON.stringify({ user: session.user.id }), 200, { [versionHeader]: String(protocolVersion) })
        )
      case "OpenApi":
        return Effect.succeed(document ??= json(JSON.stringify(openApiOf(exposed))))
      default:
        return Effect.fail(route)
    }
  }
  const authenticate = (request: HttpServerRequest, context: Context.Context<Scope>, upload: Body) => {
    if (upload.failure !== undefined) return Effect.fail(upload.failure)
    const credentials = { token: tokenOf(request), request: guarded(request, upload) }
    return Effect.catchDefect(
      Effect.suspend(() => server.access.authenticate({ credentials, context, upload })),
      server.failures.broken
    )
  }
  const { maxMessageBytes } = server.limits
  return Effect.interruptible(Effect.contextWith((context: Context.Context<HttpServerRequest | Scope>) => {
    const request = Context.get(context, HttpServerRequest)
    const reply = new Reply(server, request)
    const route = routeOf(request)
    const maxBytes = route._tag === "List" ? maxFrameBytes(maxMessageBytes) : maxMessageBytes
    const body = new Body(server, request, context, maxBytes)
    const served = Effect.flatMap(authenticate(request, context, body), (session) => {
      reply.user = body.user = session.user.id
      return serve(request, route, body, session)
    })
    return Effect.matchEffect(served, {
      onSuccess: (response) => reply.send(response),
      onFailure: (failure) => reply.send(refuse(request, failure))
    })
  }))
}
