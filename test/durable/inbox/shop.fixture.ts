/** An instance of the application in the manual. Its argument is the module `shop.ts` of that page. */
import { Effect, ManagedRuntime } from "effect"
import * as SqlClient from "effect/sql/SqlClient"
import { createServer } from "node:http"
import process from "node:process"
import { DurableActors } from "synod"
import { codeOf, reasonOf } from "../../../src/postgres/sql.js"

const { main, placeOrder } = await import(process.argv[2]!)
const runtime = ManagedRuntime.make(main)

const decline = (id) =>
  Effect.flatMap(
    SqlClient.SqlClient,
    (sql) => sql.withTransaction(Effect.andThen(placeOrder(id), Effect.fail("declined")))
  )

const server = createServer(async (request, response) => {
  const [, action, id] = request.url!.split("/")
  const answer = Effect.match(Effect.catchDefect(action === "decline" ? decline(id) : placeOrder(id), Effect.fail), {
    onSuccess: () => "placed",
    onFailure: (error) => error === "declined" ? error : `${codeOf(error)}: ${reasonOf(error)}`
  })
  response.end(await runtime.runPromise(answer).catch(() => "stopped"))
})

process.on("disconnect", () => process.exit(1))
process.on("SIGTERM", () => server.close(() => void runtime.dispose().then(() => process.exit(0))))

await runtime.runPromise(DurableActors.ready)
server.listen(0, "127.0.0.1", () => {
  const listeners = process.getActiveResourcesInfo().filter((name) => name === "TCPServerWrap").length
  process.send!({ port: server.address().port, listeners })
})
