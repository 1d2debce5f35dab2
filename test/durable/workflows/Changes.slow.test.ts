/** Changed code repeats no work that has begun. It is blocked, until a deploy or an operator decides. */
import { Effect, Option } from "effect"
import { Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { call, notes, puppet } from "../actors/stage.js"
import {
  body,
  declare,
  finish,
  interrupt,
  Job,
  race,
  resume,
  signal,
  sleep,
  start,
  statusAfter,
  story,
  wait
} from "./office.js"

const Child = declare("Child")

story("a patch in a race is false where the old path has run", function*({ host, log, step }) {
  const old = Effect.andThen(step("old charge", Effect.sleep(700)), step("old mail"))
  const layerOf = (branch) =>
    body(function*() {
      return yield* race("r", [branch, wait("never")])
    })
  const a = yield* host("a", layerOf(old))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 300)
  const b = yield* host(
    "b",
    layerOf(Effect.flatMap(ActorWorkflows.patched("p"), (yes) => yes ? step("new charge") : old))
  )
  yield* b.run(finish())
  expect(log).toEqual(["old charge", "old mail"])
})

for (
  const [name, added] of Object.entries({
    "another patch": ActorWorkflows.patched("check"),
    "a plain sleep": Effect.sleep(1_000)
  })
) {
  story(`a patch behind ${name} is false where a lost run has passed it`, function*({ host, log, step }) {
    const old = step("old charge", Effect.sleep(60_000))
    const a = yield* host(
      "a",
      body(function*() {
        return yield* old
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.kill, 300)
    const b = yield* host(
      "b",
      body(function*() {
        yield* added
        return yield* (yield* ActorWorkflows.patched("card")) ? step("new charge") : old
      })
    )
    yield* b.run(finish())
    expect(log).toEqual(["old charge", "old charge"])
  })
}

story("a patch applies behind the activity of a lost run", function*({ host, log, step }) {
  const layer = body(function*() {
    yield* step("check", Effect.sleep(1_000))
    yield* sleep("nap", "2 minutes")
    return yield* step((yield* ActorWorkflows.patched("card")) ? "new charge" : "old charge")
  })
  const a = yield* host("a", layer)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 300))
  yield* (yield* host("b", layer)).run(finish())
  expect(log).toEqual(["check", "check", "new charge"])
})

story("an interrupted activity of a lost run finishes behind a new patch", function*({ host, log, step, undoable }) {
  const layerOf = (first) =>
    body(function*() {
      yield* first
      yield* undoable("charge", Effect.sleep(60_000))
      return yield* step("mail")
    })
  const a = yield* host("a", layerOf(Effect.void))
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 300)
  yield* a.kill
  const b = yield* host("b", layerOf(ActorWorkflows.patched("p")))
  expect([yield* b.run(finish()), log]).toEqual(["interrupted", ["charge", "charge", "undo charge"]])
})

story("a patch is false where the old path has started a child", function*({ host, log, step }) {
  const old = start("c", Child)
  const layersOf = (first) => [
    body(function*() {
      yield* first
      yield* sleep("nap", 2_000)
      return "done"
    }),
    body(function*() {
      return yield* step("old charge")
    }, Child)
  ]
  const a = yield* host("a", layersOf(old))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 500)
  const b = yield* host(
    "b",
    layersOf(Effect.flatMap(ActorWorkflows.patched("p"), (yes) => yes ? step("new charge") : old))
  )
  yield* b.run(finish())
  expect(log).toEqual(["old charge"])
})

story("a renamed activity of an open race blocks", function*({ host, log, step }) {
  const layerOf = (name) =>
    body(function*() {
      return yield* race("r", [Effect.andThen(step(name), wait("go")), wait("never")])
    })
  const a = yield* host("a", layerOf("charge"))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 2_000)
  const b = yield* host("b", layerOf("charge card"))
  yield* b.run(signal("go"))
  expect([yield* statusAfter(b, 12_000), log]).toEqual(["blocked", ["charge"]])
})

