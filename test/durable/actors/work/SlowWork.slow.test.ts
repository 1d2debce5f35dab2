/** Without any setting, work that takes long survives new hosts and rolling restarts. */
import { Effect, Fiber, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { expect } from "vitest"
import { scaled } from "../../../scale.js"
import { body, sleep, start, story as inOffice } from "../../workflows/office.js"
import { call, puppet, range, story, together, work } from "../stage.js"
import { forEachKind } from "./kinds.js"

const ids = range(12).map(String)
const lasting = (millis) => () => Effect.sleep(millis)
const beginAll = (node, kind) => Effect.andThen(node.run(together(ids, kind.begin)), Effect.sleep(1_000))
const allDone = (node, kind) => Effect.map(node.run(together(ids, kind.isDone)), (each) => each.every(Boolean))
/** Says whether an effect ends within this much virtual time. It goes on if not. */
const endsWithin = (effect, millis) =>
  Effect.flatMap(
    Effect.forkChild(effect),
    (fiber) => Effect.race(Effect.as(Fiber.await(fiber), true), Effect.as(Effect.sleep(millis), false))
  )

/** Begins the work at "a", and then adds "b", which takes some of its actors. */
const joined = function*({ host, kind }, task, settings = {}) {
  const a = yield* host("a", task, settings)
  yield* beginAll(a, kind)
  const b = yield* host("b", task, settings)
  yield* Effect.sleep(5_000)
  return { a, b }
}

forEachKind("hosts that join repeat no work, however often its actors move", function*(stage) {
  const { host, interrupted, kind, logged, started } = stage
  const { b } = yield* joined(stage, lasting(90_000))
  const c = yield* Effect.delay(host("c", lasting(90_000)), 25_000)
  yield* Effect.delay(b.stop, 25_000)
  yield* Effect.sleep(40_000)
  expect([started.length, interrupted, yield* allDone(c, kind)]).toEqual([12, [], true])
  expect(logged(/interrupted|begins again/)).toEqual([])
})

forEachKind("the end of its owner interrupts work that has moved long ago", function*(stage) {
  const { b } = yield* joined(stage, () => Effect.never)
  yield* Effect.delay(b.run(together(ids, stage.kind.end)), 30_000)
  yield* Effect.sleep(3_000)
  expect([stage.started.length, stage.interrupted.length]).toEqual([12, 12])
})

forEachKind("work that has moved runs again once if its former host is lost", function*(stage) {
  const { a, b } = yield* joined(stage, lasting(40_000))
  yield* Effect.delay(a.kill, 25_000)
  yield* Effect.sleep(75_000)
  expect([stage.started.length, yield* allDone(b, stage.kind)]).toEqual([24, true])
})

forEachKind("work that has moved outlasts the loss of its new owner", function*(stage) {
  const { a, b } = yield* joined(stage, lasting(50_000))
  yield* Effect.delay(b.kill, 25_000)
  yield* Effect.sleep(25_000)
  expect([stage.started.length, yield* allDone(a, stage.kind)]).toEqual([12, true])
}, { seeds: 2 })

forEachKind("work that has moved ends through kills, stops and cuts", function*(stage) {
  const { cluster, host, kind } = stage
  const { a, b } = yield* joined(stage, lasting(15_000))
  const nodes = [a, b, yield* host("c", lasting(15_000))]
  yield* cluster.nemesis({ duration: 15_000, interval: 3_000, nodes, faults: ["stop", "kill", "partition"] })
  yield* Effect.sleep(70_000)
  expect([yield* allDone(a, kind), yield* stage.keys("jobs")]).toEqual([true, []])
}, { seeds: scaled(1) })

forEachKind("a stop gives work 20 seconds, also if that has moved before", function*(stage) {
  const { interrupted, logged, started } = stage
  const { a } = yield* joined(stage, () => Effect.never)
  const stop = yield* Effect.forkChild(a.stop)
  yield* Effect.sleep(19_000)
  expect(interrupted).toEqual([])
  expect(yield* endsWithin(Fiber.join(stop), 2_500)).toBe(true)
  yield* Effect.sleep(1_000)
  expect([interrupted.length, started.length]).toEqual([12, 24])
  expect(logged(/has interrupted/)).toEqual([expect.stringMatching(/interrupted 12 .* which is 20 s/)])
  expect(logged(/the stop waits/)).toEqual([expect.stringMatching(/for 12 .* 19 s more.*SYNOD_HANDOVER_TIMEOUT/)])
})

forEachKind("an explicit handoverTimeout limits a stop, and no join", function*(stage) {
  const { a } = yield* joined(stage, () => Effect.never, { handoverTimeout: 2_000 })
  expect(stage.interrupted).toEqual([])
  expect(yield* endsWithin(a.stop, 3_500)).toBe(true)
})

forEachKind("a node that runs alone stops after 2 seconds", function*({ host, kind }) {
  const a = yield* host("a", () => Effect.never)
  yield* beginAll(a, kind)
  expect(yield* endsWithin(a.stop, 3_500)).toBe(true)
})

for (const gap of [0, 3_000]) {
  forEachKind(`all hosts, which stop ${gap} ms apart, end their work`, function*({ host, kind, started }) {
    const hosts = yield* together(["a", "b"], (name) => host(name, lasting(15_000)))
    yield* Effect.delay(beginAll(hosts[0], kind), 2_000)
    yield* together(hosts, (one, index) => Effect.delay(one.stop, index * gap))
    const c = yield* host("c")
    yield* Effect.sleep(3_000)
    expect([started.length, yield* allDone(c, kind)]).toEqual([12, true])
  }, { seeds: 2 })
}

forEachKind("kills during the wait of a stop lose nothing, and the quarantine suspects nothing", function*(stage) {
  const { host, kind, logged, started } = stage
  let isSlow = true
  const a = yield* host("a", () => isSlow ? Effect.never : Effect.void, { handoverTimeout: 20_000 })
  yield* beginAll(a, kind)
  for (const round of range(4)) {
    yield* Effect.forkChild(a.stop)
    yield* Effect.delay(a.kill, 1_000)
    isSlow = round < 3
    yield* a.restart()
    yield* Effect.sleep(35_000)
  }
  // suspects would have run in smaller groups
  expect([started.length, yield* allDone(a, kind)]).toEqual([5 * 12, true])
  expect(logged(/host was lost/)).toEqual([])
})

forEachKind("an idle host stops at once beside others", function*({ host, kind }) {
  const [a] = yield* together(["a", "b"], (name) => host(name))
  yield* Effect.delay(beginAll(a, kind), 2_000)
  expect(yield* endsWithin(a.stop, 1_500)).toBe(true)
})

inOffice("an execution that only sleeps delays no stop", function*({ host }) {
  const sleeper = body(function*(id) {
    yield* Number(id) % 2 === 0 ? sleep("nap", "50 seconds") : Effect.sleep("50 seconds")
    return id
  })
  const [a] = yield* together(["a", "b"], (name) => host(name, sleeper))
  yield* Effect.delay(a.run(together(ids, (id) => start(id))), 2_000)
  yield* Effect.sleep(500)
  expect(yield* endsWithin(a.stop, 1_500)).toBe(true)
})

let isOut = false
story("an idle host does not wait 20 seconds for a store that is out of reach", function*({ host }) {
  isOut = false
  const [a] = yield* together(["a", "b"], (name) => host(name, [puppet("Shop")]))
  yield* Effect.sleep(2_000)
  isOut = true
  expect(yield* endsWithin(a.stop, 6_500)).toBe(true)
}, {
  wrap: (store) => ({
    ...store,
    coordinate: (...request) => Effect.suspend(() => isOut ? Effect.never : store.coordinate(...request))
  })
})

story("a job that has moved ends at its own timeout", function*({ host }) {
  let starts = 0
  const scripts = { run: (self) => self.run(work("stay")), stay: () => (starts++, Effect.never) }
  const Shop = puppet("Shop", scripts, { jobOptions: { Work: { timeout: 40_000 } } })
  const a = yield* host("a", [Shop], { maxJobAttempts: 1 })
  yield* a.run(together(ids, (id) => call(Shop, id, "run")))
  yield* host("b", [Shop], { maxJobAttempts: 1 })
  yield* Effect.sleep(42_000)
  expect([starts, [...yield* a.run(Stream.runCollect(DurableActors.deadLetters))].length]).toEqual([12, 12])
})

class Begin extends Actor.Message("Begin") {}
class Speak extends Actor.Message("Speak") {}
class Token extends Actor.Message("Token") {}
const Talker = DurableActor.make("Talker", {
  messages: [Begin],
  private: [Token],
  jobs: [Speak],
  state: Schema.Int,
  initial: () => 0
})

story("a Stream that has moved uses up no attempt if its timeout runs out during a pause", function*({ host }) {
  const Talk = Talker.on((self) => ({
    Begin: (count) => (self.run(new Speak()), count),
    Token: (count) => count + 1
  }), { Speak: () => Stream.mapEffect(Stream.range(1, 10), () => Effect.as(Effect.sleep(1_000), new Token())) })
  const settings = { jobTimeout: 20_000, maxJobAttempts: 1 }
  const a = yield* host("a", [Talk], settings)
  const forEach = (f) => a.run(together(ids, (id) => Effect.flatMap(DurableActor.ref(Talk, id), f)))
  yield* forEach(DurableActor.execute(new Begin()))
  yield* host("b", [Talk], settings)
  yield* Effect.delay(forEach((ref) => DurableActors.pause(ref)), 5_000)
  yield* Effect.delay(forEach((ref) => DurableActors.resume(ref)), 30_000)
  yield* Effect.sleep(15_000)
  expect([...yield* a.run(Stream.runCollect(DurableActors.deadLetters))]).toEqual([])
})

for (const actors of [1, 200]) {
  story(`a host runs 200 streaming jobs of ${actors} actors at once, beside other classes`, function*({ host }) {
    let running = 0
    const Talk = Talker.on((self) => ({
      Begin: (count) => (self.run(new Speak()), count),
      Token: (count) => count + 1
    }), { Speak: () => (running++, Stream.concat(Stream.make(new Token()), Stream.never)) })
    const a = yield* host("a", [Talk, ...range(9).map((n) => puppet(`Other${n}`))])
    const begin = (n) => Effect.flatMap(DurableActor.ref(Talk, `${n % actors}`), DurableActor.execute(new Begin()))
    yield* a.run(together(range(200), begin))
    yield* Effect.sleep(1_000)
    expect(running).toBe(200)
  })
}
