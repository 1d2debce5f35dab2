/**
 * Increments 1,000 durable counters. To measure a running cluster that hosts `Counter`, set its `SYNOD_PEERS` and
 * `SYNOD_SECRET`, and run `synod bench ./counters.ts --on cluster`.
 */
import { Effect, Layer, Schema } from "effect"
import { Actor, ActorNode, ClusterNode, DurableActor } from "synod"
import { Benchmark } from "synod/lab"

class Add extends Actor.Request("Add", {
  payload: { amount: Schema.Int },
  success: Schema.Struct({ before: Schema.Int, after: Schema.Int })
}) {}

export const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (before, { amount }) => Actor.reply({ before, after: before + amount }, before + amount)
})

const amountOf = (n: number) => 1 + n % 997

export default Benchmark.make({
  name: "durable counters",
  layer: Layer.provide(ActorNode.layer([Counter]), ClusterNode.layer()),
  caller: ActorNode.layerCaller([Counter]),
  operation: (n) =>
    Effect.flatMap(
      DurableActor.ref(Counter, `counter ${n % 1_000}`),
      (counter) => DurableActor.ask(counter, new Add({ amount: amountOf(n) }))
    ),
  check: ({ after, before }, n) => after === before + amountOf(n) // false for the reply to another request
})
