/**
 * `POST /streams`: many subscriptions in one response, for a client without a WebSocket. A browser opens only six
 * connections to a server of HTTP/1.1, so a page with one response for each view could soon make no more calls.
 *
 * The body is a list of the payloads of `Events` and `Watch`. Each server-sent event is a frame as on a socket, whose
 * request id is a position in that list. The id of the event is its time, from which a client sees how far it lags.
 *
 * `POST /calls` is the same with payloads of `Call`, of which each follows the one before it.
 */
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Result from "effect/Result"
import { parseJson } from "../../../../cluster/http/json.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { faultOf } from "../rpc/frames.js"
import { Requests } from "../rpc/Requests.js"
import { refusal } from "../server/failures.js"
import type { Gateway } from "../server/Server.js"
import type { Session } from "../server/types.js"
import { EventResponse } from "./EventResponse.js"
import { maxBundled } from "./wire.js"

/** A poll lasts one such round, and a few more while a subscription still waits for its actor. */
const pollMillis = 2_000
const maxPollRounds = 8

const malformed = refusal("Invalid", `the body is a list of 1 to ${maxBundled} requests`)

/** The response of a poll ends soon, for a proxy that passes only whole responses on. */
export const bundle = Effect.fnUntraced(
  function*(
    server: Gateway,
    session: Session,
    request: HttpServerRequest,
    body: string,
    kind: "calls" | "streams" | "poll"
  ) {
    const list = Result.getOrUndefined(parseJson(body))
    if (!Array.isArray(list) || list.length === 0 || list.length > maxBundled) return yield* Effect.fail(malformed)
    const outlet = new EventResponse(server, session, request)
    const [response, { link }] = [yield* outlet.open(), outlet]
    const beganAt = server.now()
    let hasStarted = false
    const onEnd = (): void => {
      if (hasStarted && requests.open.size === 0) outlet.finish()
    }
    const requests = new Requests(server, {
      link,
      references: yield* Effect.context<never>(),
      window: Infinity,
      send: (frame) => link.send([`id: ${Math.round(server.now() - beganAt)}\ndata: `, ...frame, "\n\n"])
    }, onEnd)
    yield* Effect.addFinalizer(() => Effect.sync(() => requests.close()))
    for (const [id, payload] of list.entries()) {
      const tag = kind === "calls" ? "Call" : "tag" in Object(payload) ? "Watch" : "Events"
      const fault = faultOf(tag, payload)
      if (fault === undefined) {
        const nextKey = tag === "Call" ? list.slice(id + 1).find((one) => typeof one?.key === "string")?.key : undefined
        requests.start(session, {
          _tag: "Request",
          id,
          tag,
          payload: { ...payload, nextKey },
          follows: id > 0 ? id - 1 : undefined
        })
      } else requests.refuse(id, tag, fault)
    }
    hasStarted = true
    onEnd()
    if (kind === "poll") yield* Microtask.forkScoped(endPoll(outlet, requests, 1))
    return response
  }
)

const endPoll = (outlet: EventResponse, requests: Requests, round: number): Effect.Effect<void> =>
  Effect.flatMap(Durations.sleep(pollMillis), () => {
    const isStarting = [...requests.open.values()].some(({ pump }) => pump?.hasBegun !== true)
    return isStarting && round < maxPollRounds
      ? endPoll(outlet, requests, round + 1)
      : Effect.sync(() => outlet.finish())
  })
