import { Effect, Schema } from "effect"
import { DurableActor } from "synod"
import { describe, expect } from "vitest"
import { call, message, notes, outcomeOf, puppet, range, request, story, work } from "./stage.js"

const collections = { rows: DurableActor.map(Schema.Int, Schema.String) }
const small = { maxStepBytes: 20_000 }
const crashes = { crashes: true }

/** Each takes more than 32 bytes of a step. */
const additions = {
  send: (self, n, type) => self.send(type, `guest ${n}`, message("pass")),
  job: (self) => self.run(work("pass")),
  "named job": (self, n) => self.run(work("pass"), { name: `${n}` }),
  reminder: (self, n) => self.remind(`${n}`, { after: 1_000 }, message("pass")),
  "reminder of one name": (self) => self.remind("one", { after: 1_000 }, message("pass")),
  event: (self) => self.publish("news"),
  row: (self, n) => self.collections.rows.set(n, ""),
  transaction: (self, n, type) =>
    self.transaction([DurableActor.part(type, `guest ${n}`, request("pass"))], {
      onCommit: message("pass"),
      onAbort: message("pass")
    })
}

/** An actor that tries 10,000 additions in the script `flood`. `added` counts those that have not thrown. */
const flooding = (add, around = (loop) => loop()) => {
  const seen = { added: 0 }
  const loop = (self) => () => range(10_000).forEach((n) => (add(self, n, type), seen.added++))
  const type = puppet("Party", { flood: (self) => around(loop(self), self) }, { collections })
  return { seen, type }
}

describe("a handler is stopped as soon as its step passes maxStepBytes", () => {
  for (const [name, add] of Object.entries(additions)) {
    story(`with a ${name}`, function*({ host }) {
      const { seen, type } = flooding(add)
      const a = yield* host("a", [type], small)
      const error = yield* a.run(Effect.flip(call(type, "x", "flood")))
      expect(error).toMatchObject({ _tag: "StepFailed", detail: expect.stringMatching(/maxStepBytes.*several steps/) })
      expect(seen.added).toBeLessThan(20_000 / 32)
      expect(yield* a.run(call(type, "x", "note served"))).toBe("served")
    }, crashes)
  }

  story("in a part of a transaction", function*({ host }) {
    const { seen, type } = flooding(additions.send)
    const a = yield* host("a", [type], small)
    const parts = [DurableActor.part(type, "x", request("note lost")), DurableActor.part(type, "y", request("flood"))]
    expect(yield* a.run(outcomeOf(DurableActor.transaction(parts)))).toBe("StepFailed")
    expect(seen.added).toBeLessThan(20_000 / 32)
    expect(yield* a.run(notes(type, "x"))).toEqual([])
  }, crashes)
})

story("sends and jobs together are stopped at outboxCapacity", function*({ host }) {
  const { seen, type } = flooding((self, n, type) => (n % 2 === 0 ? additions.send : additions.job)(self, n, type))
  const a = yield* host("a", [type], { outboxCapacity: 7 })
  expect((yield* a.run(Effect.flip(call(type, "x", "flood")))).detail).toMatch(/more than 7 .*outboxCapacity/)
  expect(seen.added).toBe(7)
}, crashes)

describe("a step crashes although its handler catches the error of a limit", () => {
  const endings = {
    "and returns": () => Effect.succeed("done"),
    "and fails as declared": () => Effect.fail("declared")
  }
  for (const [name, end] of Object.entries(endings)) {
    story(name, function*({ host }) {
      const { seen, type } = flooding(
        additions.row,
        (loop, self) =>
          Effect.andThen(
            Effect.forEach([loop, () => self.collections.rows.clear(), loop], (f) => Effect.exit(Effect.sync(f))),
            end()
          )
      )
      const a = yield* host("a", [type], small)
      expect(yield* a.run(outcomeOf(call(type, "x", "flood")))).toBe("StepFailed")
      expect(seen.added).toBeLessThan(20_000 / 32)
    }, crashes)
  }
})

describe("what a step takes back does not count", () => {
  const text = "x".repeat(5_000)
  const changes = {
    "a replaced job": (self) => self.run(work(`pass ${text}`), { name: "one" }),
    "a cancelled job": (self, n) => (self.run(work(`pass ${text}`), { name: `${n}` }), self.cancelJob(`${n}`)),
    "a replaced row": ({ collections: { rows } }, n) => rows.set(1, text + n),
    "a removed row": ({ collections: { rows } }, n) => (rows.set(n, text), rows.remove(n)),
    "a cleared collection": ({ collections: { rows } }, n) => (rows.set(n, text), rows.clear())
  }
  for (const [name, change] of Object.entries(changes)) {
    story(name, function*({ host }) {
      const type = puppet("Party", { churn: (self) => range(50).forEach((n) => change(self, n)) }, { collections })
      const a = yield* host("a", [type], { ...small, outboxCapacity: 2 })
      expect(yield* a.run(call(type, "x", "churn"))).toBe("")
    })
  }

  story("a write that leaves a stored row as it is", function*({ host }) {
    const write = ({ collections: { rows } }) => range(3).forEach((n) => rows.set(n, text))
    const both = (self) => (write(self), range(3).forEach(() => self.send(type, "y", message(`pass ${text}`))))
    const type = puppet("Party", { both, write }, { collections })
    const a = yield* host("a", [type], small)
    yield* a.run(call(type, "x", "write"))
    const b = yield* Effect.andThen(a.stop, host("b", [type], small))
    expect(yield* b.run(call(type, "x", "both"))).toBe("")
  })

  story("a job that onWake finds running", function*({ host }) {
    const names = []
    const start = (self, name) => self.run(work(`hang ${text}`), { name })
    const wake = (self) => (names.forEach((name) => start(self, name)), `woke with ${names.length}`)
    const type = puppet("Party", { start, wake }, { onWake: () => message("wake") })
    const a = yield* host("a", [type], small)
    for (const name of "abcdef") {
      yield* Effect.tap(a.run(call(type, "x", `start ${name}`)), () => Effect.sync(() => names.push(name)))
    }
    const b = yield* Effect.andThen(a.stop, host("b", [type], small))
    expect(yield* b.run(notes(type, "x"))).toContain("woke with 6")
  })
})
