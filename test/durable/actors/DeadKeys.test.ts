import { Effect, Layer, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { it } from "../../simulated.js"
import { database, remote } from "./bank.js"
import { all } from "./worker.js"

class Add extends Actor.Request("Add", { payload: {}, success: Schema.Int }) {}

it.sim(
  "the key of a dead letter stays in use after a resend",
  { seeds: 2 },
  Effect.gen(function*() {
    let isBroken = true
    const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
      .on({ Add: (n) => isBroken ? Effect.die("broken") : Actor.reply(n + 1, n + 1) })
    const cluster = yield* Nodes.make({ allowsDefect: () => true })
    yield* cluster.start("store", database({ partitions: 1 }))
    const node = yield* cluster.start("a", Layer.provide(DurableActors.layer([Counter]), remote("a")))
    yield* node.run(Effect.gen(function*() {
      const counter = yield* DurableActor.ref(Counter, "x")
      yield* DurableActor.tell(counter, new Add(), { key: "k" })
      yield* Effect.sleep(2_000)
      isBroken = false
      for (const { key } of yield* all(DurableActors.deadLetters)) yield* DurableActors.resend(key)
      yield* Effect.sleep(1_000)
      expect(yield* Effect.flip(DurableActor.ask(counter, new Add(), { key: "k" }))).toMatchObject({
        reason: "KeyReused"
      })
      expect(yield* DurableActor.ask(counter, new Add())).toBe(2)
    }))
  })
)
