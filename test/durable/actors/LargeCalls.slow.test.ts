import { Deferred, Effect, Fiber } from "effect"
import { expect } from "vitest"
import { call, outcomeOf, puppet, range, story, together } from "./stage.js"

const large = "x".repeat(500_000)
/** The number of such calls that 128 MiB hold. The last one passes the limit. */
const room = Math.ceil(2 ** 27 / large.length)
const patient = { timeout: 600_000, stepTimeout: 600_000, warnAfter: 600_000 }

/** Actors whose script `wait` ends when the gate opens. `relay` then makes a large call itself. */
const gated = Effect.map(Deferred.make(), (gate) => {
  const type = puppet("Gated", {
    wait: () => Effect.as(Deferred.await(gate), "ran"),
    relay: (self) =>
      Effect.andThen(Deferred.await(gate), outcomeOf(call(type, `${self.id}'`, `wait ${large}`, { once: "relay" })))
  })
  return { type, open: Deferred.succeed(gate, undefined) }
})

/** Makes the calls, and leaves them time to arrive. */
const flood = (node, type, ids, script = "wait") =>
  Effect.tap(
    Effect.forkChild(node.run(together(ids, (id) => outcomeOf(call(type, id, `${script} ${large}`))))),
    Effect.sleep(100)
  )

/** Returns the number of calls that have run. All others must have been refused. */
const ranOf = (fiber) =>
  Effect.map(Fiber.join(fiber), (outcomes) => {
    expect(outcomes.filter((one) => one !== "ran" && one !== "Overloaded")).toEqual([])
    return outcomes.filter((one) => one === "ran").length
  })

const many = (count, prefix = "") => range(count).map((n) => prefix + n)

story("a caller bounds the bytes of its calls to all hosts, and gets the room back", function*({ caller, host }) {
  const { open, type } = yield* gated
  yield* together(["a", "b"], (name) => host(name, [type], patient))
  const c = yield* caller("c", [type], { timeout: patient.timeout })
  const calls = yield* flood(c, type, many(room + 30))
  const { detail } = yield* c.run(Effect.flip(call(type, "other", `pass ${large}`)))
  expect(detail).toMatch(/^the waiting calls have \d+ bytes.*maxCalls/)
  expect(yield* c.run(call(type, "other", "note small"))).toBe("small")
  yield* open
  expect(yield* ranOf(calls)).toBe(room)
  expect(yield* c.run(call(type, "other", `wait ${large}`))).toBe("ran")
})

story("a host bounds the bytes of the calls from all callers, and gets the room back", function*({ caller, host }) {
  const { open, type } = yield* gated
  const a = yield* host("a", [type], patient)
  const b = yield* caller("b", [type], { timeout: patient.timeout })
  const calls = [yield* flood(a, type, many(room - 5, "a")), yield* flood(b, type, many(10, "b"))]
  expect(yield* Effect.delay(b.run(call(type, "other", "note small")), 3_000)).toBe("small")
  yield* open
  expect(yield* Effect.forEach(calls, ranOf)).toEqual([room - 5, 5])
  expect(yield* b.run(call(type, "other", `wait ${large}`))).toBe("ran")
})

story("a flooded actor leaves room for large calls to others", function*({ host }) {
  const { open, type } = yield* gated
  const a = yield* host("a", [type], patient)
  const calls = yield* flood(a, type, Array(room).fill("flooded"))
  expect(yield* a.run(call(type, "other", `pass ${large}`))).toBe("")
  yield* open
  expect(yield* ranOf(calls)).toBe(Math.ceil(2 ** 27 * 8 / 9 / large.length))
})

story("the calls that fill the limit can each make a large call", function*({ host }) {
  const { open, type } = yield* gated
  const a = yield* host("a", [type], patient)
  const calls = yield* flood(a, type, many(room + 1), "relay")
  yield* open
  expect(yield* ranOf(calls)).toBe(room)
})

story("actors that move away leave no bytes behind", function*({ host }) {
  const { open, type } = yield* gated
  const a = yield* host("a", [type], { ...patient, handoverTimeout: 100 })
  const before = yield* flood(a, type, many(100))
  const b = yield* host("b", [type], { ...patient, handoverTimeout: 100 })
  yield* Effect.delay(open, 5_000)
  expect(yield* ranOf(before)).toBe(100)
  yield* Effect.delay(b.stop, 1_000)
  yield* Effect.sleep(5_000)
  expect(yield* ranOf(yield* flood(a, type, many(room)))).toBe(room)
})
