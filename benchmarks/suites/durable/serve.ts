/** The HTTP server of a node. It answers `/kind/id` with a number. */
import * as Effect from "effect/Effect"
import * as Runtime from "effect/Runtime"
import http from "node:http"

export const serve = <R>(port: number, answer: (id: string, kind: string) => Effect.Effect<number, unknown, R>) =>
  Effect.flatMap(Effect.runtime<R>(), (runtime) => {
    const fork = Runtime.runFork(runtime)
    const server = http.createServer((request, response) => {
      const [, kind, id] = request.url!.split("/")
      fork(answer(id!, kind!)).addObserver((exit) => {
        response.statusCode = exit._tag === "Success" ? 200 : 500
        response.end(String(exit._tag === "Success" ? exit.value : exit.cause))
      })
    })
    server.listen(port, "127.0.0.1")
    return Effect.never
  })
