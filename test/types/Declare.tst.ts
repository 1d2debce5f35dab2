/** The inferred types of `expose`. */
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/declare"
import { expect, test } from "tstyche"

class Add extends Actor.Message("Add", { by: Schema.Int }) {}
class Total extends Actor.Request("Total", { payload: { unit: Schema.Int }, success: Schema.Int }) {}
class Secret extends Actor.Message("Secret") {}

const Sum = DurableActor.make("Sum", {
  messages: [Add, Total],
  private: [Secret],
  state: Schema.Int,
  events: Schema.String,
  initial: () => 0
})

test("a client knows only what is exposed", () => {
  const Adds = DurableActor.expose(Sum, { messages: [Add] })
  const Totals = DurableActor.expose(Sum, {
    views: [Total],
    events: true,
    apply: { Total: (total, event, { unit }) => total + event.length * unit }
  })
  expect(Adds).type.toBe<DurableActor.Exposed<Add, never, never>>()
  expect(Totals).type.toBe<DurableActor.Exposed<never, Total, string>>()
})

test("a private message, a view without an answer and a wrong next view do not compile", () => {
  expect(DurableActor.expose).type.not.toBeCallableWith(Sum, { messages: [Secret] })
  expect(DurableActor.expose).type.not.toBeCallableWith(Sum, { views: [Add] })
  expect(DurableActor.expose).type.not.toBeCallableWith(Sum, { views: [Total], events: true, apply: { Total: String } })
})
