import { Effect, Fiber, Stream } from "effect"
import { ActorStore, DurableActor } from "synod"
import { expect } from "vitest"
import { call, message, metric, notes, outcomeOf, post, puppet, range, story, together } from "./stage.js"

/** A story whose second argument can make the store fail. It counts the calls of `get`. */
const withOutage = (name, body, options = {}) => {
  const outage = {}
  const failure = Effect.delay(Effect.fail(new ActorStore.ActorStoreError({ detail: "it is down" })), 5)
  const guarded = (f, name?) => (...args) =>
    Effect.suspend(() => outage.isDown === true || outage.isDown === name ? failure : f(...args))
  const wrap = (store) => ({
    ...store,
    coordinate: guarded(store.coordinate, "coordinate"),
    commit: guarded(store.commit, "commit"),
    scan: guarded(store.scan, "scan"),
    get: (keys) => Effect.suspend(() => (outage.gets++, guarded(store.get)(keys)))
  })
  story(name, (stage) => body(stage, Object.assign(outage, { isDown: false, gets: 0 })), { wrap, ...options })
}

withOutage("a key does not age while the store is down", function*({ host }, outage) {
  let runs = 0
  const Shop = puppet("Shop", { pay: () => (outage.isDown = ++runs === 1, "paid") })
  const a = yield* host("a", [Shop], { keyLifetime: 10_000, timeout: 1_000 })
  const pay = a.run(outcomeOf(call(Shop, "x", "pay", { key: "k" })))
  expect(yield* pay).toBe("Deadline")
  yield* Effect.sleep(20_000)
  outage.isDown = false
  expect(yield* Effect.delay(pay, 2_000)).toBe("paid")
  expect(yield* a.run(notes(Shop, "x"))).toEqual(["paid"])
})

withOutage("a key that is made after failed commits is no older at the next owner", function*({ host }, outage) {
  const Shop = puppet("Shop")
  const a = yield* host("a", [Shop], { keyLifetime: 20_000, lostAfter: 10_000 })
  const pay = (key) => a.run(call(Shop, "x", `note ${key}`, { key }))
  const fail = (name, millis) => Effect.suspend(() => (outage.isDown = name, Effect.sleep(millis)))
  yield* Effect.all([pay("earlier"), fail("coordinate", 12_000), Effect.forkChild(Effect.delay(pay("stuck"), 1))])
  yield* Effect.all([fail("commit", 3_000), fail(false, 1_000), pay("k"), a.restart(), Effect.sleep(18_000), pay("k")])
  expect(yield* a.run(notes(Shop, "x"))).toEqual(["earlier", "stuck", "k"])
})

for (const [kind, options] of Object.entries({ keys: (n) => ({ key: `${n}` }), actors: () => ({}) })) {
  withOutage(`the reads of ${kind} do not pile up while the store is down`, function*({ host }, outage) {
    const Shop = puppet("Shop")
    const a = yield* host("a", [Shop], { timeout: 500 })
    outage.isDown = true
    yield* a.run(
      together(range(50), (n) => Effect.delay(outcomeOf(call(Shop, `${n}`, "note late", options(n))), 20 * n))
    )
    yield* Effect.sleep(1_000)
    outage.gets = 0
    yield* Effect.sleep(1_000)
    expect(outage.gets).toBeLessThanOrEqual(kind === "keys" ? 0 : 5)
    outage.isDown = false
    expect(yield* Effect.delay(a.run(notes(Shop, "0")), 1_000)).toEqual([])
  })
}

withOutage("an actor does not run far ahead of its commits", function*({ host }, outage) {
  let steps = 0
  const Shop = puppet("Shop", {
    flood: (self) => range(60).forEach(() => self.send(Shop, "large", message("grow"))),
    grow: () => ++steps === 1 ? (outage.isDown = true, "x".repeat(200_000)) : "x"
  })
  const a = yield* host("a", [Shop])
  yield* Effect.andThen(a.run(call(Shop, "x", "flood")), Effect.sleep(1_000))
  expect(steps).toBeLessThan(10)
  outage.isDown = false
  expect(yield* Effect.delay(a.run(notes(Shop, "large")), 2_000)).toHaveLength(60)
})

story("an orderly stop is no reason for a warning at the other nodes", function*({ caller, host, logged }) {
  const Shop = puppet("Shop")
  const [a, c] = [yield* host("a", [Shop]), yield* caller("c", [Shop])]
  yield* Effect.andThen(host("b", [Shop]), Effect.sleep(2_000))
  const calls = yield* Effect.forkChild(
    c.run(together(range(100), (n) => Effect.delay(call(Shop, `${n}`, "pass"), 10 * n)))
  )
  yield* Effect.all([a.stop, Fiber.join(calls)])
  expect(logged(/cannot be reached/)).toEqual([])
})

withOutage("a gauge shows for how long the store has been silent", function*({ host }, outage) {
  const a = yield* host("silent", [puppet("Shop")])
  const silence = Effect.delay(
    Effect.map(a.run(metric("silent", "store_silence_seconds")), (seconds) => Math.round(seconds / 5)),
    10_000
  )
  outage.isDown = true
  expect(yield* silence).toBe(2)
  outage.isDown = false
  expect(yield* silence).toBe(0)
})

withOutage("answers and events of another release wait for the store", function*({ caller, host }, outage) {
  const Shop = puppet("Shop", { pay: (self) => (self.publish("paid"), "paid") })
  const Later = puppet("Shop", {}, { removed: ["Bonus"] })
  const [a, c] = [yield* host("a", [Shop]), yield* caller("c", [Later])]
  // the host learns the Schemas of the caller, which has no answer to read yet
  yield* Effect.andThen(a.run(call(Shop, "x", "pay")), c.run(post(Later, "x", "pass")))
  const events = Stream.flatMap(
    Stream.fromEffect(DurableActor.ref(Later, "x")),
    (ref) => DurableActor.events(ref, { after: 1 })
  )
  const event = yield* Effect.forkChild(c.run(Stream.runHead(events)))
  yield* Effect.sleep(1_000)
  outage.isDown = "scan"
  const answer = yield* Effect.forkChild(c.run(call(Later, "x", "pay", { timeout: 60_000 })))
  expect(yield* c.run(outcomeOf(call(Later, "x", "pass", { timeout: 10_000 })))).toBe("Deadline")
  outage.isDown = false
  expect(yield* Fiber.join(answer)).toBe("paid")
  expect((yield* Fiber.join(event)).value).toEqual({ number: 2, event: "paid" })
})
