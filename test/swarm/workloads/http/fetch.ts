/** `fetch` over an agent of `node:http`. That of Node opens its own sockets. */
import * as Http from "node:http"

/** It takes the arguments that `FetchHttpClient` gives. `tell` gets a line for each response. */
export const fetchOver = (agent: Http.Agent, tell: (text: string) => void): typeof fetch => (url, init = {}) =>
  new Promise((resolve, reject) => {
    const { body, method = "GET", signal } = init
    const request = Http.request(String(url), {
      agent,
      method,
      headers: { ...init.headers as Http.OutgoingHttpHeaders }
    })
    signal?.addEventListener("abort", () => request.destroy(new Error("the request was aborted")), { once: true })
    request.on("error", (cause) => reject(new TypeError("fetch failed", { cause })))
    request.on("response", (response) => {
      const { headers, statusCode: status = 500 } = response
      tell(`${method} ${url}: ${status}`)
      resolve(new Response(bodyOf(response), { status, headers: { "content-type": headers["content-type"] ?? "" } }))
    })
    request.end(body)
  })

const bodyOf = (response: Http.IncomingMessage): ReadableStream<Uint8Array> =>
  new ReadableStream({
    start: (body) => {
      response.on("data", (bytes: Uint8Array) => body.enqueue(bytes))
      response.on("end", () => body.close())
      response.on("error", (cause) => body.error(new TypeError("terminated", { cause })))
    },
    cancel: () => void response.removeAllListeners("data").removeAllListeners("end").destroy()
  })
