/** A replay takes the decisions of the first run, or is blocked with the cause. */
import { Clock, Effect, Fiber, Schema } from "effect"
import { Activity, DurableClock } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import { body, finish, Job, race, signal, sleep, start, stateOf, story, wait } from "./office.js"

/** Runs an execution until it is suspended, and returns a host that has the second layer. */
function* deploy({ host }, before, after, options?) {
  const a = yield* host("a", before)
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  yield* a.stop
  return yield* host("b", after, options)
}

for (
  const [name, of] of [["a plain race", (all) => Effect.raceAll(all)], ["a durable race", (all) => race("r", all)]]
) {
  story(`${name} keeps its winner when the loser's signal arrives later`, function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        const winner = yield* of([wait("x"), wait("y")])
        yield* step(`after ${winner}`)
        return `${winner} ${yield* wait("end")}`
      })
    )
    yield* a.run(start())
    for (const next of ["y", "x", "end"]) yield* Effect.delay(a.run(signal(next)), 10_000)
    expect(yield* a.run(finish())).toBe("y end")
    expect(log).toEqual(["after y"])
  }, { seeds: 3 })

  story(`${name} goes to the signal that has arrived first, also before the start`, function*({ host }) {
    const a = yield* host(
      "a",
      body(function*() {
        return yield* of([wait("x"), wait("y")])
      })
    )
    expect(yield* a.run(Effect.all([signal("y"), signal("x"), finish()]))).toContain("y")
  }, { seeds: 5 })

  story(`in ${name} a signal beats a slower activity, which no replay starts again`, function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        const winner = yield* of([step("slow", Effect.sleep("1 hour")), wait("x")])
        yield* sleep("rest", "2 minutes")
        return winner
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(signal("x")), 10_000)
    expect(yield* a.run(Effect.timeout(finish(), "3 minutes"))).toBe("x")
    expect(log).toEqual(["slow"])
  }, { seeds: 3 })
}

story(
  "unchanged code is not blocked by timeouts, slow branches, forks or a sleep until a date",
  function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        const due = yield* Activity.make({
          name: "due",
          success: Schema.Number,
          execute: Effect.map(Clock.currentTimeMillis, (now) => now + 200_000)
        })
        const late = yield* Effect.catch(
          Effect.timeout(step("hangs", Effect.never), "30 seconds"),
          () => step("instead")
        )
        const fork = yield* Effect.forkChild(Effect.delay(step("forked"), 20_000))
        yield* together([0, 15_000], (delay) => Effect.delay(together([1, 2], (n) => step(`${delay} ${n}`)), delay))
        yield* Fiber.join(fork)
        yield* DurableClock.sleep({ name: "until", duration: Math.max(0, due - (yield* Clock.currentTimeMillis)) })
        yield* step("woken")
        return `${late} ${yield* wait("end")}`
      })
    )
    yield* a.run(start())
    yield* Effect.sleep("10 minutes")
    expect(yield* a.run(Effect.andThen(signal("end"), Effect.timeout(finish(), "5 minutes")))).toBe("instead end")
    expect(log).toHaveLength(new Set(log).size)
  },
  { seeds: 2 }
)

const changes = {
  "a renamed activity": [
    ({ step }) => step("new"),
    /has the activity "two", but the body now asks for the activity "new"/
  ],
  "a renamed activity in a branch": [
    ({ step }) => together(["new", "more"], (name) => step(name)),
    /has not asked for it in time/
  ],
  "a body that now fails early": [() => Effect.fail("bug"), /now fails before it.*bug/],
  "a result with another Schema": [
    () => Activity.make({ name: "two", success: Schema.Int, execute: Effect.succeed(1) }),
    /the result of the activity "two" does not fit/
  ]
}
for (const [name, [changed, cause]] of Object.entries(changes)) {
  story(`${name} blocks the execution, which continues after a corrected deploy`, function*(office) {
    const { host, log, step, undoable } = office
    const release = (middle) =>
      body(function*() {
        yield* undoable("one")
        yield* middle
        return yield* wait("go")
      })
    const b = yield* deploy(office, release(step("two")), release(changed(office)))
    yield* b.run(signal("go"))
    yield* Effect.sleep(40_000)
    expect(yield* b.run(stateOf())).toMatchObject({ status: "blocked", detail: expect.stringMatching(cause) })
    expect(JSON.stringify(yield* b.run(Effect.map(DurableActors.DurableActors, (node) => node.report())))).toContain(
      "is blocked"
    )
    yield* b.stop
    expect(yield* (yield* host("c", release(step("two")))).run(finish())).toBe("go")
    expect(log).toEqual(["one", "two"])
  })
}

