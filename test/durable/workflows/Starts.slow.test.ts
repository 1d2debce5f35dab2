/** The history knows which activities are under way. That must neither revive one that was cut off, nor block unchanged code. */
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { call, puppet, range, together } from "../actors/stage.js"
import { body, declare, interrupt, Job, race, resume, signal, start, stateOf, story, timed, wait } from "./office.js"

const look = (node, millis, workflow = Job) =>
  Effect.map(
    Effect.delay(node.run(stateOf("a", workflow)), millis),
    (s) => `${s.status} ${s.detail.slice(0, 130)}`.trim()
  )
const lines = (node) =>
  node.run(Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.describe(Job, id))).pipe(
    Effect.map((d) => d.timeline.items.filter((i) => i.kind === "activity").map((i) => `${i.name} ${i.outcome}`))
  )

story("an interruption ends a retry around a timeout", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* step("charge", Effect.sleep(60_000)).pipe(Effect.timeout(5_000), Effect.eventually)
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 1_000)
  const seen = [yield* look(a, 120_000), log.length]
  yield* a.kill
  expect(seen).toEqual(["interrupted", 1])
})

story("an activity that was cut off earlier does not begin after an interruption", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const charge = step("charge", Effect.suspend(() => Effect.sleep(log.length === 1 ? 60_000 : 10)))
      return yield* timed(charge, 1_000, Effect.andThen(step("check", Effect.sleep(5_000)), charge))
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 3_000)
  expect([yield* look(a, 30_000), log]).toEqual(["interrupted", ["charge", "check"]])
})

story("a patch inside a lost activity is false", function*({ host, log, step }) {
  const layerOf = (pay) =>
    body(function*() {
      return yield* step("pay", Effect.andThen(pay, Effect.sleep(10_000)))
    })
  const a = yield* host("a", layerOf(step("old charge")))
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 500))
  const b = yield* host(
    "b",
    layerOf(Effect.flatMap(ActorWorkflows.patched("p"), (yes) => step(yes ? "new charge" : "old charge")))
  )
  expect([yield* look(b, 60_000), log]).toEqual(["succeeded", ["pay", "old charge", "pay"]])
})

const Careful = declare("Careful").annotate(Workflow.SuspendOnFailure, true)
for (const how of ["patch", "plain"]) {
  story(`a suspended execution is repaired by a step before the failed one: ${how}`, function*({ host, log, step }) {
    const layerOf = (first) =>
      body(function*() {
        yield* first
        return yield* step(
          "charge",
          Effect.suspend(() => log.includes("login") ? Effect.void : Effect.fail("no token"))
        )
      }, Careful)
    const a = yield* host("a", layerOf(Effect.void))
    yield* Effect.andThen(a.run(start("a", Careful)), Effect.delay(a.stop, 3_000))
    const b = yield* host(
      "b",
      layerOf(
        how === "plain"
          ? step("login")
          : Effect.flatMap(ActorWorkflows.patched("p"), (yes) => yes ? step("login") : Effect.void)
      )
    )
    yield* b.run(resume("a", Careful))
    expect([yield* look(b, 30_000, Careful), log]).toEqual(["succeeded", ["charge", "login", "charge"]])
  })
}

story("a durable race that a callback has won is not replayed", function*({ host, log, step, undoable }) {
  let calls = 0
  const layer = body(function*() {
    const callback = Effect.clockWith(() =>
      Effect.callback((go) => void listeners.push(() => go(Effect.succeed(`pushed ${++calls}`))))
    )
    yield* together([race("r", [step("poll", Effect.sleep(60_000)), callback]), undoable("hold")], (one) => one)
    return yield* wait("go")
  })
  const listeners = []
  const a = yield* host("a", layer)
  yield* a.run(start())
  yield* Effect.sleep(500)
  listeners.pop()()
  const first = yield* look(a, 20_000)
  yield* a.run(signal("go"))
  expect([first, yield* look(a, 60_000), log.toSorted()]).toEqual(["waiting", "succeeded", ["hold", "poll"]])
})

