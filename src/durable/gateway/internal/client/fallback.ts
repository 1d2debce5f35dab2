/** Chooses between a WebSocket and plain HTTP. Many proxies refuse an upgrade, and some leave it unanswered. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { idleMillis, type Sockets } from "./Connection.js"
import type { Session } from "./Dialer.js"
import type { HttpSession } from "./HttpSession.js"
import { isUnauthenticated, lost, type Setback } from "./setbacks.js"

/** The time by which the socket starts earlier. It is short for a while after a socket has missed the long one. */
const [longLeadMillis, shortLeadMillis] = [2_000, 300]

/** A socket takes more round trips than a request, so on a slow link it can win only with the long lead. */
const shortLeadsMillis = 60_000

/** Some proxies pass the handshake, and then break the socket. After two such sockets, HTTP goes first for a while. */
const [maxLetdowns, httpFirstMillis] = [2, 300_000]

type Open<S> = (url: string, token: string | undefined) => Effect.Effect<S, Setback>

/** Returns the session that opens first. A refused token ends the race, because both ways have the same one. */
export const withFallback = (
  sockets: Sockets,
  openSocket: Open<Session>,
  openHttp: Open<HttpSession>
): Open<Session> => {
  let [shortUntil, httpUntil] = [0, 0]
  const race: Open<Session> = (url, token) => {
    const [failed, isShort] = [new Microtask.Latch(), sockets.now() < shortUntil]
    let detail = ""
    const socket = Effect.matchEffect(openSocket(url, token), {
      onSuccess: (session) => Effect.sync(() => (shortUntil = 0, session)),
      onFailure: (setback) => {
        if (setback._tag !== "Lost" && setback._tag !== "Unsent") return Effect.fail(setback)
        detail = setback.detail
        return Effect.andThen(failed.open, Effect.never)
      }
    })
    const http = Effect.timeoutOption(failed.await, isShort ? shortLeadMillis : longLeadMillis).pipe(
      Effect.flatMap(() => openHttp(url, token)),
      Effect.catchDefect((error) => Effect.fail(lost(String(error)))),
      Effect.matchEffect({
        onSuccess: (session) => {
          if (!isShort && detail === "") shortUntil = sockets.now() + shortLeadsMillis
          return likeSocket(sockets, session)
        },
        onFailure: (setback) =>
          Effect.flatMap(
            // `authenticate` may also throw for an old token
            isUnauthenticated(setback) || setback._tag === "Refused" ? Effect.void : failed.await,
            () => Effect.fail(setback._tag === "Lost" ? lost(`${detail}; ${setback.detail}`) : setback)
          )
      })
    )
    return Effect.flatten(Effect.raceFirst(Effect.exit(socket), Effect.exit(http)))
  }
  return (url, token) => {
    if (sockets.letdowns >= maxLetdowns) {
      sockets.letdowns = maxLetdowns - 1
      httpUntil = sockets.now() + httpFirstMillis
    }
    if (sockets.now() >= httpUntil) return race(url, token)
    const until = httpUntil
    httpUntil = 0 // unless HTTP works
    return Effect.flatMap(Effect.exit(Effect.suspend(() => openHttp(url, token))), (exit) => {
      if (exit._tag === "Failure") return race(url, token)
      httpUntil = until
      return likeSocket(sockets, exit.value)
    })
  }
}

/** Lets a session report its status as a socket does. It ends when it is idle, so that the next one tries a socket again. */
export const likeSocket = ({ report, scope }: Sockets, session: HttpSession): Effect.Effect<Session> => {
  const watch: Effect.Effect<void> = Effect.flatMap(Durations.sleep(idleMillis / 2), () => {
    if (!session.isUsed) session.retire()
    session.isUsed = false
    return session.isOpen() ? watch : Effect.void
  })
  session.onRetire = () => report(session.isUsed ? "Disconnected" : "Idle")
  return Effect.as(Microtask.forkIn(watch, scope), session)
}
