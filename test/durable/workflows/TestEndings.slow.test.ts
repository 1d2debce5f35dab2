/** A test ends, and shows its assertion, whatever its workflows are doing. */
import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Layer, Schedule, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { ClusterNode } from "synod/cluster"
import { ActorNode, DurableActor, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as DurableActorTest from "synod/lab/testing/DurableActorTest"
import { body, declare, finish, Job, sleep, start, wait } from "./office.js"

const activity = (execute) => Activity.make({ name: "work", error: Schema.String, execute })
const retries = Effect.retry(Effect.fail("down"), Schedule.spaced("1 minute"))
const undoing = (undo) => Effect.andThen(Workflow.withCompensation(Effect.void, () => undo), Effect.fail("no"))

const cases = [
  ["an activity hangs", activity(Effect.never)],
  ["an activity retries without end", activity(retries)],
  ["an activity cannot be interrupted", activity(Effect.uninterruptible(Effect.sleep("100 days")))],
  ["a finalizer of an activity sleeps", activity(Effect.ensuring(Effect.never, Effect.sleep(10)))],
  ["a compensation retries without end", undoing(Effect.orDie(activity(retries)))],
  ["a compensation hangs outside of an activity", undoing(Effect.never)],
  ["a body waits", Effect.all([wait("never"), sleep("long", "100 days")], { concurrency: 2 })],
  ["a body is held by a defect", Effect.die("bug"), declare().annotate(Workflow.CaptureDefects, false)]
] as const

const Idle = DurableActor.make("Idle", { messages: [], state: Schema.Int, initial: () => 0 }).on({})
const failureOf = (test) => Effect.map(Effect.exit(test), (exit) => Cause.pretty(exit.cause))

describe.each(cases)("%s", (_, work, workflow = Job) => {
  const layer = body(function*() {
    return yield* work
  }, workflow)
  const test = (advance) =>
    Effect.gen(function*() {
      yield* start()
      yield* Effect.forkChild(finish())
      yield* advance("10 minutes")
      expect("this").toBe("that")
    })

  it.effect("a test of the application shows its assertion", () => {
    const app = DurableActorTest.layer(Layer.provideMerge(layer, ActorNode.layer([ActorWorkflows.engine()])))
    return Effect.map(
      failureOf(Effect.provide(test(DurableActorTest.advance), app)),
      (text) => expect(text).toMatch("expected 'this' to be 'that'")
    )
  })

  it.effect("a test of an actor shows its assertion, or the defect before it", () => {
    const options = { others: [ActorWorkflows.engine()], workflows: layer }
    return Effect.map(
      failureOf(DurableActorTest.run(Idle, "a", options, ({ advance }) => test(advance))),
      (text) => expect(text).toMatch(workflow === Job ? "expected 'this' to be 'that'" : "bug")
    )
  })
})

it.effect("the layers of a test start no real node", () =>
  Effect.gen(function*() {
    const app = Layer.provide(ActorNode.layer([Idle]), ClusterNode.layer({ create: false }))
    expect(yield* failureOf(Effect.provide(Effect.void, DurableActorTest.layer(app)))).toMatch("TestCluster")
  }))

it.effect("a node whose activity keeps failing sets no timers of its own between the retries", () => {
  const layer = body(function*() {
    return yield* activity(retries)
  })
  return Effect.gen(function*() {
    yield* start()
    yield* DurableActorTest.advance("10 minutes")
    const { ticker } = (yield* DurableActors.DurableActors).env
    const before = ticker["timers"]
    yield* DurableActorTest.advance("30 minutes")
    expect(ticker["timers"] - before).toBeLessThan(30)
  }).pipe(Effect.provide(DurableActorTest.layer(Layer.provideMerge(layer, ActorNode.layer([ActorWorkflows.engine()])))))
})
