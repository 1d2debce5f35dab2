/**
 * Serves an app of Effect on the limited connections of `createServer`. The server of `@effect/platform-node` ends a
 * failed stream as if it were complete, and applications need not have that package.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import type { HttpServerResponse } from "effect/http/HttpServerResponse"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Microtask from "../../fibers/Microtask.js"
import type { Answer } from "./answer.js"
import type { createServer } from "./connections.js"
import type { App } from "./Endpoints.js"

const drain = { rounds: 100, millis: 20 }

/**
 * A request is interrupted when its client leaves, or when the Scope closes. Returns an effect that takes no further
 * connections, and gives the requests in flight two seconds.
 */
export const serveApp = (
  server: ReturnType<typeof createServer>,
  app: App
): Effect.Effect<Effect.Effect<void>, never, Scope> =>
  Effect.map(FiberSet.makeRuntime(), (run) => {
    let inFlight = 0
    server.on("request", (_, answer: Answer) => {
      const request = requestOf(answer)
      // a pipelined change would overtake the requests before it
      if (request === undefined || answer.isInTurn) return void answer.writeHead(400, { connection: "close" }).end()
      inFlight++
      answer.whenOver(() => inFlight--)
      const left = Microtask.callback<void>((resume) => answer.whenOver(() => resume(Effect.void)))
      run(
        Effect.provideService(app, HttpServerRequest.HttpServerRequest, request).pipe(
          Effect.flatMap((response) => send(answer, response)),
          Effect.scoped,
          Effect.raceFirst(left),
          Effect.interruptible,
          Effect.ensuring(Effect.sync(() => answer.writableEnded ? answer.req.resume() : answer.destroy())),
          Effect.exit
        )
      )
    })
    return Effect.gen(function*() {
      server.close()
      for (let round = 0; round < drain.rounds; round++) {
        if (inFlight === 0) return
        yield* Effect.provideService(Effect.sleep(drain.millis), Clock.Clock, Clock.Clock.defaultValue()) // sockets do not follow a TestClock
      }
    })
  })

const requestOf = ({ req }: Answer): HttpServerRequest.HttpServerRequest | undefined => {
  const { headers, method = "GET", url = "/" } = req
  try {
    return HttpServerRequest.fromWeb(
      new Request(url.startsWith("/") ? `http://localhost${url}` : url, {
        method,
        headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
        body: method === "GET" || method === "HEAD" ? null : req.iterator({ destroyOnReturn: false }),
        duplex: "half"
      })
    )
  } catch {
    return undefined // such as TRACE, or the target *
  }
}

const send = (answer: Answer, { body, headers, status }: HttpServerResponse): Effect.Effect<void, unknown> =>
  Effect.gen(function*() {
    answer.writeHead(status, { ...headers })
    if (body._tag === "Stream" && answer.req.method !== "HEAD") {
      yield* Stream.runForEach(
        body.stream,
        (bytes) => Microtask.callback<void>((resume) => void answer.write(bytes, () => resume(Effect.void)))
      )
    }
    answer.end(body._tag === "Uint8Array" ? body.body : undefined)
  })
