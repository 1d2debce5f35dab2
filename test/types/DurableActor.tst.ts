/** The inferred types of durable actors. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import type { ActorStore } from "synod/durable/ActorStore"
import * as DurableActor from "synod/durable/DurableActor"
import * as DurableActors from "synod/durable/DurableActors"
import { expect, test } from "tstyche"

class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int, failure: Schema.String }) {}
class Hidden extends Actor.Message("Hidden") {}
class Mail extends Actor.Message("Mail", { text: Schema.String }) {}
class Mailer extends Context.Tag("Mailer")<Mailer, (text: string) => void>() {}
class Rates extends Context.Tag("Rates")<Rates, number>() {}

const options = { messages: [Add], private: [Hidden], state: Schema.Int, initial: () => 0 } as const
const Plain = DurableActor.make("Plain", options).on({ Add: (n) => Actor.reply(n, n), Hidden: (n) => n })
const Needy = DurableActor.make("Needy", { ...options, jobs: [Mail] }).on({
  Add: (n, { by }) => Effect.map(Rates, (rate) => Actor.reply(n, n + by * rate)),
  Hidden: (n) => Effect.as(DurableActor.ref(Plain, "x"), n)
}, { Mail: ({ text }) => Effect.map(Mailer, (mail) => mail(text)) })

declare const ref: Effect.Effect.Success<ReturnType<typeof DurableActor.ref<Add, number, never>>>

test("a layer requires what the handlers and the jobs require", () => {
  const [plain, both] = [DurableActors.layer([Plain]), DurableActors.layer([Plain, Needy])]
  expect<Layer.Layer.Context<typeof plain>>().type.toBe<ActorStore>()
  expect<Layer.Layer.Context<typeof both>>().type.toBe<ActorStore | Mailer | Rates>()
})

test("a ref accepts the public messages, and an ask has the types of its request", () => {
  expect(DurableActor.ask(ref, new Add({ by: 1 }))).type.toBe<
    Effect.Effect<number, string | DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown>
  >()
  expect(DurableActor.tell).type.not.toBeCallableWith(ref, new Hidden())
})

test("a state is not an Effect, because a handler that returns it would be run", () => {
  const state = Schema.Option(Schema.Int)
  const initial = () => Option.some(1)
  expect(DurableActor.make).type.not.toBeCallableWith("x", { messages: [Add], state, initial })
  const inField = { state: Schema.Struct({ found: state }), initial: () => ({ found: initial() }) }
  expect(DurableActor.make).type.toBeCallableWith("x", { messages: [Add], ...inField })
})

test("execute accepts the public messages, and has the errors of an ask and no answer", () => {
  type Errors = DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown
  const mailbox = {} as DurableActor.Ref<Mail>
  expect(DurableActor.execute(ref, new Add({ by: 1 }))).type.toBe<Effect.Effect<void, string | Errors>>()
  expect(DurableActor.execute(new Mail({ text: "" }), { key: "k" })(mailbox)).type.toBe<Effect.Effect<void, Errors>>()
  expect(DurableActor.execute).type.not.toBeCallableWith(ref, new Hidden())
})

test("jobOptions has the tags of the jobs, and onGiveUp turns that job into a message of the actor", () => {
  const withJobs = { ...options, jobs: [Mail], stepTimeout: "1 second" } as const
  DurableActor.make("x", {
    ...withJobs,
    jobOptions: {
      Mail: {
        concurrency: 2,
        timeout: "1 minute",
        retry: Schedule.recurs(3),
        onGiveUp: (job, cause) => {
          expect(job).type.toBe<Mail>()
          expect(cause).type.toBe<string>()
          return new Hidden()
        }
      }
    }
  })
  expect(DurableActor.make).type.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: {} } })
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Add: {} } })
  const onGiveUp = (job: Mail) => job
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: { onGiveUp } } })
  const retry = Schedule.mapEffect(Schedule.forever, () => Rates)
  expect(DurableActor.make).type.not.toBeCallableWith("x", { ...withJobs, jobOptions: { Mail: { retry } } })
})

test("self runs only the declared jobs, with or without a name", () => {
  const self = {} as DurableActor.Self<Add, never, Mail>
  expect(self.run).type.toBeCallableWith(new Mail({ text: "" }), { name: "welcome" })
  expect(self.run).type.not.toBeCallableWith(new Hidden(), { name: "welcome" })
  expect(self.cancelJob).type.toBe<(name: string) => void>()
})

test("a job of a list can be run by forEach, as in 0.3.0", () => {
  const self = {} as DurableActor.Self<Add, never, Mail>
  expect([new Mail({ text: "" })].forEach).type.toBeCallableWith(self.run)
})
