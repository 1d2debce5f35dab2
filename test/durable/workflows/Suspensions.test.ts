/** What the code of a body sees when its execution is suspended, interrupted or continued at another host. */
import { Cause, Effect } from "effect"
import { Workflow, WorkflowEngine } from "effect/workflow"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import { body, declare, finish, interrupt, Job, poll, resume, signal, start, stateOf, story, wait } from "./office.js"

const Child = declare("Child")

story("a suspension closes the scope of the body, and no handler of failures sees it", function*({ host, log }) {
  const note = (text) => Effect.sync(() => void log.push(text))
  const a = yield* host(
    "a",
    body(function*() {
      yield* Effect.addFinalizer(() => note("scope"))
      yield* Workflow.addFinalizer(() => note("workflow"))
      yield* Workflow.withCompensation(Effect.void, () => note("compensation"))
      return yield* wait("go").pipe(Effect.catchCause(() => note("caught")), Effect.ensuring(note("ensuring")))
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
  expect(log.splice(0)).toEqual(["ensuring", "scope"])
  expect(yield* a.run(Effect.andThen(signal("go"), finish()))).toBe("go")
  expect(log).toEqual(["ensuring", "scope", "workflow"])
})

story("a finalizer of the body can tell a suspension from the end", function*({ host, log }) {
  const a = yield* host("a", [
    body(function*() {
      const instance = yield* WorkflowEngine.WorkflowInstance
      yield* Effect.addFinalizer(() => Effect.sync(() => log.push(instance.suspended)))
      return yield* Child.execute({ id: "a" })
    }),
    body(function*() {
      return yield* wait("go")
    }, Child)
  ])
  yield* a.run(Effect.andThen(start(), Effect.delay(signal("go", "go", "a", Child), 3_000)))
  expect(yield* a.run(finish())).toBe("go")
  expect(log).toEqual([true, false])
})

for (const place of ["an activity", "the body"]) {
  story(`with SuspendOnFailure a finalizer sees why ${place} has failed, also after a kill`, function*({ host, step }) {
    const seen = []
    const layer = body(function*() {
      const instance = yield* WorkflowEngine.WorkflowInstance
      yield* wait("go")
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => seen.push([instance.suspended, instance.cause && Cause.squash(instance.cause)]))
      )
      return yield* place === "the body" ? Effect.die("no disk") : step("write", Effect.die("no disk"))
    }, Job.annotate(Workflow.SuspendOnFailure, true))
    const a = yield* host("a", layer)
    yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 3_000))
    const b = yield* host("b", layer)
    yield* b.run(Effect.andThen(signal("go"), Effect.sleep(1_000)))
    expect(Cause.squash((yield* b.run(poll())).cause)).toBe("no disk")
    expect(seen).toEqual([[true, "no disk"]])
  }, { crashes: true })
}

story("a signal that arrives while a slow finalizer ends a suspended run is not lost", function*({ host, log }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* Effect.ensuring(wait("go"), Effect.suspend(() => (log.push("leaves"), Effect.sleep(5_000))))
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
  expect(log).toEqual(["leaves"])
  expect(yield* a.run(Effect.andThen(signal("go"), Effect.timeout(finish(), 10_000)))).toBe("go")
})

story("`Workflow.suspend` rests until a resume", function*({ host, log, step }) {
  let isOpen = false
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("before")
      if (!isOpen) yield* Workflow.suspend(yield* WorkflowEngine.WorkflowInstance)
      return yield* step("after")
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
  isOpen = true
  expect(yield* a.run(Effect.delay(poll(), 3_000))).toMatchObject({ _tag: "Suspended" })
  expect(yield* a.run(Effect.andThen(resume(), finish()))).toBe("after")
  expect(log).toEqual(["before", "after"])
})

story("an interruption outlasts all hosts, and the workflow's finalizer sees it", function*({ host, log, undoable }) {
  const layer = body(function*() {
    const instance = yield* WorkflowEngine.WorkflowInstance
    yield* Workflow.addFinalizer(() => Effect.sync(() => log.push(`interrupted: ${instance.interrupted}`)))
    yield* undoable("hold")
    return yield* wait("go")
  })
  const a = yield* host("a", layer)
  yield* a.run(Effect.andThen(start(), Effect.delay(interrupt(), 3_000)))
  yield* a.kill
  expect(yield* (yield* host("b", layer)).run(finish())).toBe("interrupted")
  expect(log).toEqual(["hold", "undo hold", "interrupted: true"])
})

story("an activity in a finalizer of the body runs at an interruption, and at no suspension", function*(office) {
  const { host, log, step } = office
  const a = yield* host(
    "a",
    body(function*() {
      const tidy = step("tidy", Effect.delay(Effect.sync(() => void log.push("tidied")), 100))
      return yield* Effect.ensuring(wait("go"), Effect.ignore(tidy))
    })
  )
  yield* a.run(Effect.andThen(start(), Effect.sleep(3_000)))
  expect(log).toEqual([])
  expect(yield* a.run(Effect.andThen(interrupt(), finish()))).toBe("interrupted")
  expect(log).toEqual(["tidy", "tidied"])
})

story("a failure at the next host runs the compensations of the first, once", function*({ host, log, undoable }) {
  const layer = body(function*() {
    yield* undoable("hold")
    return yield* Effect.fail(yield* wait("go"))
  })
  const a = yield* host("a", layer)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 3_000))
  expect(yield* (yield* host("b", layer)).run(Effect.andThen(signal("go"), finish()))).toBe("failed: go")
  expect(log).toEqual(["hold", "undo hold"])
})

story("a child that is not awaited outlives a success of its parent, but no interruption", function*({ host }) {
  const a = yield* host("a", [
    body(function*(id) {
      yield* start(id, Child)
      return id === "ends" ? id : yield* wait("never")
    }),
    body(function*() {
      return yield* wait("go")
    }, Child)
  ])
  yield* a.run(Effect.all([finish("ends"), start("waits"), Effect.delay(interrupt("waits"), 3_000), finish("waits")]))
  const play = (id) => Effect.andThen(Effect.delay(signal("go", "go", id, Child), 1_000), finish(id, Child))
  expect(yield* a.run(together(["ends", "waits"], play))).toEqual(["go", "interrupted"])
})

story("parallel children of an activity all start, and each runs once", function*({ host, log, step }) {
  const a = yield* host("a", [
    body(function*() {
      return yield* step("all", Effect.map(together(range(5), (n) => Child.execute({ id: `${n}` })), String))
    }),
    body(function*(id) {
      yield* step(id)
      return yield* wait("go")
    }, Child)
  ])
  yield* a.run(Effect.andThen(start(), Effect.sleep(4_000)))
  // another branch of the activity might be working, so its run stays in memory
  const { job, run, status } = yield* a.run(stateOf())
  expect([status, job]).toEqual(["waiting", run])
  yield* a.run(together(range(5), (n) => signal("go", `${n}`, `${n}`, Child)))
  expect(yield* a.run(finish())).toBe("0,1,2,3,4")
  expect(log.toSorted()).toEqual(["0", "1", "2", "3", "4", "all"])
})