story("an interruption ends a full history after a loss", function*({ host, log, step, undoable }) {
  const layer = body(function*() {
    yield* together(
      [undoable("charge", Effect.sleep(20_000)), step("big", Effect.succeed("x".repeat(3_000)))],
      (one) => one
    )
    return yield* wait("go")
  })
  const options = { engine: { maxHistoryBytes: 3_000 } }
  const a = yield* host("a", layer, options)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 500))
  const b = yield* host("b", layer, options)
  yield* Effect.delay(b.run(interrupt()), 20_000)
  expect([yield* look(b, 60_000), log.toSorted()]).toEqual(["interrupted", ["big", "charge", "charge", "undo charge"]])
})

for (const [max, kills] of [[30, true], [30, false], [500, true]]) {
  story(
    `40 parallel activities under a limit of ${max} are compensated${kills ? " after a kill" : ""}`,
    function*({ host, log, undoable }) {
      const layer = body(function*() {
        yield* together(range(40), (n) => undoable(`s${n}`, Effect.sleep(20_000)))
        return yield* wait("go")
      })
      const options = { engine: { maxHistoryEntries: max } }
      let a = yield* host("a", layer, options)
      yield* Effect.andThen(a.run(start()), Effect.delay(a.run(interrupt()), 500))
      if (kills) {
        yield* a.kill
        a = yield* host("b", layer, options)
      }
      const status = yield* look(a, 60_000)
      const undone = log.filter((x) => x.startsWith("undo")).length
      expect([status, new Set(log).size - undone]).toEqual(["interrupted", undone])
    }
  )
}

story("starts alone do not use up the room of compensations", function*({ host, log, step, undoable }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* undoable("hold")
      yield* together(range(120), (n) => step(`s${n}`))
      return yield* wait("go")
    }),
    { engine: { maxHistoryBytes: 4_000 } }
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(interrupt()), 5_000)
  expect([yield* look(a, 20_000), log.at(-1)]).toEqual(["interrupted", "undo hold"])
})

story("an unreadable signal does not hide a lost activity", function*({ host, log, undoable }) {
  const layerOf = (success) =>
    body(function*() {
      yield* together([
        undoable("charge", Effect.sleep(60_000)),
        DurableDeferred.await(DurableDeferred.make("n", { success, error: Schema.String }))
      ], (one) => one)
      return "done"
    })
  const layer = layerOf(Schema.Number)
  const a = yield* host("a", layer)
  yield* Effect.andThen(a.run(start()), Effect.delay(a.run(signal("n")), 500))
  yield* Effect.delay(a.kill, 500)
  const b = yield* host("b", layer)
  const first = yield* look(b, 100_000)
  yield* b.run(interrupt())
  expect([first, yield* look(b, 100_000), log]).toEqual([expect.stringMatching(/^blocked/), "interrupted", [
    "charge",
    "charge",
    "undo charge"
  ]])
})

story("a timeline does not show losers as running", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* timed(step("slow", Effect.never), 1_000, Effect.void)
      yield* Effect.race(wait("early"), step("never begun"))
      return yield* wait("go")
    })
  )
  yield* a.run(Effect.andThen(start(), signal("early")))
  expect([yield* look(a, 60_000), log, yield* lines(a)]).toEqual(["waiting", ["slow"], []])
})

story("an activity of an ended race that runs again is protected", function*({ host, log, step, undoable }) {
  const layerOf = (name) =>
    body(function*() {
      yield* race("r", [step("charge", Effect.sleep(60_000)), wait("skip")])
      yield* undoable(name, Effect.sleep(60_000))
      return yield* wait("go")
    })
  const a = yield* host("a", layerOf("charge"))
  yield* Effect.andThen(a.run(start()), Effect.delay(a.run(signal("skip")), 500))
  yield* Effect.delay(a.kill, 500)
  const b = yield* host("b", layerOf("charge card"))
  expect([yield* look(b, 100_000), log]).toEqual([expect.stringMatching(/^blocked/), ["charge", "charge"]])
})

