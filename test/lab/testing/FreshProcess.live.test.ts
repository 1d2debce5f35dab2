/** A simulation cannot wait for code to load. Only a new process with the built package shows whether it has to. */
import process from "node:process"
import { expect, it } from "vitest"
import { buildFirst, run } from "../../cli/support.js"

buildFirst()

const program = `
  import { Effect, Logger, Schema } from "effect"
  import { Actor, ActorNode, DurableActor } from "synod/durable"
  import { Deterministic } from "synod/lab"
  import * as Nodes from "synod/lab/testing/Nodes"

  class Add extends Actor.Request("Add", { success: Schema.Int }) {}
  const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
    .on({ Add: (count) => Actor.reply(count + 1, count + 1) })
  const add = Effect.flatMap(DurableActor.ref(Counter, "ann"), DurableActor.ask(new Add()))

  const story = Effect.gen(function*() {
    const [cluster, peers] = [yield* Nodes.make(), ["a", "b", "c", "d"]]
    const layer = ActorNode.layer([Counter], { algorithm: process.argv[1], peers, partitions: 2 })
    const nodes = yield* Effect.forEach(peers, (name) => cluster.start(name, layer))
    return yield* Effect.forEach(nodes, (node) => node.run(add))
  }).pipe(Effect.provide(Logger.layer([])))
  const counts = await Effect.runPromise(Effect.flatMap(Deterministic.run(story, { seed: 1 }), ({ exit }) => exit))
  console.log(counts.join())`

it.each(["multi-paxos", "pbft"])("a simulated ActorNode starts on %s", { timeout: 120_000 }, async (algorithm) => {
  const ended = await run(process.execPath, ["--input-type=module", "-e", program, algorithm])
  expect(ended).toEqual({ status: 0, stdout: "1,2,3,4\n", stderr: "" })
})
