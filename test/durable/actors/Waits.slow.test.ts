import { Effect, Latch } from "effect"
import { describe, expect } from "vitest"
import { call, deadLetters, message, metric, notes, post, puppet, story, work } from "./stage.js"

describe("stepTimeout", () => {
  story("interrupts a handler, whose step then changes nothing, and the actor continues", function*({ host }) {
    let isInterrupted = false
    const Slow = puppet("Slow", {
      stall: (self) => {
        self.send(Slow, "x", message("note sent"))
        return Effect.onInterrupt(Effect.never, () => Effect.sync(() => isInterrupted = true))
      }
    })
    const a = yield* host("a", [Slow], { stepTimeout: 1_000 })
    expect(yield* Effect.flip(a.run(call(Slow, "x", "stall")))).toMatchObject({
      _tag: "StepFailed",
      detail: expect.stringMatching(/more than 1000 ms \(stepTimeout\)/)
    })
    expect(isInterrupted).toBe(true)
    expect(yield* Effect.delay(a.run(notes(Slow, "x")), 100)).toEqual([])
  })

  story("ends a step that hangs in an acquire, and releases the resource if it still arrives", function*({ host }) {
    let isReleased = false
    const Slow = puppet(
      "Slow",
      { connect: () => Effect.acquireRelease(Effect.sleep(20_000), () => Effect.sync(() => isReleased = true)) },
      { stepTimeout: 1_000 }
    )
    const a = yield* host("a", [Slow])
    expect(yield* Effect.flip(a.run(call(Slow, "x", "connect")))).toMatchObject({ _tag: "StepFailed" })
    expect(yield* a.run(call(Slow, "x", "note next"))).toBe("next")
    yield* Effect.sleep(20_000)
    expect(isReleased).toBe(true)
  })

  story("ends the wait for a finalizer of a failed step", function*({ host }) {
    const Slow = puppet(
      "Slow",
      { fail: () => Effect.andThen(Effect.addFinalizer(() => Effect.never), Effect.fail("no")) },
      { stepTimeout: 1_000 }
    )
    const a = yield* host("a", [Slow])
    expect(yield* Effect.flip(a.run(call(Slow, "x", "fail")))).toBe("no")
    expect(yield* a.run(call(Slow, "x", "note next"))).toBe("next")
  })

  story("of a type replaces that of the layer", function*({ host }) {
    const Patient = puppet("Patient", { take: () => Effect.as(Effect.sleep(2_000), "done") }, { stepTimeout: 3_000 })
    const a = yield* host("a", [Patient], { stepTimeout: 1_000 })
    expect(yield* a.run(call(Patient, "x", "take"))).toBe("done")
  })

  story("makes a told message a dead letter after its attempts", function*({ host }) {
    let runs = 0
    const Slow = puppet("Slow", { stall: () => (runs++, Effect.never) }, { stepTimeout: 100 })
    const a = yield* host("a", [Slow])
    yield* a.run(post(Slow, "x", "stall"))
    expect(yield* a.run(deadLetters)).toMatchObject([{ id: "x", cause: expect.stringMatching(/stepTimeout/) }])
    expect(runs).toBe(5)
  })
})

const gauge = (node, kind) => metric(node, `oldest_${kind}_seconds`)

const subjects = {
  step: "the step of Tell at Slow \"y\"",
  send: "the send of Tell from Slow \"x\" to Slow \"y\"",
  job: "the job Work of Slow \"x\"",
  stop: "the stop of Slow \"x\""
}

for (const [kind, subject] of Object.entries(subjects)) {
  story(`a long ${kind} is logged each time its age doubles, and has a gauge`, function*({ host, logged }) {
    const gate = yield* Latch.make()
    const send = (self) => self.send(Slow, "y", message("wait"))
    const Slow = puppet("Slow", {
      wait: () => gate.await,
      send,
      step: send,
      job: (self) => self.run(work("wait")),
      stop: () => Effect.addFinalizer(() => gate.await)
    })
    const name = `long-${kind}`
    const node = yield* host(name, [Slow], { warnAfter: 5_000, sleepAfter: 100 })
    const ages = () =>
      logged(new RegExp(`${subject} has not ended`)).map((text) =>
        Math.floor(Number.parseFloat(text.split(" after ")[1]) / 5)
      )
    yield* Effect.andThen(node.run(call(Slow, "x", kind)), Effect.sleep(30_000))
    expect(ages()).toEqual([1, 2, 4])
    expect(Math.round((yield* node.run(gauge(name, kind))) / 5)).toBe(6)
    yield* Effect.andThen(gate.open, Effect.sleep(20_000))
    expect([ages(), yield* node.run(gauge(name, kind))]).toEqual([[1, 2, 4], 0])
  })
}

story("a call behind a slow send does not keep a slow node busy", function*({ host }) {
  const Shop = puppet("Shop", {
    slow: () => Effect.as(Effect.sleep("1 hour"), "slow"),
    send: (self) => self.send(Shop, "y", message("slow")),
    ask: () => Effect.orDie(call(Shop, "y", "note asked", { once: "note" }))
  })
  const a = yield* host("a", [Shop], { lostAfter: "1 hour", stepTimeout: "2 hours", timeout: "2 hours" })
  yield* a.run(call(Shop, "x", "send"))
  expect(yield* a.run(call(Shop, "x", "ask"))).toBe("asked")
}, { maxTurns: 20_000 })
