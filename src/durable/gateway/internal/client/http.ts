/** One exchange with the routes of a gateway. */
import * as Effect from "effect/Effect"
import { failureIn, gatewayHeader } from "../routes/wire.js"
import { lost, type Setback } from "./setbacks.js"

/** The number of ticks for which a body may stand still. */
export const maxStillTicks = 4

/** Returns the data of the server-sent events that a text completes. `reader.line` keeps the rest, and `id` the last id. */
export const framesIn = (reader: { line: string; id?: number }, text: string): ReadonlyArray<string> => {
  const lines = text.split("\n")
  lines[0] = reader.line + lines[0]
  reader.line = lines.pop()!
  for (const line of lines) if (line.startsWith("id: ")) reader.id = Number(line.slice(4))
  return lines.flatMap((line) => line.startsWith("data: ") ? line.slice(6) : [])
}

export interface Head {
  readonly status: number
  readonly headers: { get(name: string): string | null }
}

/** With a body it is a POST. */
interface Request {
  readonly headers?: Record<string, string>
  readonly body?: string
}

/** Passes the response on as it arrives. It fails if `onText` throws. A simulation has its own. */
export type Http = (
  url: string,
  request: Request,
  onText: (text: string, head: Head) => void
) => Effect.Effect<Head, Setback>

export const overFetch = (send: typeof fetch): Http => (url, request, onText) =>
  Effect.tryPromise({
    try: async (signal) => {
      const response = await send(url, {
        ...request,
        ...request.body !== undefined && { method: "POST" },
        // some serverless runtimes refuse this field
        ..."location" in globalThis && { credentials: "include" },
        redirect: "manual",
        signal
      })
      const [reader, decoder] = [response.body?.getReader?.(), new TextDecoder()]
      if (reader === undefined) onText(await response.text(), response)
      else {
        try {
          for (let piece = await reader.read(); !piece.done && !signal.aborted; piece = await reader.read()) {
            onText(decoder.decode(piece.value, { stream: true }), response)
          }
        } finally {
          reader.cancel().catch(() => {})
        }
      }
      return response
    },
    catch: (error) => lost(`a request to ${url} has failed: ${String(Object(error).cause ?? error)}`)
  })

/** Like `Http`, with the address and the token of a session. Only the text of a gateway's success reaches `onText`. */
export type Exchange = (path: string, request: Request, onText: (text: string) => void) => Effect.Effect<Head, Setback>

const isSuccess = ({ headers, status }: Head): boolean => status === 200 && headers.get(gatewayHeader) !== null

/** A server or a proxy that refuses a request for its size has not passed it on, and would refuse it again. */
const foreign = (url: string, status: number): Setback => {
  const detail = `${url} has answered ${status}, and not as a gateway`
  return [413, 414, 431].includes(status)
    ? { _tag: "GatewayRefused", reason: "TooLarge", detail }
    : { _tag: "Lost", detail, status }
}

export const exchangeOf = (http: Http, url: string, token: string | undefined): Exchange => {
  // the error of `fetch` would quote it
  if (/[^ -~]/.test(token ?? "")) throw new TypeError("a token in a header must be printable ASCII")
  return (path, request, onText) =>
    Effect.suspend(() => {
      const headers = { ...request.headers, ...token !== undefined && { authorization: `Bearer ${token}` } }
      let other = ""
      const response = http(url + path, { ...request, headers }, (text, head) => {
        if (!isSuccess(head)) other += text
        onText(isSuccess(head) ? text : "")
      })
      return Effect.filterOrFail(response, isSuccess, ({ status }) =>
        status === 200
          ? lost(`${url} has answered without the header ${gatewayHeader}`)
          : failureIn(other) ?? foreign(url, status))
    })
}
