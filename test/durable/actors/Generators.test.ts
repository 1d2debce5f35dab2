/** Handlers and jobs that are generator functions work wherever those that return Effects do. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { gives } from "../../lab/applications/toys.js"
import { ask } from "./bank.js"
import { story } from "./stage.js"

class Pay
  extends Actor.Request("Pay", { payload: { amount: Schema.Int }, success: Schema.Int, failure: Schema.String })
{}
class Mail extends Actor.Message("Mail") {}
class Mailed extends Actor.Message("Mailed") {}

const tillWith = (mail) =>
  DurableActor.make("Till", {
    messages: [Pay],
    private: [Mailed],
    jobs: [Mail],
    state: Schema.Int,
    initial: () => 0
  }).on((self) => ({
    *Pay(sum, { amount }) {
      yield* Effect.yieldNow
      if (amount > 0) self.run(new Mail())
      if (amount > 100) return yield* Effect.fail("too much")
      return Actor.reply(sum + amount, sum + amount)
    },
    *Mailed(sum) {
      return yield* Effect.succeed(sum + 1_000)
    }
  }), {
    *Mail() {
      yield* mail
      return new Mailed()
    }
  })

for (const tracing of [false, true]) {
  story(
    `a generator commits its step, or fails and leaves nothing${tracing ? ", with tracing" : ""}`,
    function*(stage) {
      const Till = tillWith(Effect.sleep(100))
      const a = yield* stage.host("a", [Till], { tracing })
      const pay = (id, amount) => a.run(Effect.withSpan(ask(Till, id, new Pay({ amount })), "test"))
      expect([yield* pay("x", 5), yield* Effect.flip(pay("x", 200))]).toEqual([5, "too much"])
      const parts = ["y", "z"].map((id) => DurableActor.part(Till, id, new Pay({ amount: 2 })))
      expect(yield* a.run(DurableActor.transaction(parts))).toEqual([2, 2])
      yield* Effect.sleep(5_000)
      expect(yield* Effect.forEach(["x", "y"], (id) => pay(id, 0))).toEqual([1_005, 1_002])
    }
  )
}

const checkOf = (Till, rest = {}) => ({
  actors: [Till],
  clients: { ann: Effect.ignore(ask(Till, "x", new Pay({ amount: 5 }), { key: "k" })) },
  timeout: "10 minutes",
  ...rest
})

it("a check finds that a generator job runs twice, and the real runtime repeats that", () => {
  const mails = ActorCheck.table("mails")
  const Till = tillWith(mails.update("ann", (count = 0) => count + 1))
  const always = { once: (view) => view.entriesOf(mails).every(([, count]) => count <= 1) }
  return gives(checkOf(Till, { always }), "violated", "The real runtime has repeated this run")
})

it("a check sees a variable that a generator changes", () => {
  let calls = 0
  const Till = DurableActor.make("Till", { messages: [Pay], state: Schema.Int, initial: () => 0 }).on({
    *Pay(sum) {
      yield* Effect.void
      return Actor.reply(++calls, sum)
    }
  })
  return gives(checkOf(Till), "unknown", "changes `calls`")
})
