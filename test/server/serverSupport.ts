/** Starts the HTTP server of a node, and sends raw requests to it. */
import * as Effect from "effect/Effect"
import * as Http from "node:http"
import * as Net from "node:net"
import * as Server from "synod/server/http/server"
import { fakeNetwork, fakeStore } from "./fakeStore.js"

export const maxValueBytes = 1000

/** The HTTP side over a store in memory, on a free port of loopback. */
export const serve = (maxInFlight = 64) =>
  Effect.gen(function*() {
    const { control, store } = fakeStore()
    const server = yield* Server.make({
      listen: { host: "127.0.0.1", port: 0 },
      algorithm: "raft",
      store,
      network: fakeNetwork,
      maxValueBytes,
      maxInFlight
    })
    const { port } = server.address
    const ask = (method: string, path: string, body?: string | Uint8Array, headers: Record<string, string> = {}) =>
      Effect.promise(async () => {
        const response = await fetch(`http://127.0.0.1:${port}${path}`, {
          method,
          headers: { connection: "close", ...headers },
          ...(body === undefined ? {} : { body: body as string })
        })
        const text = await response.text()
        return { status: response.status, text, json: () => JSON.parse(text), headers: response.headers }
      })
    return { control, server, ask, port }
  })

/** Returns the answer of a server to these bytes, until it closes the connection. */
export const converse = (port: number, text: string): Effect.Effect<string> =>
  Effect.callback((resume) => {
    const socket = Net.connect({ port, host: "127.0.0.1" }, () => socket.write(text, "utf8"))
    let answer = ""
    socket.setEncoding("utf8").on("data", (chunk: string) => {
      answer += chunk
    })
    socket.on("error", () => {}).on("close", () => resume(Effect.succeed(answer)))
  })

/** Sends the path as it is: `fetch` removes the segments `.` and `..`. */
export const askExactly = (
  port: number,
  method: string,
  path: string,
  body = ""
): Effect.Effect<{ readonly status: number; readonly text: string; readonly headers: Http.IncomingHttpHeaders }> =>
  Effect.promise(() =>
    new Promise((resolve, reject) => {
      const request = Http.request({ port, host: "127.0.0.1", method, path, agent: false }, (response) => {
        let text = ""
        response.setEncoding("utf8").on("data", (chunk: string) => {
          text += chunk
        })
        response.on("end", () => resolve({ status: response.statusCode ?? 0, text, headers: response.headers }))
      })
      request.on("error", reject).end(body)
    })
  )