story("a replaced open child blocks", function*({ host, log, step }) {
  const layersOf = (id) => [
    body(function*() {
      return yield* Child.execute({ id })
    }),
    body(function*(own) {
      yield* step(`charge ${own}`)
      return yield* wait("go")
    }, Child)
  ]
  const a = yield* host("a", layersOf("old"))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 2_000)
  const b = yield* host("b", layersOf("new"))
  yield* b.run(signal("go", "go", "old", Child))
  expect([yield* statusAfter(b, 12_000), log]).toEqual(["blocked", ["charge old"]])
})

for (const isCompensation of [false, true]) {
  story(
    `a renamed ${isCompensation ? "compensation" : "activity"} that has called an actor blocks`,
    function*({ host, step }) {
      const Wallet = puppet("Wallet")
      const layerOf = (name) =>
        body(function*() {
          const pay = step(
            name,
            Effect.andThen(Effect.orDie(call(Wallet, "w", "note paid", { once: "pay" })), Effect.sleep(2_000))
          )
          if (!isCompensation) return yield* pay
          yield* Workflow.withCompensation(step("hold"), () => Effect.ignore(pay))
          return yield* Effect.fail("no")
        })
      const options = { actors: [Wallet], engine: { replayTimeout: 500 } }
      const a = yield* host("a", layerOf("refund"), options)
      yield* a.run(start())
      yield* Effect.delay(a.kill, 500)
      const b = yield* host("b", layerOf("release"), options)
      expect([yield* statusAfter(b, 15_000), yield* b.run(notes(Wallet, "w"))]).toEqual(["blocked", ["paid"]])
    }
  )
}

story(
  "a resume with force lets the body leave its recorded work aside, once",
  function*({ host, log, step, undoable }) {
    const layerOf = (...names) =>
      body(function*() {
        for (const name of names) yield* undoable(name)
        yield* wait("go")
        yield* undoable("last")
        yield* wait("end")
        return yield* Effect.fail("no")
      })
    const a = yield* host("a", layerOf("fraud", "hold"))
    yield* a.run(start())
    yield* Effect.delay(a.stop, 2_000)
    const b = yield* host("b", layerOf("hold"))
    yield* b.run(Effect.andThen(signal("go"), Effect.delay(resume(), 300)))
    expect(yield* statusAfter(b, 300)).toBe("blocked")
    yield* b.run(Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true })))
    expect([yield* statusAfter(b, 3_000), log]).toEqual(["waiting", ["fraud", "hold", "last"]])
    yield* b.stop
    const c = yield* host(
      "c",
      body(function*() {
        return yield* Effect.andThen(wait("go"), step("renamed"))
      })
    )
    yield* c.run(signal("end"))
    expect(yield* statusAfter(c, 1_000)).toBe("blocked")
    yield* c.stop
    const d = yield* host("d", layerOf("hold"))
    expect([yield* d.run(finish()), log.slice(3)]).toEqual(["failed: no", ["undo last", "undo hold"]])
  }
)

story("a renamed activity under a timeout blocks, and does not time out", function*({ host, log, step }) {
  const layerOf = (name) =>
    body(function*() {
      if (Option.isNone(yield* Effect.timeoutOption(step(name), 2_000))) return "not charged"
      yield* wait("go")
      return yield* step("ship")
    })
  const a = yield* host("a", layerOf("charge"))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 3_000)
  const b = yield* host("b", layerOf("charge card"))
  yield* b.run(signal("go"))
  expect([yield* statusAfter(b, 13_000), log]).toEqual([expect.stringMatching(/^blocked/), ["charge"]])
})

