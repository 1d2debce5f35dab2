/** A client takes only what is exposed, and knows each answer and failure. */
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Actor, DurableActor } from "synod/declare"
import type * as ActorClient from "synod/gateway/ActorClient"
import { expect, test } from "tstyche"

class Add extends Actor.Request("Add", { success: Schema.Int, failure: Schema.String }) {}
class Note extends Actor.Message("Note") {}
class Sum extends Actor.Request("Sum", { success: Schema.Int }) {}
class Reset extends Actor.Request("Reset", { success: Schema.Int }) {}

const Till = DurableActor.make("Till", { messages: [Add, Note, Sum, Reset], state: Schema.Int, initial: () => 0 })
const Tills = DurableActor.expose(Till, { messages: [Add, Note], views: [Sum] })

declare const client: ActorClient.ActorClient
declare const page: ActorClient.PromiseClient

test("answers, failures and views have their declared types", () => {
  expect(client.ask(Tills, "x", new Add())).type.toBe<Effect.Effect<number, string | ActorClient.CallError>>()
  expect(client.tell(Tills, "x", new Note())).type.toBe<Effect.Effect<void, ActorClient.CallError>>()
  expect(page.ask(Tills, "x", new Sum())).type.toBe<Promise<number>>()
  expect(page.watch(Tills, "x", new Sum()).getSnapshot().view).type.toBe<number | undefined>()
})

test("what is not exposed does not compile", () => {
  expect(client.ask).type.not.toBeCallableWith(Tills, "x", new Reset())
  expect(client.ask).type.not.toBeCallableWith(Tills, "x", new Note())
  expect(client.tell).type.not.toBeCallableWith(Tills, "x", new Reset())
  expect(client.watch).type.not.toBeCallableWith(Tills, "x", new Add())
  expect(page.tell).type.not.toBeCallableWith(Tills, "x", new Reset())
})

test("presence has the type of its Schema, and must be exposed", () => {
  const Rooms = DurableActor.expose(Till, { presence: Schema.Struct({ typing: Schema.Boolean }) })
  expect(page.presence(Rooms, "x").getSnapshot().entries[0]!.value).type.toBe<{ readonly typing: boolean }>()
  expect(page.presence(Rooms, "x").set).type.not.toBeCallableWith({ typing: "yes" })
  expect(page.presence).type.not.toBeCallableWith(Tills, "x")
  expect(client.presence).type.not.toBeCallableWith(Tills, "x")
})
