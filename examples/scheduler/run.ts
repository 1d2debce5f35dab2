import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Clock, Effect } from "effect"
import { ClusterNode } from "synod"
import { earnings } from "./billing.ts"
import { resultsOf } from "./customer.ts"
import { main } from "./main.ts"
import { submit } from "./queue.ts"

const order = Effect.gen(function*() {
  const customer = `customer of ${yield* ClusterNode.name}`
  const now = yield* Clock.currentTimeMillis
  yield* submit({ id: `${customer} at ${now}`, customer, document: `{ "at": ${now} }` })
  const latest = (yield* resultsOf(customer)).at(-1) ?? "nothing"
  yield* Effect.log(`earned ${yield* earnings} cents, last delivered ${latest}`)
})

order.pipe(
  Effect.catch(Effect.logWarning),
  Effect.delay("1 second"),
  Effect.forever,
  Effect.provide(main),
  NodeRuntime.runMain
)
