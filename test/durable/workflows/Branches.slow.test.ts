/** What runs beside a wait, or in a race, survives a suspension. */
import { Cause, Deferred, Effect } from "effect"
import { Workflow } from "effect/workflow"
import { expect } from "vitest"
import { together } from "../actors/stage.js"
import {
  body,
  capturing,
  declare,
  finish,
  interrupt,
  Job,
  race,
  resume,
  signal,
  start,
  statusAfter,
  story,
  wait
} from "./office.js"

const Child = declare("Child")

for (const millis of [300, 3_000]) {
  story(`the winner of a race is compensated after ${millis} ms`, function*({ host, log, undoable }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* race("r", [undoable("hold"), wait("never")])
        yield* wait("go")
        return yield* Effect.fail("no")
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(signal("go")), millis)
    expect([yield* a.run(finish()), log]).toEqual(["failed: no", ["hold", "undo hold"]])
  })

  story(`a slow branch of an open race is compensated after ${millis} ms`, function*({ host, log, undoable }) {
    const a = yield* host(
      "a",
      body(function*() {
        return yield* race("r", [Effect.andThen(Effect.delay(undoable("hold"), 50), wait("one")), wait("two")])
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(interrupt()), millis)
    expect([yield* a.run(finish()), log]).toEqual(["interrupted", ["hold", "undo hold"]])
  })
}

story("an activity that works beside a wait is not suspended", function*({ host, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      return yield* step("work", Effect.race(Effect.sleep(3_000), wait("cancel")))
    })
  )
  yield* a.run(start())
  expect(yield* statusAfter(a, 8_000)).toEqual("succeeded")
})

story("a timeout inside an activity ends its wait for a child", function*({ host, step }) {
  const a = yield* host("a", [
    body(function*() {
      return yield* step(
        "ask",
        Effect.catch(Effect.timeout(Child.execute({ id: "c" }), 3_000), () => Effect.succeed("late"))
      )
    }),
    body(function*() {
      return yield* wait("never")
    }, Child)
  ])
  yield* a.run(start())
  expect(yield* statusAfter(a, 8_000)).toEqual("succeeded")
})

story("an asynchronous branch of a durable race can win", function*({ host }) {
  const answer = yield* Deferred.make()
  const a = yield* host(
    "a",
    body(function*() {
      return yield* race("r", [Deferred.await(answer), wait("never")])
    })
  )
  yield* a.run(start())
  yield* Effect.delay(Deferred.succeed(answer, "yes"), 3_000)
  expect(yield* statusAfter(a, 3_000)).toEqual("succeeded")
})

for (const isDeployed of [false, true]) {
  story(`a short pause beside a wait ends, deploy ${isDeployed}`, function*({ host, log, step }) {
    const layer = body(function*() {
      return (yield* together([wait("reply"), Effect.delay(step("request"), 800)], (one) => one))[0]
    })
    let node = yield* host("a", layer)
    yield* node.run(start())
    if (isDeployed) {
      yield* Effect.delay(node.stop, 200)
      node = yield* host("b", layer)
    }
    expect([yield* statusAfter(node, 12_000), log]).toEqual(["waiting", ["request"]])
  })
}

story(
  "a race in a race keeps its compensations, and one without any may change",
  function*({ host, log, step, undoable }) {
    const layerOf = (name) =>
      body(function*() {
        yield* race("outer", [
          Effect.andThen(race("plain", [step(name), wait("never")]), race("inner", [undoable("hold")]))
        ])
        yield* wait("go")
        return yield* Effect.fail("no")
      })
    const a = yield* host("a", layerOf("look"))
    yield* a.run(start())
    yield* Effect.delay(a.stop, 3_000)
    const b = yield* host("b", layerOf("look again"))
    yield* b.run(signal("go"))
    expect([yield* b.run(finish()), log]).toEqual(["failed: no", ["look", "hold", "undo hold"]])
  }
)