story("an execution keeps its version, and is blocked while no host has it", function*(office) {
  const second = Job.annotate(ActorWorkflows.Version, 2)
  const [one, two] = [[Job, "one"], [second, "two"]].map(([workflow, text]) =>
    body(function*() {
      yield* wait("go")
      return text
    }, workflow)
  )
  const b = yield* deploy(office, one, two)
  yield* b.run(Effect.all([signal("go"), signal("go", "", "new")]))
  expect(yield* b.run(finish("new", second))).toBe("two")
  yield* Effect.sleep(11_000)
  expect((yield* b.run(stateOf())).detail).toMatch(/no version 1 of the workflow Job, only 2/)
  yield* b.stop
  expect(yield* (yield* office.host("c", [one, two])).run(finish("a", second))).toBe("one")
})

story("a patch applies only where no earlier run has passed", function*(office) {
  const release = (isPatched) =>
    body(function*() {
      const take = (name) => isPatched ? ActorWorkflows.patched(name) : Effect.succeed(false)
      const early = yield* take("early")
      yield* office.step(early ? "new" : "old")
      const atWait = yield* take("at the wait")
      yield* wait("go")
      const late = yield* take("late")
      yield* sleep("rest", "2 minutes")
      return [early, atWait, late].join()
    })
  const b = yield* deploy(office, release(false), release(true))
  const both = together(["a", "b"], (id) => Effect.andThen(signal("go", "", id), finish(id)))
  expect(yield* b.run(both)).toEqual(["false,false,true", "true,true,true"])
})

story("a rollback does not take the old path of a patch that has applied", function*({ host, log, step }) {
  const release = (isPatched) =>
    body(function*() {
      return yield* isPatched && (yield* ActorWorkflows.patched("approval")) ? wait("approved") : step("pay")
    })
  const a = yield* host("a", release(true))
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  yield* a.stop
  const b = yield* host("b", release(false))
  yield* b.run(signal("approved"))
  yield* Effect.sleep(15_000)
  expect(log).toEqual([])
  expect((yield* b.run(stateOf())).detail).toMatch(/has the patch "approval", which this release lacks/)
  yield* b.stop
  expect(yield* (yield* host("c", release(true))).run(finish())).toBe("approved")
})

story("a thousand signals need few replays, and a sleeping execution has no job", function*({ host }) {
  let runs = 0
  const a = yield* host(
    "a",
    body(function*() {
      runs++
      for (const n of range(1_000)) yield* wait(`${n}`)
      return "all"
    })
  )
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  expect(yield* a.run(Effect.map(DurableActors.DurableActors, (node) => node.figures().jobs))).toBe(0)
  yield* a.run(Effect.forEach(range(1_000), (n) => Effect.delay(signal(`${n}`), n < 30 ? 2_000 : 0)))
  expect(yield* a.run(finish())).toBe("all")
  expect(runs).toBeLessThan(10)
}, { maxTurns: 50_000_000 })

story("a full history blocks the execution until the limit is raised", function*({ host, log, logged, step }) {
  const layer = body(function*() {
    for (const n of range(30)) yield* step(`${n}`, Effect.succeed("x".repeat(100_000)))
    return "all"
  })
  const a = yield* host("a", layer, { engine: { maxHistoryEntries: 20 } })
  yield* a.run(start())
  yield* Effect.sleep(5_000)
  expect((yield* a.run(stateOf())).detail).toMatch(/20 entries \(maxHistoryEntries\)/)
  expect(logged(/is 80 % full/)).toHaveLength(1)
  yield* a.stop
  expect(yield* (yield* host("b", layer)).run(finish())).toBe("all")
  expect(log).toEqual(range(30).map(String))
})
