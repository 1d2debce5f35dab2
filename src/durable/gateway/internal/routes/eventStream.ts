/** One subscription as server-sent events, in the form that an `EventSource` reads. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import * as Scope from "effect/Scope"
import { fork } from "../../../../actor/internal/fiber.js"
import type { Events, Update } from "../feeds/types.js"
import { encodedOnce } from "../links/Link.js"
import { type Peer, Pump } from "../links/Pump.js"
import type { Follower } from "../server/Follower.js"
import type { Gateway } from "../server/Server.js"
import type { Failure, Session } from "../server/types.js"
import { EventResponse, streamHeaders } from "./EventResponse.js"
import { bodyOf } from "./wire.js"

export const eventStream = Effect.fnUntraced(function*(
  server: Gateway,
  session: Session,
  request: HttpServerRequest,
  subscribe: Effect.Effect<Follower, Failure, Scope.Scope>
) {
  // the place of the user is free when the stream has ended, even if its client never reads that end
  const scope = yield* Effect.acquireRelease(Scope.make(), (own) => Scope.close(own, Exit.void))
  const [follower, references] = [yield* Scope.provide(subscribe, scope), yield* Effect.context<never>()]
  const outlet = new EventResponse(server, session, request)
  const [response, { link }] = [yield* outlet.open(), outlet]
  const peer: Peer = { link, references, window: Infinity, send: (frame) => link.send(frame) }
  void new Pump(server.pumps, follower, peer, {
    frameOf: (updates) => updates.map(textOf),
    onEnd: (failure) => {
      fork(references, Scope.close(scope, Exit.void))
      if (failure !== undefined) link.send([failureText(failure)])
      outlet.finish()
    }
  })
  return response
})

const failureText = (failure: Failure): string => `event: failure\ndata: ${bodyOf(failure)}\n\n`

/** An EventSource never connects again after any status but 200. */
export const tryLater = (failure: Failure): Response.HttpServerResponse =>
  Response.text(`retry: 3000\n${failureText(failure)}`, { contentType: "text/event-stream", headers: streamHeaders })

/** JSON has no line break. A position has data, because some readers ignore the id of an event without any. */
const textOf = encodedOnce((update: Update): string => {
  if (update._tag === "View") return `event: view\nid: ${update.number}\ndata: ${update.json}\n\n`
  const { after, events } = update as Events // presence needs a socket
  return events.length === 0
    ? `event: position\nid: ${after}\ndata: ${after}\n\n`
    : events.map((json, i) => `id: ${after + i + 1}\ndata: ${json}\n\n`).join("")
})