story("a race does not keep a defect", function*({ host }) {
  const Raw = declare("Raw")
  let runs = 0
  const a = yield* host(
    "a",
    body(function*() {
      return yield* race("r", [Effect.suspend(() => ++runs === 1 ? Effect.die("bug") : Effect.succeed("well"))])
    }, Raw)
  )
  yield* a.run(start("a", Raw))
  expect(yield* statusAfter(a, 2_000, "a", Raw)).toBe("succeeded")
}, { crashes: true })

const daemon = (effect) => Effect.asVoid(Effect.forkDetach(Effect.interruptible(effect)))

for (const millis of [300, 3_000]) {
  story(
    `a fiber that an activity has started signals its execution after ${millis} ms`,
    function*({ host, log, step }) {
      const a = yield* host(
        "a",
        body(function*() {
          const answer = Effect.map(Effect.exit(signal("done")), ({ _tag }) => log.push(_tag))
          yield* step("submit", daemon(Effect.delay(answer, millis)))
          return yield* wait("done")
        })
      )
      yield* a.run(start())
      expect([yield* statusAfter(a, 6_000), log]).toEqual(["succeeded", ["submit", "Success"]])
    }
  )
}

story("a fiber that outlives its execution can start another", function*({ host, log, step }) {
  const a = yield* host("a", [
    body(function*() {
      return yield* step("submit", daemon(Effect.delay(start("c", Child), 500)))
    }),
    body(function*() {
      return yield* step("child")
    }, Child)
  ])
  yield* a.run(finish())
  yield* Effect.sleep(2_000)
  expect(log).toEqual(["submit", "child"])
})

story("a fiber that the body has started signals its execution after a delay", function*({ host }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* daemon(Effect.delay(signal("done"), 3_000))
      return yield* wait("done")
    })
  )
  yield* a.run(start())
  expect(yield* statusAfter(a, 4_000)).toBe("succeeded")
})

story("a failure of the body that suspends runs no activity of a finalizer", function*({ host, log, step }) {
  const Patient = declare("Patient").annotate(Workflow.SuspendOnFailure, true)
  let isDown = true
  const a = yield* host(
    "a",
    body(function*() {
      yield* Effect.acquireRelease(step("lock"), () => Effect.ignore(step("unlock")))
      if (isDown) return yield* Effect.fail("bug")
      return yield* step("work")
    }, Patient)
  )
  yield* a.run(start("a", Patient))
  yield* Effect.sleep(500)
  isDown = false
  yield* a.run(resume("a", Patient))
  expect([yield* statusAfter(a, 1_000, "a", Patient), log]).toEqual(["succeeded", ["lock", "work", "unlock"]])
})

story("a suspension in a compensation runs no earlier one", function*({ host, log, step }) {
  const a = yield* host(
    "a",
    body(function*() {
      yield* Workflow.withCompensation(step("lock"), () => Effect.sync(() => log.push("unlock")))
      yield* Workflow.withCompensation(step("pay"), () => Effect.ignore(Effect.andThen(wait("ok"), step("refund"))))
      return yield* Effect.fail("no")
    })
  )
  yield* a.run(start())
  yield* Effect.delay(a.run(signal("ok")), 3_000)
  yield* a.run(finish())
  expect(log).toEqual(["lock", "pay", "refund", "unlock"])
})

for (const pause of [0, 5_000]) {
  story(
    `an uninterruptible loser of a race is compensated after ${pause} ms`,
    function*({ host, log, step, undoable }) {
      const a = yield* host(
        "a",
        body(function*() {
          yield* race("r", [
            Effect.uninterruptible(undoable("hold", Effect.sleep(500))),
            step("quick", Effect.sleep(100))
          ])
          return yield* Effect.flatMap(wait("no"), Effect.fail)
        })
      )
      yield* a.run(start())
      yield* Effect.delay(a.run(signal("no")), 800 + pause)
      yield* statusAfter(a, 2_000)
      expect(log).toContain("undo hold")
    }
  )

  story(`what the winner of a race has acquired is released after ${pause} ms`, function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* race("r", [Effect.acquireRelease(step("lock"), () => Effect.ignore(step("unlock"))), wait("never")])
        return yield* wait("go")
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(signal("go")), 300 + pause)
    expect([yield* statusAfter(a, 2_000), log]).toEqual(["succeeded", ["lock", "unlock"]])
  })
}

