// Failed executions by their cause and time, the Schemas of a request, and the statements of the SQL inbox.
import { Workflow } from "@effect/workflow"
import { Effect, Layer, Logger, LogLevel, Schema } from "effect"
import { Actor, ActorNode, DurableActor } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as SqlInbox from "synod/durable/SqlInbox"
import { Deterministic } from "synod/lab"
import * as TestCluster from "synod/lab/testing/TestCluster"

const lines: Array<string> = []

const Payout = Workflow.make({ name: "Payout", payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
const main = Payout.toLayer(({ id }) => Effect.die(new Error(id === "bob" ? "the bank is down" : "invalid iban"))).pipe(
  Layer.provideMerge(ActorNode.layer([ActorWorkflows.engine()], { partitions: 2 }))
)

const failures = Effect.gen(function*() {
  for (const id of ["ann", "bob", "cem"]) yield* Effect.delay(Effect.exit(Payout.execute({ id })), "1 minute")
  for (const query of [{ cause: "iban" }, { since: 110_000 }, { cause: "iban", until: 110_000 }]) {
    const { items } = yield* ActorWorkflows.list(query)
    lines.push(`${JSON.stringify(query)}: ${items.map(({ idempotencyKey }) => idempotencyKey).sort().join(", ")}`)
  }
})

const story = Effect.gen(function*() {
  const { nodes: { a } } = yield* TestCluster.make(main, { nodes: ["a"], allowsDefect: () => true })
  yield* a.run(failures)
})

const quiet = Logger.withMinimumLogLevel(Effect.scoped(story), LogLevel.None)
await Effect.runPromise(Effect.flatMap(Deterministic.run(quiet, { seed: 1 }), ({ exit }) => exit))

class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
const Account = DurableActor.make("Account", { messages: [Add], state: Schema.Int, initial: () => 0 })
lines.push(`answers: ${[1, 1.5].map((value) => Schema.is(Add.success)(value)).join(", ")}`)

const statements = [
  SqlInbox.sendStatement(Account, "ann", new Add({ amount: 5 })),
  SqlInbox.startStatement(Payout, { id: "dan" })
]
for (const { strings, text, values } of await Effect.runPromise(Effect.all(statements))) {
  lines.push(`${text}: ${strings.length} strings around ${values.length} value`)
}
console.log(lines.join("\n"))
/* prints
{"cause":"iban"}: ann, cem
{"since":110000}: bob, cem
{"cause":"iban","until":110000}: ann
answers: true, false
INSERT INTO synod_inbox.messages (body) VALUES ($1::text): 2 strings around 1 value
INSERT INTO synod_inbox.messages (body) VALUES ($1::text): 2 strings around 1 value
*/
