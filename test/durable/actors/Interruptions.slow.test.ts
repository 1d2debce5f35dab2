import { Effect, Schedule } from "effect"
import { expect } from "vitest"
import { call, message, notes, outcomeOf, post, puppet, range, story, together, work } from "./stage.js"

const Ledger = puppet("Ledger")
const pay = (id) => Effect.ignore(post(Ledger, id, "note paid", { once: "pay" }))

const handlers = {
  "in a finalizer": (id) => Effect.ensuring(Effect.sleep(5_000), pay(id)),
  "after an uninterruptible wait": (id) => Effect.uninterruptible(Effect.andThen(Effect.sleep(5_000), pay(id)))
}

for (const [name, handler] of Object.entries(handlers)) {
  story(`a call ${name} has its effect once, although a handover interrupts its step`, function*({ host }) {
    const Shop = puppet("Shop", {
      work: ({ id }) => handler(id),
      start: (self) => self.send(Shop, self.id, message("work"))
    })
    const ids = range(8).map(String)
    const a = yield* host("a", [Shop, Ledger])
    yield* a.run(together(ids, (id) => call(Shop, id, "start")))
    yield* Effect.andThen(host("b", [Shop, Ledger]), Effect.sleep(20_000))
    expect(yield* a.run(together(ids, (id) => notes(Ledger, id)))).toEqual(ids.map(() => ["paid"]))
  })
}

story("the keys behind a relay last as long as their job", function*({ host }) {
  const Relay = puppet("Relay", { relay: () => pay("x") })
  const Shop = puppet(
    "Shop",
    {
      start: (self) => self.run(work("job")),
      job: () => Effect.andThen(call(Relay, "r", "relay", { once: "relay" }), Effect.fail("down"))
    },
    { jobOptions: { Work: { retry: Schedule.max([Schedule.spaced(8_000), Schedule.recurs(2)]) } } }
  )
  const a = yield* host("a", [Shop, Relay, Ledger], { keyLifetime: 2_000 })
  yield* Effect.andThen(a.run(call(Shop, "x", "start")), Effect.sleep(20_000))
  expect(yield* a.run(notes(Ledger, "x"))).toEqual(["paid"])
})

story("a due reminder fires although onWake cancels it and sets it again", function*({ host }) {
  const Shop = puppet(
    "Shop",
    { wake: (self) => (self.cancel("r"), self.remind("r", { after: 3_000 }, message("note fired"))) },
    { onWake: () => message("wake") }
  )
  const a = yield* host("a", [Shop], { sleepAfter: 500 })
  yield* Effect.andThen(a.run(notes(Shop, "x")), Effect.sleep(4_000))
  expect(yield* a.run(notes(Shop, "x"))).toEqual(["fired"])
})

const link = { isCut: false, fencesNext: false }
const wrap = (store) => {
  const call = (effect) => Effect.suspend(() => link.isCut && store.node === "a" ? Effect.fail("cut") : effect)
  const commit = (batches) =>
    Effect.suspend(() => {
      if (!link.fencesNext) return store.commit(batches)
      link.fencesNext = false
      return Effect.succeed(batches.map(() => "Fenced"))
    })
  return { ...store, coordinate: (...args) => call(store.coordinate(...args)), commit: (all) => call(commit(all)) }
}

/** A type whose jobs never end. `running` counts them. */
const endless = () => {
  const counts = { running: 0 }
  const Shop = puppet("Shop", {
    start: (self) => self.run(work("job"), { name: "j" }),
    cancel: (self) => self.cancelJob("j"),
    job: () => (counts.running++, Effect.ensuring(Effect.never, Effect.sync(() => counts.running--)))
  })
  Object.assign(link, { isCut: false, fencesNext: false })
  return { counts, Shop }
}

story("a job ends although the commit that cancels it is fenced", function*({ host }) {
  const { counts, Shop } = endless()
  const a = yield* host("a", [Shop])
  yield* Effect.andThen(a.run(call(Shop, "x", "start")), Effect.sleep(100))
  link.fencesNext = true
  yield* Effect.andThen(outcomeOf(a.run(call(Shop, "x", "cancel"))), Effect.sleep(2_000))
  expect(counts.running).toBe(0)
}, { wrap })

story("a host that has lost its store leaves its jobs to the others", function*({ host }) {
  const { counts, Shop } = endless()
  const [a] = [yield* host("a", [Shop]), yield* host("b", [Shop])]
  yield* Effect.delay(a.run(together(range(8), (id) => call(Shop, `${id}`, "start"))), 2_000)
  link.isCut = true
  yield* Effect.sleep(12_000)
  expect(counts.running).toBe(8)
  link.isCut = false
}, { wrap })