story("one force is enough for a race whose branches give another result", function*({ host, step, undoable }) {
  const layerOf = (text) =>
    body(function*() {
      yield* race("r", [Effect.as(undoable("hold"), text), wait("never")])
      yield* wait("x")
      yield* step("next")
      return yield* wait("y")
    })
  const a = yield* host("a", layerOf("old"))
  yield* a.run(start())
  yield* Effect.delay(a.stop, 3_000)
  const b = yield* host("b", layerOf("new"))
  yield* b.run(signal("x"))
  expect(yield* statusAfter(b, 1_000)).toMatch(/^blocked/)
  yield* b.run(Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true })))
  expect(yield* statusAfter(b, 5_000)).toBe("waiting")
  yield* b.run(signal("y"))
  expect(yield* statusAfter(b, 2_000)).toBe("succeeded")
})

for (const first of [["fraud", "hold"], ["hold"]]) {
  story(`a force excuses no later release, after ${first.join(" and ")}`, function*({ host, log, step }) {
    const layerOf = (...names) =>
      body(function*() {
        for (const name of names) yield* step(name)
        return yield* wait("go")
      })
    const options = { engine: { replayTimeout: 300, suspendAfter: 100 } }
    const a = yield* host("a", layerOf(...first), options)
    yield* a.run(start())
    yield* Effect.delay(a.stop, 1_000)
    const b = yield* host("b", [], options)
    const layer = (...names) => Effect.provide(Effect.sleep(1_000), layerOf(...names))
    const force = Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true }))
    yield* b.run(Effect.all([resume(), layer("other"), force, layer("hold")]))
    expect(yield* statusAfter(b, 1)).toBe("waiting")
    yield* b.run(Effect.all([signal("go"), layer("reserve")]))
    expect([yield* statusAfter(b, 1), log]).toEqual(["blocked", first])
  })
}

/** A host is killed during the first activity of the body, and the next host has other code. */
const afterLoss = function*({ host, undoable }, later) {
  const charge = undoable("charge", Effect.sleep(60_000))
  const layerOf = (f) =>
    body(function*() {
      yield* f(charge)
      return yield* wait("go")
    })
  const a = yield* host("a", layerOf((same) => same))
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 300))
  return { b: yield* host("b", layerOf(later)), earlier: layerOf((same) => same) }
}

story("an interruption during a new sleep still compensates the activity of a lost run", function*(office) {
  const { b } = yield* afterLoss(office, Effect.delay("30 days"))
  yield* Effect.delay(b.run(interrupt()), 8_000)
  expect([yield* b.run(finish()), office.log]).toEqual(["interrupted", ["charge", "charge", "undo charge"]])
})

for (
  const [change, later] of Object.entries({
    "renames it": ({ step }) => () => step("charge card"),
    "removes it": () => () => Effect.void,
    "moves it behind a short sleep": () => (charge) => Effect.andThen(sleep("nap", 1_000), charge),
    "moves it behind a durable sleep": () => (charge) => Effect.andThen(sleep("trial", "30 days"), charge),
    "moves it behind a signal": () => (charge) => Effect.andThen(wait("consent"), charge)
  })
) {
  story(`an activity of a lost run blocks a release that ${change}, and is compensated later`, function*(office) {
    const { b, earlier } = yield* afterLoss(office, later(office))
    yield* Effect.delay(b.run(interrupt()), 20_000)
    expect([yield* statusAfter(b, 1_000), office.log]).toEqual(["blocked", ["charge"]])
    yield* b.stop
    const c = yield* office.host("c", earlier)
    expect([yield* c.run(finish()), office.log]).toEqual(["interrupted", ["charge", "charge", "undo charge"]])
  })
}

story("after a loss during a sleep, an interruption begins no activity behind it", function*({ host, log, undoable }) {
  const layer = body(function*() {
    return yield* Effect.delay(undoable("charge"), 50_000)
  })
  const a = yield* host("a", layer)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 300))
  const b = yield* host("b", layer)
  yield* b.run(interrupt())
  expect([yield* b.run(finish()), log]).toEqual(["interrupted", []])
})
