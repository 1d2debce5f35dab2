/** The options of Effect's workflows: `interruptUnsafe`, detached children, Schedules of retries, and classes. */
import { Clock, Effect, Exit, Fiber, Schedule, Schema } from "effect"
import { Activity, Workflow, WorkflowEngine } from "effect/workflow"
import { expect } from "vitest"
import { body, declare, finish, interrupt, Job, signal, start, stateOf, story, wait } from "./office.js"

const Child = declare("Child")

const interruptUnsafe = (id = "a") =>
  Effect.gen(function*() {
    const engine = yield* WorkflowEngine.WorkflowEngine
    yield* engine.interruptUnsafe(Job, yield* Job.executionId({ id }))
  })

const waiter = (workflow) =>
  body(function*() {
    return yield* wait("go")
  }, workflow)

story("interruptUnsafe cuts off the running activity, and compensates the earlier ones", function*(office) {
  const { host, log, undoable } = office
  const a = yield* host(
    "a",
    body(function*() {
      yield* undoable("one")
      return yield* undoable("two", Effect.onInterrupt(Effect.never, () => Effect.sync(() => log.push("cut"))))
    })
  )
  yield* a.run(Effect.all([start(), Effect.delay(interrupt(), 500), Effect.sleep(2_000)]))
  expect(log).toEqual(["one", "two"])
  expect(yield* a.run(Effect.andThen(interruptUnsafe(), Effect.timeout(finish(), 1_000)))).toBe("interrupted")
  expect(log).toEqual(["one", "two", "cut", "undo one"])
})

story("no later signal and no kill undoes interruptUnsafe", function*({ host }) {
  const a = yield* host("a", waiter(Job))
  yield* a.run(Effect.all([start(), Effect.delay(interruptUnsafe(), 3_000), signal("go")]))
  yield* a.kill
  expect(yield* (yield* host("b", waiter(Job))).run(finish())).toBe("interrupted")
})

story("a detached child outlives the interruption of its parent", function*({ host }) {
  const a = yield* host("a", [
    body(function*() {
      yield* Child.execute({ id: "free" }, { discard: true, detached: true })
      yield* Child.execute({ id: "bound" }, { discard: true })
      return yield* wait("never")
    }),
    waiter(Child)
  ])
  yield* a.run(Effect.all([start(), Effect.delay(interrupt(), 3_000), finish(), Effect.sleep(1_000)]))
  const play = (id) => Effect.andThen(signal("go", "go", id, Child), finish(id, Child))
  expect(yield* a.run(Effect.forEach(["free", "bound"], play))).toEqual(["go", "interrupted"])
})

story("the interruption of a child is a defect that its parent can catch", function*({ host }) {
  const a = yield* host("a", [
    body(function*() {
      return yield* Effect.catchDefect(Child.execute({ id: "a" }), (defect) => Effect.succeed(`caught ${defect}`))
    }),
    waiter(Child)
  ])
  yield* a.run(Effect.andThen(start(), Effect.delay(interrupt("a", Child), 3_000)))
  expect(yield* a.run(finish())).toMatch(/^caught .*interrupted/)
})

story("the Schedule of Activity.retry keeps its delays and its count through a kill", function*({ host, step }) {
  const times = []
  const work = Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.fail(`attempt ${times.push(now)}`))
  const layer = body(function*() {
    return yield* Activity.retry(step("call", work), { schedule: Schedule.exponential(70_000), times: 2 })
  })
  const a = yield* host("a", layer)
  yield* a.run(Effect.andThen(start(), Effect.sleep(100_000)))
  expect(yield* a.run(stateOf())).toMatchObject({ status: "waiting", job: 0 })
  yield* a.kill
  expect(yield* (yield* host("b", layer)).run(finish())).toBe("failed: attempt 3")
  expect(times.map((time) => Math.round((time - times[0]) / 1_000))).toEqual([0, 70, 210])
})

story("with SuspendOnFailure the attempts of Activity.retry go on, and the last one suspends", function*(office) {
  const { host, log, step } = office
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Activity.retry(step("call", Effect.fail("down")), { times: 2 })
    }, Job.annotate(Workflow.SuspendOnFailure, true))
  )
  yield* a.run(Effect.andThen(start(), Effect.sleep(1_000)))
  expect(yield* a.run(stateOf())).toMatchObject({ status: "suspended", detail: expect.stringContaining("down") })
  expect(log).toHaveLength(3)
})

story("a suspension frees the resources in the workflow's scope, and runs no finalizer", function*({ host, log }) {
  const note = (text) => Effect.sync(() => void log.push(text))
  const a = yield* host(
    "a",
    body(function*() {
      yield* Workflow.provideScope(Effect.acquireRelease(note("open"), () => note("close")))
      yield* Workflow.addFinalizer((exit) => note(Exit.isSuccess(exit) ? "success" : "failure"))
      return yield* wait("go")
    })
  )
  yield* a.run(Effect.all([start(), Effect.delay(signal("go"), 3_000), finish()]))
  expect(log).toEqual(["open", "close", "open", "success", "close"])
})

story("the end of an execution wakes a caller before its suspendedRetrySchedule does", function*({ host }) {
  const Slow = declare("Slow", { suspendedRetrySchedule: Schedule.spaced("1 hour") })
  const a = yield* host("a", waiter(Slow))
  const result = yield* Effect.forkChild(a.run(finish("a", Slow)))
  yield* a.run(Effect.delay(signal("go", "go", "a", Slow), 3_000))
  expect(yield* Effect.timeout(Fiber.join(result), 1_000)).toBe("go")
})

story("a workflow may be a class, and its values need no encoded side of JSON", function*({ host }) {
  class Double extends Workflow.make("Math/Double", {
    payload: { value: Schema.BigInt },
    success: Schema.BigInt,
    idempotencyKey: ({ value }) => String(value)
  }) {}
  const layer = Double.toLayer(({ value }) =>
    Activity.make({ name: "double", success: Schema.BigInt, execute: Effect.succeed(2n * value) })
  )
  expect(yield* (yield* host("a", layer)).run(Double.execute({ value: 2n ** 70n }))).toBe(2n ** 71n)
})
