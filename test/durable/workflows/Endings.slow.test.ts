/** Failures and interruptions run the compensations. The loss of a host runs none. */
import { Context, Effect, Layer } from "effect"
import { Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import { all } from "../actors/worker.js"
import {
  body,
  declare,
  finish,
  interrupt,
  Job,
  poll,
  race,
  resume,
  signal,
  sleep,
  start,
  stateOf,
  story,
  wait
} from "./office.js"

for (const how of ["kill", "stop"]) {
  story(
    `a ${how} of the host and a suspension run no compensation and no finalizer`,
    function*({ host, log, step, undoable }) {
      const layer = body(function*() {
        yield* Workflow.addFinalizer((exit) => Effect.sync(() => log.push(exit._tag)))
        yield* undoable("hold")
        const inner = Workflow.withCompensation(Effect.void, () => Effect.sync(() => log.push("undo inner")))
        // only its own failure runs the compensation inside this activity
        const long = step("long", Effect.andThen(inner, Effect.delay(Effect.fail("no"), 5_000)))
        yield* race("r", [Effect.andThen(inner, Effect.catch(long, Effect.succeed))])
        return yield* wait("go")
      })
      const a = yield* host("a", layer)
      yield* a.run(start())
      yield* Effect.delay(a[how], 500)
      const b = yield* host("b", layer)
      yield* Effect.delay(b.run(signal("go")), 30_000)
      expect(yield* b.run(finish())).toBe("go")
      expect(log).toEqual(["hold", "long", "long", "undo inner", "Success"])
    }
  )
}

story(
  "a handover lets a running activity end, and leaves the next one to the next host",
  function*({ host, log, step }) {
    const layer = body(function*(id) {
      for (const n of range(10)) yield* step(`${id} ${n}`, Effect.sleep(700))
      return id
    })
    const ids = range(8).map(String)
    const [a, b] = yield* together(["a", "b"], (name) => host(name, layer))
    yield* b.run(together(ids, (id) => start(id)))
    yield* Effect.delay(a.stop, 1_000)
    expect(yield* b.run(together(ids, (id) => finish(id)))).toEqual(ids)
    expect(log).toHaveLength(80)
  },
  { seeds: 3 }
)

story("a stop fails no activity by closing the services of its workflow", function*({ host, log, undoable }) {
  const Line = Context.Service("Line")
  const line = Layer.effect(
    Line,
    Effect.acquireRelease(Effect.sync(() => ({ isOpen: true })), (one) => Effect.sync(() => one.isOpen = false))
  )
  const layer = Layer.provide(
    body(function*(id) {
      const connection = yield* Line
      const use = Effect.delay(Effect.suspend(() => connection.isOpen ? Effect.void : Effect.fail("closed")), 100)
      yield* undoable(`hold ${id}`)
      return yield* undoable(id, Effect.repeat(use, { times: id === "short" ? 10 : 50 }))
    }),
    line
  )
  const a = yield* host("a", layer)
  yield* a.run(Effect.all([start("short"), start("long")]))
  yield* Effect.delay(a.stop, 500)
  expect(yield* (yield* host("b", layer)).run(Effect.all([finish("short"), finish("long")]))).toEqual(["short", "long"])
  expect(log.filter((name) => !name.startsWith("hold")).toSorted()).toEqual(["long", "long", "short"])
})

story("an interruption lets an activity end that is in a short sleep", function*({ host, log, undoable }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* together([undoable("one", sleep("inside", 5_000)), wait("never")], (one) => one)
    })
  )
  yield* a.run(Effect.all([start(), Effect.delay(interrupt(), 500)]))
  expect([yield* a.run(finish()), log]).toEqual(["interrupted", ["one", "undo one"]])
})

story("an execution that waits in memory delays no stop", function*({ host }) {
  const layer = body(function*(id) {
    yield* id === "short" ? sleep("s", "50 seconds") : wait("go")
    return id
  })
  const a = yield* host("a", layer, { engine: { suspendAfter: "1 hour" }, handoverTimeout: "20 seconds" })
  yield* a.run(Effect.all([start("short"), start()]))
  yield* Effect.sleep(500)
  expect(yield* a.run(poll())).toMatchObject({ _tag: "Suspended" })
  yield* Effect.timeout(a.stop, 2_000)
  const b = yield* host("b", layer)
  expect(yield* b.run(Effect.all([signal("go"), finish(), finish("short")]))).toEqual([undefined, "a", "short"])
})

story(
  "a failure is compensated in reverse order, also through a kill and a changed mind",
  function*({ host, log, step }) {
    let fails = true
    const layer = body(function*() {
      for (const name of ["one", "two"]) {
        yield* Workflow.withCompensation(step(name), () => Effect.ignore(step(`undo ${name}`, Effect.sleep(1_000))))
      }
      return fails ? yield* Effect.fail("no") : yield* step("three")
    })
    const a = yield* host("a", layer)
    yield* a.run(start())
    yield* Effect.delay(a.kill, 1_500)
    fails = false
    expect(yield* (yield* host("b", layer)).run(finish())).toBe("failed: no")
    expect(log).toEqual(["one", "two", "undo two", "undo one", "undo one"])
  }
)

for (const isKilled of [false, true]) {
  story(`an interruption lets the running activity end${isKilled ? ", also at the next host" : ""}`, function*(office) {
    const { host, log, undoable } = office
    const layer = body(function*() {
      yield* undoable("one")
      yield* undoable("two", Effect.sleep(1_000))
      return yield* undoable("three")
    })
    const a = yield* host("a", layer)
    yield* a.run(Effect.andThen(start(), Effect.delay(interrupt(), 500)))
    if (isKilled) yield* a.kill
    const node = isKilled ? yield* host("b", layer) : a
    expect(yield* node.run(finish())).toBe("interrupted")
    expect(log).toEqual(["one", "two", ...isKilled ? ["two"] : [], "undo two", "undo one"])
  })
}

