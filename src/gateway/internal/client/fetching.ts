/** Calls over the JSON routes. It first asks who the user is, so that no attempt of a call can run as another. */
import * as Effect from "effect/Effect"
import * as Durations from "../../../time/Durations.js"
import { failureIn, gatewayHeader, requestOf } from "../routes/wire.js"
import { inTime, type Session } from "./Dialer.js"
import { lost, type Setback } from "./setbacks.js"

interface Post {
  readonly method: "POST"
  readonly headers: Record<string, string>
  readonly body: string
}

/** A caller that gives up sooner says nothing about the gateway. */
const silentMillis = 1_000

const textOf = async (response: Response, onPiece?: () => void): Promise<string> => {
  const reader = response.body?.getReader?.()
  if (reader === undefined) return response.text()
  const decoder = new TextDecoder()
  let text = ""
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    text += decoder.decode(piece.value, { stream: true })
    onPiece?.()
  }
  return text + decoder.decode()
}

export const openFetch = (
  send: typeof fetch,
  url: string,
  token: string | undefined
): Effect.Effect<Session, Setback> => {
  // the error of `fetch` would quote it
  if (/[^ -~]/.test(token ?? "")) throw new TypeError("a token in a header must be printable ASCII")
  const exchange = async (path: string, post: Post | undefined, signal: AbortSignal, onPiece?: () => void) => {
    const response = await send(url + path, {
      ...post,
      headers: { ...post?.headers, ...token !== undefined && { authorization: `Bearer ${token}` } },
      // some serverless runtimes refuse this field
      ..."location" in globalThis && { credentials: "include" },
      redirect: "manual",
      signal
    })
    const text = await textOf(response, onPiece)
    if (response.status !== 200) {
      return failureIn(text) ?? lost(`${url} has answered ${response.status}, and not as a gateway`)
    }
    if (!response.headers.has(gatewayHeader)) return lost(`${url} has answered without the header ${gatewayHeader}`)
    JSON.parse(text) // throws if a proxy has cut the body
    return text
  }
  const request = (path: string, post?: Post, onPiece?: () => void) =>
    Effect.tryPromise({
      try: (signal) => exchange(path, post, signal, onPiece),
      catch: (error) => lost(`a request to ${url} has failed: ${String(Object(error).cause ?? error)}`)
    }).pipe(Effect.flatMap((result) => typeof result === "string" ? Effect.succeed(result) : Effect.fail(result)))

  let isOpen = true
  const retire = Effect.sync(() => void (isOpen = false))
  const call: Session["call"] = (payload) => {
    const { headers, path } = requestOf(payload)
    /** How many more looks may find no new piece of the body. */
    let patience = 0
    const answer = request(path, { method: "POST", headers, body: payload.json }, () => patience = 2)
    return Effect.flatMap(Durations.makeStopwatch, (elapsed) =>
      inTime(answer, payload, () => patience-- > 0).pipe(
        // the cookies may belong to another user by now
        Effect.tapError((setback) => "reason" in setback && setback.reason === "Forbidden" ? retire : Effect.void),
        // a short deadline ends the call before its attempt counts as late
        Effect.onInterrupt(() => elapsed() >= Math.min(payload.timeout ?? 0, silentMillis) ? retire : Effect.void)
      ))
  }
  return Effect.flatMap(request("/user"), (json) => {
    const user: unknown = JSON.parse(json)?.user
    return typeof user === "string"
      ? Effect.succeed({ user, call, retire, isOpen: () => isOpen })
      : Effect.fail(lost(`${url} is no gateway`))
  })
}
