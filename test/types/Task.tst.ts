import { Context, Effect, Schema } from "effect"
import { type DurableActor, Task } from "synod"
import { expect, test } from "tstyche"

class Mailer extends Context.Service<Mailer, (to: string) => Effect.Effect<void>>()("Mailer") {}

const SendMail = Task.make("SendMail", { payload: { to: Schema.String } })

test("the payload has the type of its fields, or of its Schema", () => {
  expect(SendMail).type.toBe<Task.Task<{ readonly to: string }>>()
  expect(Task.make("Count", { payload: Schema.NumberFromString })).type.toBe<Task.Task<number>>()
  expect(Task.add).type.toBeCallableWith(SendMail, { to: "ann" }, { after: "1 hour" })
  expect(Task.add).type.not.toBeCallableWith(SendMail, { to: 1 })
  expect(Task.cancel).type.not.toBeCallableWith(SendMail, { serialKey: "ann" })
})

test("a host needs the services of the code, apart from a Scope and the node", () => {
  const behavior = SendMail.on(function*({ to }) {
    yield* Effect.addFinalizer(() => Effect.void)
    yield* Task.add(SendMail, { to })
    yield* (yield* Mailer)(to)
  })
  expect(behavior).type.toBe<DurableActor.Behavior<never, unknown, never, Mailer>>()
  expect(SendMail.on(() => Effect.void)).type.toBe<DurableActor.Behavior<never, unknown, never>>()
})

test("a migration is typed at both ends", () => {
  Task.make("SendMail", {
    payload: { all: Schema.Array(Schema.String) },
    version: 2,
    migration: {
      from: SendMail,
      payload: ({ to }) => {
        expect(to).type.toBe<string>()
        return { all: [to] }
      }
    }
  })
})
