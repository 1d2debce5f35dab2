import { Effect } from "effect"
import { DurableActors } from "synod"
import { describe, expect } from "vitest"
import { call, message, notes, puppet, range, story, together } from "./stage.js"
import { all } from "./worker.js"

const day = 86_400_000

const Shop = puppet("Shop", {
  once: (self, after) => self.remind("once", { after: Number(after) }, message("note once")),
  at: (self, at) => self.remind("once", { at: new Date(Number(at)) }, message("note once")),
  every: (self, every) => self.remind("every", { every: Number(every) }, message("note every"))
})

const ids = range(8).map(String)
const forAll = (node, f) => node.run(together(ids, f))
const expectNotes = (node, expected) =>
  Effect.map(forAll(node, (id) => notes(Shop, id)), (found) => expect(found).toEqual(ids.map(() => expected)))
const pay = (id) => call(Shop, id, "note paid", { key: "k" })

for (const names of ["a", "ab", "abc"]) {
  for (const [direction, offsetMillis] of [["ahead of", 2 * day], ["behind", -2 * day]]) {
    story(
      `one clock of ${names.length} that is ${direction} the time for 5 seconds loses no key and moves no reminder`,
      function*({ host, logged }) {
        const [a] = yield* Effect.forEach(names, (name) => host(name, [Shop]))
        yield* Effect.delay(forAll(a, pay), 2_000)
        yield* a.skew({ offsetMillis })
        yield* forAll(a, (id) => call(Shop, id, "once 10000"))
        yield* Effect.all([Effect.sleep(5_000), a.skew({}), Effect.sleep(3_000), forAll(a, pay)])
        yield* expectNotes(a, ["paid"])
        yield* Effect.delay(expectNotes(a, ["paid", "once"]), 3_000)
        expect(logged(new RegExp(`the clock of a is 17280\\d s ${direction}`))).not.toEqual([])
        expect(logged(/the clock of [bc]/)).toEqual([])
      }
    )
  }
}

describe("a clock that stays ahead", () => {
  for (const names of ["ab", "abc"]) {
    story(`is not believed by one of ${names.length} hosts`, function*({ host }) {
      const [a] = yield* Effect.forEach(names, (name) => host(name, [Shop], { lostAfter: 10_000 }))
      yield* Effect.delay(forAll(a, (id) => call(Shop, id, `once ${day}`)), 5_000)
      yield* a.skew({ offsetMillis: 2 * day })
      yield* Effect.delay(expectNotes(a, []), 90_000)
    })
  }

  story("is not believed by a host that joins two others with it", function*({ host }) {
    const [a] = yield* Effect.forEach("abc", (name) => host(name, [Shop]))
    yield* Effect.delay(forAll(a, (id) => call(Shop, id, `once ${day}`)), 2_000)
    yield* Effect.all([a.stop, a.skew({ offsetMillis: 2 * day }), a.restart()])
    yield* Effect.delay(expectNotes(a, []), 10_000)
  })

  story("is believed if most hosts have it", function*({ host }) {
    const [a, b, c] = yield* Effect.forEach("abc", (name) => host(name, [Shop]))
    yield* Effect.delay(forAll(c, (id) => call(Shop, id, `once ${day}`)), 2_000)
    yield* together([a, b], (node) => node.skew({ offsetMillis: 2 * day }))
    yield* Effect.delay(expectNotes(c, ["once"]), 3_000)
  })

  story("is believed by a single host after a minute, and its keys stay", function*({ host }) {
    const a = yield* host("a", [Shop], { lostAfter: 10_000 })
    yield* forAll(a, (id) => Effect.andThen(pay(id), call(Shop, id, `once ${day}`)))
    yield* a.skew({ offsetMillis: 2 * day })
    yield* Effect.all([Effect.sleep(50_000), expectNotes(a, ["paid"]), Effect.sleep(20_000), forAll(a, pay)])
    yield* expectNotes(a, ["paid", "once"])
  })
})

describe("a repeated reminder that got its time from a wrong clock is pulled back", () => {
  const corrections = {
    "by its host": () => Effect.sleep(65_000),
    "by the next owner": (a) => Effect.andThen(a.stop, a.restart())
  }
  for (const [name, correct] of Object.entries(corrections)) {
    story(name, function*({ host }) {
      const a = yield* host("a", [Shop], { lostAfter: 10_000 })
      yield* forAll(a, (id) => call(Shop, id, "every 200000"))
      yield* Effect.all([a.stop, a.skew({ offsetMillis: day }), a.restart(), Effect.sleep(5_000)])
      yield* Effect.all([expectNotes(a, ["every"]), a.skew({}), correct(a), Effect.sleep(5_000)])
      const times = (yield* a.run(all(DurableActors.reminders))).map(({ due }) => due.getTime())
      expect(times).toHaveLength(8)
      expect(Math.max(...times)).toBeLessThan(300_000)
      yield* expectNotes(a, ["every"])
    })
  }
})

story(
  "a caller whose clock was ahead does not spoil the retries of later callers",
  function*({ caller, cluster, host }) {
    const a = yield* host("a", [Shop], { sessionLifetime: 2_000 })
    const [wrong, right] = yield* Effect.forEach(["wrong", "right"], (name) => caller(name, [Shop]))
    yield* Effect.all([wrong.skew({ offsetMillis: day }), wrong.restart()])
    yield* Effect.all([forAll(wrong, (id) => call(Shop, id, "note wrong")), wrong.stop, Effect.sleep(8_000)])
    // the first attempts are lost, so each call arrives as a retry
    yield* cluster.cut(right, a)
    yield* Effect.forkChild(Effect.delay(cluster.heal, 500))
    yield* forAll(right, (id) => call(Shop, id, "note right"))
    yield* expectNotes(right, ["wrong", "right"])
  }
)