story("a hedged activity that has lost blocks no unchanged code", function*({ host, log, step }) {
  const listeners = []
  let isWarm = false
  const lookup = Effect.suspend(() =>
    isWarm ? Effect.void : Effect.callback((go) => void listeners.push(() => go(Effect.void)))
  )
  const a = yield* host(
    "a",
    body(function*() {
      yield* Effect.race(lookup, Effect.delay(step("fetch", Effect.sleep(60_000)), 100))
      yield* step("use")
      return yield* wait("go")
    })
  )
  yield* a.run(start())
  yield* Effect.sleep(500)
  isWarm = true
  listeners.pop()()
  yield* Effect.delay(a.run(signal("go")), 20_000)
  expect([yield* look(a, 60_000), log]).toEqual(["succeeded", ["fetch", "use"]])
})

for (const how of ["stop", "kill"]) {
  story(`${how} around the start, then an interruption`, function*({ host, log, undoable }) {
    const seen = []
    const layer = body(function*(id) {
      yield* wait("go")
      yield* undoable(`charge ${id}`, Effect.sleep(100))
      return yield* wait("end")
    })
    let a = yield* host("h", layer)
    for (const ms of [1, 3, 5, 7]) {
      const id = `${ms}`
      yield* a.run(Effect.andThen(start(id), Effect.delay(signal("go", "go", id), 200)))
      yield* Effect.sleep(ms - 1)
      yield* a.run(Effect.forkDetach(interrupt(id)))
      yield* a[how]
      a = yield* host(`h${ms}`, layer)
      yield* a.run(interrupt(id))
      yield* Effect.sleep(15_000)
      const own = log.filter((x) => x.endsWith(` ${id}`))
      seen.push([(yield* a.run(stateOf(id))).status, own.length === 0 || own.at(-1).startsWith("undo")])
    }
    expect(seen).toEqual(seen.map(() => ["interrupted", true]))
  })
}

story("a patch in a finalizer of a success is false after a loss", function*({ host, log }) {
  const Notes = puppet("Notes", { tap: (_, text) => (log.push(text), text) })
  const layerOf = (which) =>
    body(function*() {
      yield* Workflow.addFinalizer(() =>
        Effect.flatMap(
          which,
          (yes) =>
            Effect.andThen(
              Effect.orDie(call(Notes, "n", yes ? "tap new" : "tap old", { once: "tap" })),
              Effect.sleep(10_000)
            )
        )
      )
      return "done"
    })
  const a = yield* host("a", layerOf(Effect.succeed(false)), { actors: [Notes] })
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 500))
  const b = yield* host("b", layerOf(ActorWorkflows.patched("p")), { actors: [Notes] })
  expect([yield* look(b, 60_000), log]).toEqual(["succeeded", ["old"]])
})

for (const how of ["kill", "stop"]) {
  story(`the second try of an activity is compensated after a ${how}`, function*({ host, log, undoable }) {
    const layer = body(function*() {
      const work = Effect.suspend(() => Effect.sleep(log.length === 1 ? 600_000 : 50_000))
      yield* undoable("charge", work).pipe(Effect.timeout(55_000), Effect.retry({ times: 3 }), Effect.orDie)
      return yield* wait("go")
    })
    const a = yield* host("a", layer)
    yield* Effect.all([a.run(start()), Effect.delay(a.run(interrupt()), 56_000), a[how]])
    expect([yield* look(yield* host("b", layer), 120_000), log.at(-1)]).toEqual(["interrupted", "undo charge"])
  })

  story(`a branch that takes over the name of a loser is compensated after a ${how}`, function*(office) {
    const { host, log, step, undoable } = office
    const layer = body(function*() {
      const loser = race("r", [step("charge", Effect.sleep(50_000)), wait("skip")])
      yield* together([loser, Effect.delay(undoable("charge", Effect.sleep(50_000)), 100)], (one) => one)
      return yield* wait("go")
    })
    const a = yield* host("a", layer)
    yield* a.run(Effect.all([start(), Effect.delay(signal("skip"), 500), Effect.delay(interrupt(), 500)]))
    yield* a[how]
    expect([yield* look(yield* host("b", layer), 120_000), log.at(-1)]).toEqual(["interrupted", "undo charge"])
  })
}

story("a release that renames a running second try is blocked", function*({ host, log, step }) {
  const layerOf = (name) =>
    body(function*() {
      return yield* timed(step("charge", Effect.sleep(50_000)), 1_000, step(name, Effect.sleep(50_000)))
    })
  const a = yield* host("a", layerOf("charge"))
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 3_000))
  const b = yield* host("b", layerOf("charge card"))
  expect([yield* look(b, 120_000), log]).toEqual([expect.stringMatching(/^blocked/), ["charge", "charge"]])
})

