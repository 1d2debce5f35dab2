/** However long stored work waits between two attempts, a call that the first one has made takes effect once. */
import { Effect, Schedule } from "effect"
import { DurableActors, Supervision } from "synod"
import { expect } from "vitest"
import { operatorAt } from "./operations/operator.js"
import { call, deadLetters, message, notes, post, puppet, range, story, work } from "./stage.js"

const slow = { lostAfter: "4 hours", timeout: "1 hour" }
const x = { type: "Shop", id: "x" }

const shopOf = (world, options = {}) => {
  const Shop = puppet("Shop", {
    send: (self, text) => self.send(Shop, "x", message(text)),
    reminder: (self, text) => self.remind("r", { after: 1 }, message(text)),
    job: (self, text) => self.run(work(text)),
    result: (self, text) => self.run(work(`return ${text}`)),
    return: (_, text) => message(text),
    nested: (_, text) => call(Shop, "clerk", text, { once: "clerk" }),
    pay: (_, key) =>
      world.failsEarly ? Effect.die("down") : Effect.flatMap(
        Effect.orDie(call(Shop, world.bank ?? "bank", "note 5", key ? { key } : { once: "pay" })),
        () => world.isDown ? Effect.die("down") : Effect.succeed("paid")
      )
  }, options)
  return Shop
}

for (const start of ["send", "reminder", "result"]) {
  story(`a ${start} that waits in a paused actor`, function*({ host, keys }) {
    const world = { isDown: true }
    const Shop = shopOf(
      world,
      start === "reminder" ? { supervision: Supervision.restart({ backoff: Schedule.spaced(200) }) } : {}
    )
    const options = start === "result" ? slow : { keyLifetime: 10_000 }
    const lifetimes = Effect.sleep(start === "result" ? "50 hours" : 35_000)
    const a = yield* host("a", [Shop], options)
    yield* a.run(post(Shop, "x", `${start} pay key`))
    while ((yield* a.run(notes(Shop, "bank"))).length === 0) yield* Effect.sleep(10)
    yield* Effect.all([Effect.sleep(20), operatorAt(a).pause(x), lifetimes])
    world.isDown = false
    yield* Effect.all([operatorAt(a).resume(x), lifetimes])
    expect(yield* a.run(Effect.all([notes(Shop, "bank"), notes(Shop, "x")]))).toEqual([["5"], ["paid"]])
    expect(yield* keys("expiry")).toEqual([])
    expect(yield* keys("keys")).toHaveLength(start === "result" ? 1 : 0) // the default lifetime leaves a mark
  }, { crashes: true, partitions: 1 })
}

for (const words of ["pay", "pay key", "nested pay key"]) {
  story(`a job that fails for days before it reaches its call: ${words}`, function*({ host }) {
    const world = { isDown: true, failsEarly: false }
    const Shop = shopOf(world, { jobOptions: { Work: { retry: Schedule.spaced("4 hours") } } })
    const a = yield* host("a", [Shop], slow)
    yield* Effect.all([a.run(post(Shop, "x", `job ${words}`)), Effect.sleep("1 hour")])
    world.failsEarly = true
    yield* Effect.sleep("50 hours")
    world.isDown = world.failsEarly = false
    yield* Effect.sleep("5 hours")
    expect(yield* a.run(Effect.all([notes(Shop, "bank"), notes(Shop, "x")]))).toEqual([["5"], ["paid"]])
  }, { crashes: true })
}

story("the host of the called actor has a shorter keyLifetime", function*({ host }) {
  const world = { isDown: true, bank: "" }
  const Shop = shopOf(world, { supervision: Supervision.resume })
  const a = yield* host("a", [Shop], { keyLifetime: 100_000 })
  yield* Effect.andThen(host("b", [Shop], { keyLifetime: 2_000 }), Effect.sleep(5_000))
  for (const i of range(8)) {
    world.bank = `bank ${i}`
    world.isDown = true
    yield* Effect.all([a.run(post(Shop, `x${i}`, "pay key")), Effect.sleep(8_000)])
    world.isDown = false
    const { key } = (yield* a.run(deadLetters)).find(({ id }) => id === `x${i}`)
    yield* Effect.all([Effect.ignore(a.run(DurableActors.resend(key))), Effect.sleep(500)])
    expect(yield* a.run(notes(Shop, world.bank))).toEqual(["5"])
  }
}, { crashes: true })

story("the restarts of a tell end before its keys expire", function*({ host }) {
  const Shop = puppet("Shop", {
    pay: () =>
      Effect.all([Effect.orDie(call(Shop, "bank", "note 5", { once: "pay" })), Effect.sleep(4_000), Effect.die("down")])
  })
  const a = yield* host("a", [Shop], { keyLifetime: 10_000, timeout: 60_000 })
  yield* a.run(post(Shop, "x", "pay"))
  expect(yield* a.run(Effect.all([notes(Shop, "bank"), deadLetters]))).toMatchObject([["5"], [{ needsForce: true }]])
}, { crashes: true })

story("a job that repeats the key of another caller for days", function*({ host }) {
  const Shop = shopOf({ isDown: true }, { jobOptions: { Work: { retry: Schedule.spaced("4 hours") } } })
  const a = yield* host("a", [Shop], slow)
  yield* a.run(call(Shop, "bank", "note 5", { key: "key" }))
  yield* Effect.all([a.run(post(Shop, "x", "job pay key")), Effect.sleep("30 hours")])
  expect(yield* a.run(notes(Shop, "bank"))).toEqual(["5"])
}, { crashes: true })
