/** An interruption takes effect wherever the body is, and loses no compensation. */
import { Effect, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { expect } from "vitest"
import { range, together } from "../actors/stage.js"
import {
  body,
  declare,
  finish,
  interrupt,
  race,
  signal,
  sleep,
  start,
  statusAfter,
  story,
  timed,
  wait
} from "./office.js"

const Child = declare("Child")

story("no activity of a race begins after an interruption", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const steps = Effect.as(Effect.forEach(range(4), (n) => step(`s${n}`, Effect.sleep(500))), "all")
      return yield* race("r", [steps, wait("never")])
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 250)
  expect([yield* a.run(finish()), log]).toEqual(["interrupted", ["s0"]])
})

story("no activity begins after an interruption during a plain pause", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* step("check")
      yield* Effect.sleep(2_000)
      return yield* step("charge")
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 300)
  expect([yield* a.run(finish()), log]).toEqual(["interrupted", ["check"]])
})

story("no activity begins after an interruption during a short sleep", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* sleep("cooling off", 2_000)
      return yield* step("charge")
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 300)
  expect([yield* a.run(finish()), log]).toEqual(["interrupted", []])
})

story("an interruption ends a short sleep", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* sleep("nap", 8_000)
      return "slept"
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 300)
  expect([yield* statusAfter(a, 2_000), yield* a.run(finish())]).toEqual(["interrupted", "interrupted"])
})

for (const isKilled of [false, true]) {
  story(
    `an activity that has got its signal ends after an interruption, kill ${isKilled}`,
    function*({ host, log, undoable }) {
      const layer = body(function*() {
        const pay = Effect.andThen(Effect.sync(() => log.push("paid")), Effect.sleep(2_000))
        yield* undoable("pay", Effect.andThen(wait("go"), pay))
        return yield* wait("never")
      })
      let node = yield* host("a", layer)
      yield* node.run(start())
      yield* Effect.delay(node.run(signal("go")), 300)
      yield* Effect.delay(node.run(interrupt()), 300)
      if (isKilled) {
        yield* Effect.delay(node.kill, 300)
        node = yield* host("b", layer)
      }
      expect([yield* node.run(finish()), [...new Set(log)]]).toEqual(["interrupted", ["pay", "paid", "undo pay"]])
    }
  )
}

story(
  "an activity that always dies can be interrupted",
  function*({ host, log, step, undoable }) {
    const Raw = declare("Raw")
    const a = yield* host(
      "a",
      body(function*() {
        yield* undoable("hold")
        return yield* step("bug", Effect.die("bug"))
      }, Raw)
    )
    yield* a.run(start("a", Raw))
    yield* Effect.delay(a.run(interrupt("a", Raw)), 300)
    expect([yield* statusAfter(a, 7_000, "a", Raw), log.includes("undo hold")]).toEqual(["interrupted", true])
  },
  { crashes: true }
)

story(
  "a parent whose child is interrupted fails, and ends its other children",
  function*({ host }) {
    const a = yield* host("a", [
      body(function*() {
        return (yield* together(["x", "y"], (id) => Child.execute({ id })))[0]
      }),
      body(function*() {
        return yield* wait("never")
      }, Child)
    ])
    yield* a.run(start())
    yield* Effect.delay(a.run(interrupt("x", Child)), 300)
    expect([yield* statusAfter(a, 500), yield* statusAfter(a, 1, "y", Child)]).toEqual(["failed", "interrupted"])
  },
  { crashes: true }
)

story("an interruption ends an execution that a signal has blocked", function*({ host, log, undoable }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* undoable("hold")
      return String(yield* DurableDeferred.await(DurableDeferred.make("amount", { success: Schema.Int })))
    })
  )
  yield* a.run(Effect.andThen(start(), signal("amount", "much")))
  expect(yield* statusAfter(a, 500)).toBe("blocked")
  yield* a.run(interrupt())
  expect([yield* statusAfter(a, 500), log]).toEqual(["interrupted", ["hold", "undo hold"]])
})

story(
  "a compensation that awaits a promise ends, after an interruption has overruled a block",
  function*({ host, log }) {
    let release
    const slow = Effect.callback((resume) => void (release = () => resume(Effect.void)))
    const a = yield* host(
      "a",
      body(function*() {
        yield* Workflow.addFinalizer(() => Effect.map(slow, () => void log.push("undone")))
        return String(yield* DurableDeferred.await(DurableDeferred.make("amount", { success: Schema.Int })))
      })
    )
    yield* a.run(Effect.andThen(start(), signal("amount", "much")))
    expect(yield* statusAfter(a, 500)).toBe("blocked")
    yield* a.run(interrupt())
    expect(yield* statusAfter(a, 5_000)).toBe("running")
    release()
    expect([yield* statusAfter(a, 500), log]).toEqual(["interrupted", ["undone"]])
  }
)

story(
  "the timeout of a hanging activity still fires after an interruption",
  function*({ host, log, step, undoable }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* undoable("hold")
        return yield* timed(step("call", Effect.never), 2_000, Effect.fail("late"))
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(interrupt()), 500)
    expect([yield* statusAfter(a, 20_000), log]).toEqual(["interrupted", ["hold", "call", "undo hold"]])
  }
)

story("an interruption waits for an activity that works beside a wait", function*({ host, log, undoable }) {
  const a = yield* host(
    "a",
    body(function*() {
      const pay = Effect.andThen(Effect.sleep(1_000), Effect.sync(() => log.push("paid")))
      yield* undoable("pay", Effect.race(wait("abort"), pay))
      return yield* wait("go")
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 300)
  expect([yield* statusAfter(a, 3_000), log]).toEqual(["interrupted", ["pay", "paid", "undo pay"]])
})

story("a child that two parents await ends only with the second of them", function*({ host }) {
  const a = yield* host("a", [
    body(function*() {
      return yield* Child.execute({ id: "c" })
    }),
    body(function*() {
      return yield* wait("never")
    }, Child)
  ])
  yield* a.run(Effect.all([start("x"), start("y"), Effect.delay(interrupt("x"), 300)]))
  const statuses = () => Effect.all([statusAfter(a, 300, "x"), statusAfter(a, 1, "y"), statusAfter(a, 1, "c", Child)])
  expect(yield* statuses()).toEqual(["interrupted", "waiting", "waiting"])
  yield* a.run(interrupt("y"))
  expect(yield* statuses()).toEqual(["interrupted", "interrupted", "interrupted"])
})