const Raw = declare("Raw").annotate(Workflow.CaptureDefects, false)

story("an activity that dies again and again does not fill the history", function*({ host, step }) {
  const layer = body(function*() {
    return yield* step("charge", Effect.die("down"))
  }, Raw)
  const a = yield* host("a", layer)
  yield* a.run(start("a", Raw))
  expect(yield* Effect.delay(a.run(stateOf("a", Raw)), 60_000)).toMatchObject({ status: "running", length: 2 })
  yield* a.kill
}, { crashes: true })

for (const workflow of [Raw, Careful]) {
  story(
    `a patch is false in an activity that has died before, in ${workflow === Raw ? "a crash" : "a suspension"}`,
    function*(office) {
      const { host, log, step } = office
      const layerOf = (pay, end) =>
        body(function*() {
          return yield* step("pay", Effect.andThen(pay, end))
        }, workflow)
      const a = yield* host("a", layerOf(step("old charge"), Effect.die("bug")))
      yield* Effect.andThen(a.run(start("a", workflow)), Effect.delay(a.stop, 3_000))
      const charge = Effect.flatMap(ActorWorkflows.patched("p"), (yes) => step(yes ? "new charge" : "old charge"))
      const b = yield* host("b", layerOf(charge, Effect.void))
      yield* b.run(resume("a", workflow))
      expect([yield* look(b, 120_000, workflow), log.filter((one) => one !== "pay")]).toEqual(["succeeded", [
        "old charge"
      ]])
    },
    { crashes: true }
  )
}

story("a force closes the starts that it leaves aside", function*({ host, log, step, undoable }) {
  const layerOf = (name) =>
    body(function*() {
      yield* undoable(name, Effect.sleep(5_000))
      return yield* step("ask", wait("go"))
    })
  const a = yield* host("a", layerOf("charge"))
  yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 500))
  const b = yield* host("b", layerOf("card"))
  expect(yield* look(b, 60_000)).toMatch(/^blocked/)
  yield* b.run(Effect.flatMap(Job.executionId({ id: "a" }), (id) => ActorWorkflows.resume(Job, id, { force: true })))
  yield* Effect.delay(b.run(interrupt()), 60_000)
  expect([yield* look(b, 60_000), log]).toEqual(["interrupted", ["charge", "card", "ask", "undo card"]])
})

story("a race that begins again in each round of a loop is replayed", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      const ask = (n) => race("answer", [step(`ask ${n}`, wait("yes")), wait("cancel")])
      for (const n of range(3)) if ((yield* race(`round ${n}`, [ask(n), wait(`remind ${n}`)])) !== `remind ${n}`) break
      return "done"
    })
  )
  yield* a.run(
    Effect.all([start(), Effect.delay(signal("remind 0", "remind 0"), 500), Effect.delay(signal("yes"), 60_000)])
  )
  expect(yield* look(a, 60_000)).toBe("succeeded")
})

for (const place of ["a compensation", "a retry"]) {
  story(`${place} may use the name of a branch that a replay does not reach`, function*({ host, log, step }) {
    let isReplay = false
    const release = step("release", Effect.sleep(5_000))
    const layer = body(function*() {
      if (place !== "a retry") yield* Workflow.withCompensation(step("hold"), () => Effect.ignore(release))
      // a promise delays this branch
      const slow = Effect.suspend(() => isReplay ? Effect.never : release)
      const both = Effect.raceFirst(slow, step("check", Effect.delay(Effect.fail("no"), 500)))
      const round = Effect.flatMap(Activity.CurrentAttempt, (n) => n === 1 ? both : release)
      return yield* place === "a retry" ? Activity.retry(round, { times: 1 }) : Effect.as(both, "")
    })
    const a = yield* host("a", layer)
    yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 1_000))
    isReplay = true
    expect(yield* look(yield* host("b", layer), 60_000)).toBe(place === "a retry" ? "succeeded" : "failed no")
    expect(log.filter((one) => one === "release")).toHaveLength(3)
  })
}
