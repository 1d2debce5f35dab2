import { Effect, Option, Schema } from "effect"
import { earnings, invoiceOf } from "./billing.ts"
import { resultsOf } from "./customer.ts"
import { maxBodyBytes, reply } from "./http.ts"
import { submit, Task, waiting } from "./queue.ts"

/** Ids become keys and parts of paths. A task whose id a service refuses would block the queue. */
const isId = (text: string) => /^[\w-]{1,64}$/.test(text)
const parseTask = Schema.decodeUnknownOption(Schema.fromJsonString(Task))
const usage =
  `send JSON with the strings "id", "customer" and "document"; the first two have 1 to 64 of A-Z a-z 0-9 _ -`

const post = (body: string | undefined) =>
  Effect.gen(function*() {
    if (body === undefined) return reply(413, { error: `a body may have ${maxBodyBytes} bytes` })
    const task = Option.filter(parseTask(body), ({ customer, id }) => isId(id) && isId(customer))
    return Option.isNone(task) ? reply(400, { error: usage }) : reply(202, { waiting: yield* submit(task.value) })
  })

export const route = (method = "", url = "", body?: string) =>
  Effect.gen(function*() {
    const line = `${method} ${url.split("?")[0]}`
    const id = line.split("/")[2] ?? ""
    if (line === "POST /tasks") return yield* post(body)
    if (line === "GET /tasks") return reply(200, yield* waiting)
    if (line === "GET /earnings") return reply(200, { cents: yield* earnings })
    if (line === `GET /customers/${id}/results` && isId(id)) return reply(200, yield* resultsOf(id))
    if (line === `GET /invoices/${id}` && isId(id)) {
      const customer = yield* invoiceOf(id)
      if (Option.isSome(customer)) return reply(200, { id, customer: customer.value })
    }
    return reply(404, { error: "not found" })
  }).pipe(
    Effect.timeout("10 seconds"),
    Effect.catch((error) => Effect.as(Effect.logWarning(error), reply(503, { error: "unavailable; try again" })))
  )
