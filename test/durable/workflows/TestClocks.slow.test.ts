/** A wait of 30 days takes no real time in a test. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Schema } from "effect"
import { TestClock } from "effect/testing"
import { Activity } from "effect/workflow"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as DurableActorTest from "synod/lab/testing/DurableActorTest"
import { body, finish, Job, poll, race, signal, sleep, start, wait } from "./office.js"

const day = 86_400_000

/** A real timer and a short sleep come before the long one, and it returns the time of its last activity. */
const trial = body(function*() {
  const slow = Effect.promise(() => new Promise<void>((resolve) => setTimeout(resolve, 20)))
  yield* Activity.make({ name: "welcome", execute: slow })
  yield* sleep("pause", "2 seconds")
  const first = yield* race("end", [wait("cancel"), Effect.as(sleep("trial", "30 days"), "over")])
  return `${first} at ${yield* Activity.make({
    name: "time",
    success: Schema.Number,
    execute: Clock.currentTimeMillis
  })}`
})
const over = `over at ${30 * day + 2_000}`

const node = Layer.provide(DurableActors.layer([ActorWorkflows.engine()]), ActorStore.layerMemory)

it.effect("advance passes the waits of a workflow at their times, while a caller waits", () =>
  Effect.gen(function*() {
    const caller = yield* Effect.forkChild(Job.execute({ id: "a" }))
    yield* DurableActorTest.advance(30 * day + 1_999)
    expect((yield* poll())._tag).toBe("Suspended")
    yield* DurableActorTest.advance(1)
    expect((yield* poll())._tag).toBe("Complete")
    expect(yield* Fiber.join(caller)).toBe(over)
  }).pipe(Effect.provide(Layer.provideMerge(trial, node))))

it.effect("a signal ends a wait while the TestClock stands still", () =>
  Effect.gen(function*() {
    yield* start()
    yield* DurableActorTest.advance(2_000)
    yield* signal("cancel")
    expect(yield* finish()).toBe("cancel at 2000")
  }).pipe(Effect.provide(Layer.provideMerge(trial, node))))

it.effect("a plain adjust passes a sleep that has begun, while a caller waits", () =>
  Effect.gen(function*() {
    const caller = yield* Effect.forkChild(Job.execute({ id: "a" }))
    yield* DurableActorTest.advance(2_000)
    yield* TestClock.adjust("31 days")
    expect(yield* Fiber.join(caller)).toMatch("over")
  }).pipe(Effect.provide(Layer.provideMerge(trial, node))))

it.live("advance refuses a real clock", () =>
  Effect.gen(function*() {
    expect(String(yield* Effect.flip(Effect.sandbox(DurableActorTest.advance(1))))).toMatch("needs a TestClock")
  }).pipe(Effect.provide(node)))

class Join extends Actor.Message("Join") {}
class Try extends Actor.Message("Try") {}
const Member = DurableActor.make("Member", {
  messages: [Join],
  jobs: [Try],
  state: Schema.String,
  initial: () => ""
})
  .on((self) => ({
    Join: () => {
      self.run(new Try())
      return "trying"
    }
  }), { Try: (_, { id }) => Effect.asVoid(start(id)) })

it.effect("the job of an actor under test starts a workflow, and advance passes its waits", () =>
  DurableActorTest.run(Member, "ann", { others: [ActorWorkflows.engine()] }, (member) =>
    Effect.gen(function*() {
      yield* member.tell(new Join())
      yield* member.advance(30 * day + 1_999)
      expect((yield* poll("ann"))._tag).toBe("Suspended")
      yield* member.advance(1)
      expect(yield* finish("ann")).toBe(over)
    }).pipe(Effect.provide(trial))))
