/** No host can see that the code of a filter has changed. The values that it now rejects must survive until a rollback. */
import { Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { expect } from "vitest"
import { deadLetters, outcomeOf, story } from "../stage.js"
import { cart, change, Int, under, visit } from "./cart.js"

const [wide, narrow] = [100, 10].map((limit) => {
  const Amount = Int.pipe(Schema.check(Schema.makeFilter((n) => n < limit)))
  class Credit extends Actor.Message("Credit", { amount: Amount }) {}
  const handlers = { Credit: ({ n }, { amount }) => ({ n: n + amount }) }
  return {
    type: cart({ n: Amount }, { n: 0 }, { messages: [Credit], handlers }),
    credit: (amount) => new Credit({ amount })
  }
})
const later = (effect) => Effect.delay(effect, "70 seconds")

story("a state that a narrower filter rejects is kept, and so are the sends to it", function*(stage) {
  yield* visit(stage, wide.type, { n: 50 })
  expect(yield* under(stage, narrow.type, outcomeOf(change(narrow.type, "ann", { n: 1 })))).toBe("Unsupported")
  const send = change(narrow.type, "bob", (_, self) => self.send(narrow.type, "ann", narrow.credit(1)))
  expect(yield* under(stage, narrow.type, Effect.andThen(send, later(deadLetters)))).toEqual([])
  expect(yield* under(stage, wide.type, later(change(wide.type, "ann")))).toEqual({ n: 51 })
})

story("sends and reminders that a narrower filter rejects can be resent after a rollback", function*(stage) {
  const operate = ({ type }, operation) => Effect.flatMap(DurableActor.ref(type, "bob"), operation)
  yield* under(stage, wide.type, operate(wide, DurableActors.pause))
  yield* visit(stage, wide.type, (_, self) => {
    self.send(wide.type, "bob", wide.credit(20))
    self.remind("pay", { after: "1 minute" }, wide.credit(30))
  })
  const letters = yield* under(
    stage,
    narrow.type,
    Effect.andThen(operate(narrow, DurableActors.resume), later(deadLetters))
  )
  expect(letters).toHaveLength(2)
  expect(stage.logged(/Credit for Cart cannot be read/)).not.toEqual([])
  yield* under(stage, wide.type, Effect.forEach(letters, ({ key }) => DurableActors.resend(key)))
  const states = Effect.forEach(["ann", "bob"], (id) => change(wide.type, id))
  expect(yield* under(stage, wide.type, later(states))).toEqual([{ n: 30 }, { n: 20 }])
})