for (const pause of [0, 5_000]) {
  story(
    `an uninterruptible loser of a race is compensated after ${pause} ms`,
    function*({ host, log, step, undoable }) {
      const a = yield* host(
        "a",
        body(function*() {
          yield* race("r", [
            Effect.uninterruptible(undoable("hold", Effect.sleep(500))),
            step("quick", Effect.sleep(100))
          ])
          return yield* Effect.flatMap(wait("no"), Effect.fail)
        })
      )
      yield* a.run(start())
      yield* Effect.delay(a.run(signal("no")), 800 + pause)
      yield* statusAfter(a, 2_000)
      expect(log).toContain("undo hold")
    }
  )

  story(`what the winner of a race has acquired is released after ${pause} ms`, function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        yield* race("r", [Effect.acquireRelease(step("lock"), () => Effect.ignore(step("unlock"))), wait("never")])
        return yield* wait("go")
      })
    )
    yield* a.run(start())
    yield* Effect.delay(a.run(signal("go")), 300 + pause)
    expect([yield* statusAfter(a, 2_000), log]).toEqual(["succeeded", ["lock", "unlock"]])
  })
}

const rivals = {
  "a failing sibling": (one, step) => together([one, step("bad", Effect.delay(Effect.fail("no"), 100))], (x) => x),
  "a timeout": (one) => Effect.timeout(one, 100),
  "a plain race": (one, step) => Effect.race(one, step("quick", Effect.sleep(100)))
}

for (const [name, rival] of Object.entries(rivals)) {
  story(
    `an uninterruptible step is finished and compensated beside ${name}`,
    function*({ host, log, step, undoable }) {
      const work = Effect.andThen(Effect.sleep(500), Effect.sync(() => log.push("held")))
      const a = yield* host(
        "a",
        body(function*() {
          yield* Effect.ignore(rival(Effect.uninterruptible(undoable("hold", work)), step))
          return yield* Effect.flatMap(wait("no"), Effect.fail)
        })
      )
      yield* a.run(start())
      yield* Effect.delay(a.run(signal("no")), 3_000)
      yield* statusAfter(a, 1_000)
      expect(log.filter((one) => /h[eo]ld/.test(one))).toEqual(["hold", "held", "undo hold"])
    }
  )
}

story(
  "a finalizer's activity is finished although its branch is interrupted meanwhile",
  function*({ host, log, step }) {
    const a = yield* host(
      "a",
      body(function*() {
        const unlock = step("unlock", Effect.andThen(Effect.sleep(500), Effect.sync(() => log.push("unlocked"))))
        yield* Effect.ignore(Effect.timeout(Effect.ensuring(step("work"), Effect.ignore(unlock)), 100))
        return yield* step("end", Effect.sleep(1_000))
      })
    )
    yield* a.run(start())
    expect([yield* statusAfter(a, 3_000), log]).toEqual(["succeeded", expect.arrayContaining(["unlocked"])])
  }
)

story("a handler gets the same defect of a race in a replay", function*({ host }) {
  const seen = []
  const a = yield* host(
    "a",
    body(function*() {
      const dying = race("r", [Effect.suspend(() => Effect.die(Object.assign(new Error("bug"), { code: 7 })))])
      yield* Effect.catchCause(dying, (cause) => Effect.sync(() => seen.push(Cause.squash(cause).code)))
      return yield* wait("go")
    }, capturing(Job))
  )
  yield* a.run(Effect.all([start(), Effect.delay(signal("go"), 3_000), finish()]))
  expect(seen).toEqual([7, 7])
}, { crashes: true })