story(
  "an interruption wakes a sleeper, whose compensation may sleep, and leaves no timer",
  function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* Workflow.withCompensation(
          step("one"),
          () => Effect.andThen(sleep("cool", "2 minutes"), Effect.ignore(step("undo")))
        )
        yield* together(range(100), (n) => sleep(`${n}`, "30 days"))
        return "late"
      })
    )
    yield* a.run(Effect.andThen(start(), Effect.delay(interrupt(), 20_000)))
    expect(yield* a.run(finish())).toBe("interrupted")
    expect(log).toEqual(["one", "undo"])
    yield* Effect.sleep(1_000)
    expect((yield* a.run(all(DurableActors.reminders))).map(({ name }) => name)).toEqual(["expire"])
  }
)

story(
  "an interruption goes before a later failure and a later signal, but not before a success",
  function*({ host, step }) {
    const a = yield* host(
      "a",
      body(function*(id) {
        if (id === "waits") return yield* wait("go")
        return yield* step(id, Effect.delay(id === "fails" ? Effect.fail("no") : Effect.void, 1_000))
      })
    )
    const outcome = (id) =>
      Effect.all([start(id), Effect.delay(interrupt(id), 500), signal("go", "go", id), finish(id)])
    const results = yield* a.run(together(["fails", "waits", "succeeds"], outcome))
    expect(results.map((one) => one.at(-1))).toEqual(["interrupted", "interrupted", "succeeds"])
  }
)

story("SuspendOnFailure keeps the execution until a resume runs the failed activity again", function*(office) {
  const { host, log, step, undoable } = office
  let isBroken = true
  const a = yield* host(
    "a",
    body(function*() {
      yield* undoable("one")
      return yield* step("two", Effect.suspend(() => isBroken ? Effect.fail("down") : Effect.void))
    }, Job.annotate(Workflow.SuspendOnFailure, true))
  )
  yield* a.run(Effect.all([start(), start("b"), Effect.delay(signal("other"), 1_000), Effect.sleep(5_000)]))
  expect(yield* a.run(stateOf())).toMatchObject({ status: "suspended", detail: expect.stringContaining("down") })
  expect((yield* a.run(poll())).cause).toBeDefined()
  expect(log.splice(0).toSorted()).toEqual(["one", "one", "two", "two"])
  isBroken = false
  expect(yield* a.run(Effect.all([resume(), finish(), interrupt("b"), finish("b")]))).toEqual([
    undefined,
    "two",
    undefined,
    "interrupted"
  ])
  expect(log).toEqual(["two", "undo one"])
})

const Child = declare("Child")

story("children run in parallel, and a chain may be deeper than the pool", function*({ host }) {
  const a = yield* host("a", [
    body(function*() {
      return (yield* together(range(20), (n) => Child.execute({ id: `${n % 10}` }))).join("")
    }),
    body(function*(id) {
      if (id !== "0") yield* Child.execute({ id: `${id - 1}` })
      else yield* sleep("first", "2 minutes")
      return id
    }, Child)
  ], { engine: { maxRunning: 2, maxWaitingBytes: 100_000 } })
  expect(yield* a.run(finish())).toBe("01234567890123456789")
}, { seeds: 2 })

story(
  "an interruption reaches all children, and a child's result outlasts its retention",
  function*({ host, log, undoable }) {
    const a = yield* host("a", [
      body(function*() {
        const first = yield* Child.execute({ id: "quick" })
        yield* sleep("rest", "2 minutes")
        return (yield* together(range(70), (n) => Child.execute({ id: `${first} ${n}` }))).join()
      }),
      body(function*(id) {
        yield* undoable(id)
        return id === "quick" ? id : yield* wait("never")
      }, Child)
    ], { engine: { retention: 30_000 } })
    yield* a.run(Effect.andThen(start(), Effect.delay(interrupt(), "3 minutes")))
    expect(yield* a.run(finish())).toBe("interrupted")
    yield* Effect.sleep(5_000)
    expect([log.filter((name) => name.startsWith("undo quick ")).length, log.length]).toEqual([70, 141])
  }
)

story("an activity that ends its host blocks only its own execution, which names it", function*(office) {
  const { host, step } = office
  let [node, isPoison] = [undefined, true]
  const layer = body(function*(id) {
    yield* step("first")
    return yield* step(
      "work",
      Effect.suspend(() => {
        if (id === "a" && isPoison) Effect.runFork(node.kill)
        return Effect.sleep(100)
      })
    )
  })
  node = yield* host("0", layer)
  yield* Effect.ignore(Effect.timeout(node.run(together(["b", "a"], (id) => start(id))), 1_000))
  for (const n of range(6)) {
    yield* Effect.sleep(3_000)
    yield* node.kill
    node = yield* Effect.catchCause(host(`${n + 1}`, layer), () => Effect.succeed(node))
  }
  yield* Effect.sleep(10_000)
  expect(yield* node.run(stateOf())).toMatchObject({
    status: "blocked",
    detail: expect.stringMatching(/quarantined.*the activity "work"/)
  })
  isPoison = false
  expect(yield* node.run(Effect.all([finish("b"), resume(), finish()]))).toEqual(["work", undefined, "work"])
})