story("nor the first calls of a node that starts", function*({ caller, host }) {
  yield* host("a", [Shop], { sessionLifetime: 2_000 })
  const wrong = yield* caller("wrong", [Shop])
  yield* Effect.all([wrong.skew({ offsetMillis: day }), wrong.restart()])
  yield* Effect.all([forAll(wrong, (id) => call(Shop, id, "pass")), wrong.skew({}), wrong.stop, Effect.sleep(8_000)])
  const right = yield* wrong.restart()
  yield* forAll(right, (id) => call(Shop, id, "note right"))
  yield* expectNotes(right, ["right"])
}, { wrap: (store) => ({ ...store, coordinate: (...given) => Effect.delay(store.coordinate(...given), 20) }) })

story("nor those that follow while further sessions are forgotten", function*({ caller, cluster, host }) {
  const a = yield* host("a", [Shop], { sessionLifetime: 2_000 })
  const [wrong, right] = yield* Effect.forEach(["wrong", "right"], (name) => caller(name, [Shop]))
  yield* Effect.all([wrong.skew({ offsetMillis: day }), wrong.restart()])
  yield* Effect.all([forAll(wrong, (id) => call(Shop, id, "pass")), wrong.stop])
  for (const pause of [3_000, 8_000, 3_500, 4_000]) {
    yield* Effect.all([Effect.sleep(pause), cluster.cut(right, a), Effect.forkChild(Effect.delay(cluster.heal, 900))])
    yield* forAll(right, (id) => call(Shop, id, "note right"))
  }
  yield* expectNotes(right, ["right", "right", "right", "right"])
})

story("a repeated reminder that a late clock has pulled back returns to its time", function*({ host }) {
  const a = yield* host("a", [Shop], { lostAfter: 10_000 })
  const times = Effect.map(a.run(all(DurableActors.reminders)), (found) => found.map(({ due }) => due.getTime()).sort())
  const before = yield* Effect.andThen(forAll(a, (id) => call(Shop, id, `every ${day / 2}`)), times)
  yield* Effect.all([a.stop, a.skew({ offsetMillis: -day }), a.restart(), Effect.sleep(10_000)])
  yield* Effect.all([a.stop, a.skew({}), a.restart(), Effect.sleep(10_000)])
  expect(yield* times).toEqual(before)
  yield* expectNotes(a, [])
})

story("a host that starts a day late and is corrected fires no repeated reminder early", function*({ host }) {
  const a = yield* host("a", [Shop], { lostAfter: 10_000 })
  yield* forAll(a, (id) => call(Shop, id, `every ${day / 2}`))
  yield* Effect.all([a.stop, a.skew({ offsetMillis: -day }), a.restart(), Effect.sleep(10_000), a.skew({})])
  yield* Effect.delay(expectNotes(a, []), 80_000)
})

describe("a single reminder", () => {
  const restart = (node, offsetMillis) => Effect.all([node.stop, node.skew({ offsetMillis }), node.restart()])

  story("keeps its delay if a host that started a day ahead has set it", function*({ host }) {
    const [a, b] = yield* Effect.forEach("ab", (name) => host(name, [Shop]))
    yield* restart(a, day)
    yield* Effect.delay(forAll(b, (id) => call(Shop, id, "once 20000")), 5_000)
    yield* Effect.all([a.stop, Effect.sleep(15_000), expectNotes(b, [])])
    yield* Effect.delay(expectNotes(b, ["once"]), 15_000)
  })

  story("keeps its date if such a host has set it", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* Effect.all([restart(a, day), forAll(a, (id) => call(Shop, id, `at ${day + 10_000}`)), restart(a, 0)])
    yield* Effect.delay(expectNotes(a, []), 20_000)
  })

  story("keeps its time through a host that started a day late", function*({ host }) {
    const a = yield* host("a", [Shop])
    yield* forAll(a, (id) => call(Shop, id, "once 30000"))
    yield* Effect.all([restart(a, -day), Effect.sleep(10_000), restart(a, 0), Effect.sleep(15_000), expectNotes(a, [])])
    yield* Effect.delay(expectNotes(a, ["once"]), 8_000)
  })
})

describe("a reminder whose step was lost keeps the keys of its calls", () => {
  for (const [name, offsets] of [["is pulled back", [-day]], ["returns to its time", [-day, 0]]]) {
    for (const kind of ["after", "every"]) {
      story(`if it has \`${kind}\`, and ${name}`, function*({ host }) {
        let runs = 0
        const Payer = puppet("Payer", {
          plan: (self) => self.remind("pay", { [kind]: 30_000 }, message("pay")),
          pay: () =>
            Effect.tap(call(Shop, "s", "note paid", { once: "pay" }), () => ++runs === 1 ? Effect.never : Effect.void)
        })
        const a = yield* host("a", [Shop, Payer])
        yield* Effect.all([a.run(call(Payer, "p", "plan")), Effect.sleep(31_000)])
        for (const offsetMillis of offsets) {
          yield* Effect.all([a.stop, a.skew({ offsetMillis }), a.restart(), Effect.sleep(3_000)])
        }
        for (const count of kind === "every" ? [1, 2] : [1]) {
          while ((yield* a.run(notes(Payer, "p"))).length < count) yield* Effect.sleep(2_000)
          expect(yield* a.run(notes(Shop, "s"))).toHaveLength(count)
        }
      })
    }
  }
})
