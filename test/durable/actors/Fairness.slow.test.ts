import { Effect, Fiber, Latch } from "effect"
import { Scheduler } from "synod/durable/actors/internal/runtime/Scheduler"
import { describe, expect, it } from "vitest"
import { call, puppet, range, story, together, work } from "./stage.js"

describe("the scheduler", () => {
  /** Runs actors that are always ready for 2 seconds. Each is a type and the cost of a turn. */
  const run = (actors) => {
    const [due, slices, times] = [[], [], actors.map(() => 0)]
    let now = 0
    const tasks = { now: () => now, soon: (f) => due.push(f), guard: (f) => f() }
    const scheduler = new Scheduler(tasks, () => slices.push(now))
    for (const [i, [group, millis]] of actors.entries()) {
      scheduler.add({ group, isReady: true, turn: () => (now += millis, times[i] += millis) })
    }
    while ((slices.at(-1) ?? 0) < 2_000) due.shift()()
    const percent = times.map((time) => 5 * Math.round(20 * time / now))
    return { percent, longestSlice: Math.max(...slices.map((end, i) => end - (slices[i - 1] ?? 0))) }
  }

  it("gives each actor of a type the same time, whatever its turns cost", () => {
    expect(run([["A", 0.1], ["A", 1], ["A", 7], ["A", 30]]).percent).toEqual([25, 25, 25, 25])
  })

  it("gives each type the same time, however many actors it has", () => {
    expect(run([["A", 0.5], ...range(5).map(() => ["B", 10])]).percent).toEqual([50, 10, 10, 10, 10, 10])
  })

  it("does not hold one pause of the process against an actor, while others come and go", () => {
    const [due, turns] = [[], []]
    let now = 0
    const scheduler = new Scheduler({ now: () => now, soon: (f) => due.push(f), guard: (f) => f() }, () => {})
    const visit = () => {
      const visitor = { group: "A", isReady: true, turn: () => (now += 0.2, visitor.isReady = false, visit()) }
      scheduler.add(visitor)
    }
    scheduler.add({ group: "A", isReady: true, turn: () => now += turns.push(now) === 1 ? 100 : 0.2 })
    range(1_000).forEach(visit)
    while (turns.length < 2) due.shift()()
    expect(turns[1]).toBeLessThan(1_000)
  })

  it("ends a slice with the first turn that passes 5 ms", () => {
    expect(run([["A", 2], ["B", 2]]).longestSlice).toBe(6)
  })

  it("ends a slice also on a clock that stands still", () => {
    const due = []
    let left = 100_000
    const scheduler = new Scheduler({ now: () => 0, soon: (f) => due.push(f), guard: (f) => f() }, () => {})
    const runnable = { group: "A", isReady: true, turn: () => runnable.isReady = --left > 0 }
    scheduler.add(runnable)
    due.shift()()
    expect(left).toBeGreaterThan(98_000)
  })
})

story("an actor with one message does not wait for the backlog of another", function*({ compute, host }) {
  const order = []
  const gate = yield* Latch.make()
  const Actor = puppet("Actor", { wait: () => gate.await, compute: (self) => void (compute(5), order.push(self.id)) })
  const a = yield* host("a", [Actor])
  const calls = []
  for (const id of ["busy", "quiet"]) calls.push(yield* Effect.forkChild(a.run(call(Actor, id, "wait"))))
  yield* Effect.sleep(100)
  for (const id of [...Array(200).fill("busy"), "quiet"]) {
    calls.push(yield* Effect.forkChild(a.run(call(Actor, id, "compute"))))
  }
  yield* Effect.delay(gate.open, 100)
  yield* Effect.forEach(calls, Fiber.join)
  expect(order).toHaveLength(201)
  expect(order.indexOf("quiet")).toBeLessThan(10)
}, { seeds: 2 })

story("a type with one actor gets half of the turns beside a type with many", function*({ compute, host }) {
  const order = []
  const gate = yield* Latch.make()
  const typeOf = (name) => puppet(name, { wait: () => gate.await, compute: () => void (compute(2), order.push(name)) })
  const [Many, One] = [typeOf("Many"), typeOf("One")]
  const a = yield* host("a", [Many, One])
  const actors = [...range(10).map((n) => [Many, `${n}`, 10]), [One, "x", 50]]
  for (const [type, id] of actors) yield* Effect.forkChild(a.run(call(type, id, "wait")))
  yield* Effect.sleep(100)
  for (const [type, id, count] of actors) {
    yield* Effect.replicateEffect(Effect.forkChild(a.run(call(type, id, "compute"))), count)
  }
  yield* Effect.andThen(Effect.delay(gate.open, 100), Effect.sleep(100))
  expect(order.slice(0, 100).filter((name) => name === "One").length).toBeGreaterThan(40)
})

story("a handler that blocks its process is named in the log", function*({ compute, host, logged }) {
  const Slow = puppet("Slow", { compute: () => compute(1_200) })
  yield* (yield* host("a", [Slow])).run(call(Slow, "x", "compute"))
  expect(logged(/the step of Ask at Slow "x" has blocked its process for 1\.2 s/)).toHaveLength(1)
})

for (const place of ["handlers", "jobs"]) {
  story(`${place} that continue together after a wait leave the event loop to others`, function*({ compute, host }) {
    const gate = yield* Latch.make()
    let [steps, turn, longest] = [0, 0, 0]
    const Shop = puppet("Shop", {
      handlers: () =>
        Effect.map(gate.await, () => {
          compute(5)
          steps++
          longest = Math.max(longest, ++turn)
          setImmediate(() => turn = 0)
        }),
      jobs: (self) => self.run(work("handlers"))
    })
    const a = yield* host("a", [Shop])
    yield* Effect.forkChild(a.run(together(range(40), (n) => call(Shop, `${n}`, place))))
    yield* Effect.all([Effect.sleep(100), gate.open, Effect.sleep(100)])
    expect(steps).toBe(40)
    expect(longest).toBeLessThan(8)
  })
}
