import { Effect, Schema } from "effect"
import { Actor, DurableActor } from "synod"
import { Nodes } from "synod/testing"
import { expect } from "vitest"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { ask, Balance, database, host, tell } from "./bank.js"

class Fill extends Actor.Message("Fill", { bytes: Schema.Int }) {}
class Order extends Actor.Message("Order", { by: Schema.String }) {}

const Box = DurableActor.make("Box", { messages: [Fill, Order, Balance], state: Schema.String, initial: () => "" })

for (const by of ["send", "reminder"]) {
  it.sim(
    `a ${by} that a full store refuses waits, lets a deletion pass, and then arrives`,
    { seeds: scaled(1, 2) },
    Effect.gen(function*() {
      const large = new Fill({ bytes: 30_000 })
      let fills = 0
      const box = Box.on((self) => ({
        Fill: (_, { bytes }) => (fills++, bytes === 0 && self.delete(), "x".repeat(bytes)),
        Order: (state) => (by === "send" ? self.send(Box, "y", large) : self.remind("r", { after: 1 }, large), state),
        Balance: (state) => Actor.reply(state.length, state)
      }))
      const cluster = yield* Nodes.make()
      yield* cluster.start("store", database({ maxBytes: 50_000, partitions: 1 }))
      const a = yield* cluster.start("a", host("a", [box], { lostAfter: 2_000 }))
      yield* a.run(tell(Box, "x", large))
      yield* a.run(tell(Box, "y", new Order({ by })))
      yield* Effect.sleep(3_500)
      expect(fills).toBe(3)
      yield* a.run(tell(Box, "x", new Fill({ bytes: 0 })))
      yield* Effect.sleep(3_000)
      expect(yield* a.run(ask(Box, "y", new Balance()))).toBe(30_000)
    })
  )
}
