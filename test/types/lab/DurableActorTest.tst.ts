/** The inferred types of a test of one durable actor. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as DurableActor from "synod/durable/DurableActor"
import { type Handle, run } from "synod/lab/testing/DurableActorTest"
import { expect, test } from "tstyche"

class Add extends Actor.Request("Add", { success: Schema.Int, failure: Schema.String }) {}
class Hidden extends Actor.Message("Hidden") {}
class Mail extends Actor.Message("Mail", { text: Schema.String }) {}
class Mailer extends Context.Service<Mailer, string>()("Mailer") {}
class Rates extends Context.Service<Rates, number>()("Rates") {}
class Fake extends Context.Service<Fake, number>()("Fake") {}

const Counter = DurableActor.make("Counter", {
  messages: [Add],
  private: [Hidden],
  jobs: [Mail],
  state: Schema.Int,
  initial: () => 0,
  events: Schema.String,
  collections: { seen: DurableActor.map(Schema.String, Schema.Boolean) }
})
const Live = Counter.on(
  { Add: (n) => Actor.reply(n, n), Hidden: () => Effect.map(Rates, (rate) => rate) },
  { Mail: () => Effect.asVoid(Mailer) }
)
declare const counter: Handle<typeof Live>
const nothing = () => Effect.void

test("a replaced job needs the services of its replacement", () => {
  expect(run(Live, "a", {}, nothing)).type.toBe<Effect.Effect<void, never, Mailer | Rates>>()
  const replaced = run(
    Live,
    "a",
    { jobs: { Mail: ({ text }) => Effect.flatMap(Fake, () => Effect.log(text.length)) } },
    nothing
  )
  expect(replaced).type.toBe<Effect.Effect<void, never, Fake | Rates>>()
  expect(run(Live, "a", { jobs: { Mail: nothing }, others: [Counter, Live] }, nothing))
    .type.toBe<Effect.Effect<void, never, Mailer | Rates>>()
})

test("its services can be provided one at a time", () => {
  expect(run(Live, "a", {}, nothing).pipe(Effect.provideService(Mailer, ""))).type
    .toBe<Effect.Effect<void, never, Rates>>()
})

test("a behavior with an annotation needs all its services", () => {
  const annotated: DurableActor.Behavior<Add, number, string, Mailer | Rates> = Live
  expect(run(annotated, "a", {}, (actor) => actor.state)).type.toBe<Effect.Effect<number, never, Mailer | Rates>>()
})

test("the options follow the declaration", () => {
  expect(run).type.toBeCallableWith(Live, "a", { state: 1, collections: { seen: [["a", true]] } }, nothing)
  expect(run).type.not.toBeCallableWith(Live, "a", { state: "1" }, nothing)
  expect(run).type.not.toBeCallableWith(Live, "a", { collections: { seen: [["a", 1]] } }, nothing)
  expect(run).type.not.toBeCallableWith(Live, "a", { jobs: { Mail: () => Effect.succeed(1) } }, nothing)
  expect(run).type.not.toBeCallableWith(Counter, "a", {}, nothing)
})

test("so does the handle", () => {
  expect(counter.ask(new Add())).type.toBe<
    Effect.Effect<number, string | DurableActor.Refused | DurableActor.OutcomeUnknown>
  >()
  expect(counter.tell).type.toBeCallableWith(new Hidden())
  expect(counter.ask).type.not.toBeCallableWith(new Hidden())
  expect(counter.tell).type.not.toBeCallableWith(new Mail({ text: "" }))
  expect(counter.published).type.toBe<Effect.Effect<ReadonlyArray<string>>>()
  expect(counter.jobs).type.toBe<Effect.Effect<ReadonlyArray<Mail>>>()
  expect(counter.rows("seen")).type.toBe<Effect.Effect<ReadonlyArray<readonly [key: string, value: boolean]>>>()
})
