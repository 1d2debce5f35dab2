import { Effect, ManagedRuntime } from "effect"
import { createServer } from "node:http"
import { readBody, reply, send } from "./http.ts"
import { main } from "./main.ts"
import { route } from "./routes.ts"

const { HOST = "127.0.0.1", PORT = "3000" } = process.env
const runtime = ManagedRuntime.make(main) // one node for the whole process
let isStopping = false

const server = createServer({ requestTimeout: 10_000 }, async (request, response) => {
  const answer = await readBody(request)
    .then((body) => runtime.runPromise(route(request.method, request.url, body)))
    .catch((defect) => {
      console.error(defect)
      return reply(500, { error: "internal error" })
    })
  if (isStopping) response.setHeader("connection", "close")
  send(response, answer)
})

/** Answers the open requests first, because they need the node. */
const stop = () => {
  if (isStopping) return
  isStopping = true
  server.close(() => runtime.dispose())
  setTimeout(() => server.closeAllConnections(), 15_000).unref()
}
process.on("SIGTERM", stop).on("SIGINT", stop)

try {
  await runtime.runPromise(Effect.void) // starts the node now, and not at the first request
  if (!isStopping) server.listen(Number(PORT), HOST, () => console.log(`listening on http://${HOST}:${PORT}`))
} catch (error) {
  if (!isStopping) throw error
}
