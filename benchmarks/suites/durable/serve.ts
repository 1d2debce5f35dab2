/** The HTTP server of a node. It answers `/kind/id` with a number. */
import * as Effect from "effect/Effect"
import http from "node:http"

interface Content {
  /** The idempotency key. */
  readonly key: string | undefined
  readonly body: string
}

export const serve = <R>(
  port: number,
  answer: (id: string, kind: string, content: Content) => Effect.Effect<number, unknown, R>
) =>
  Effect.flatMap(Effect.context<R>(), (runtime) => {
    const fork = Effect.runForkWith(runtime)
    const server = http.createServer((request, response) => {
      const [, kind, id] = request.url!.split("/")
      const key = request.headers["idempotency-key"]?.toString()
      let body = ""
      const respond = () =>
        fork(answer(id!, kind!, { key, body })).addObserver((exit) => {
          response.statusCode = exit._tag === "Success" ? 200 : 500
          response.end(String(exit._tag === "Success" ? exit.value : exit.cause))
        })
      if (request.headers["content-length"] === "0") respond()
      else request.on("data", (data) => body += data).on("end", respond)
    })
    server.keepAliveTimeout = 0 // the connections outlast the rounds of the other systems
    server.listen(port, "127.0.0.1")
    return Effect.never
  })
