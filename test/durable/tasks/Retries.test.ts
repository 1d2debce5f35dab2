/** Work that is retried adds each task and each item once, and an operator can end work whose outcome is in doubt. */
import { Effect, Schedule, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { Activity } from "effect/workflow"
import { DurableActors, Task } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { describe, expect } from "vitest"
import { call, deadLetters, message, notes, outcomeOf, post, puppet, range, work } from "../actors/stage.js"
import { body, finish, story } from "../workflows/office.js"
import { probe } from "./world.js"

const Bank = puppet("Bank")
const queue = PersistedQueue.make({ name: "credits", schema: Schema.String })
const offer = (text) => Effect.flatMap(queue, (one) => one.offer(text))
const takeAll = (f) => Effect.forkDetach(Effect.flatMap(queue, (one) => Effect.forever(Effect.exit(one.take(f)))))
const causes = Effect.map(deadLetters, (letters) => letters.map(({ cause }) => cause))
const retryLetter = Effect.flatMap(deadLetters, ([{ key }]) => DurableActors.resend(key))
const settled = (effect) => Effect.tap(effect, Effect.sleep(10_000))
const refusal = expect.stringContaining("has not repeated")

/** Gives `f` the number of each attempt, and fails the first. */
const failingOnce = (f) => {
  const counts = new Map()
  return (id = "") =>
    Effect.suspend(() => {
      const n = counts.set(id, (counts.get(id) ?? 0) + 1).get(id)
      return Effect.andThen(f(n, id), n === 1 ? Effect.fail("down") : Effect.void)
    })
}

const shopOf = (attempt, options?) =>
  puppet("Shop", { run: (self, id) => self.run(work(`job ${id}`)), job: (_, id) => attempt(id) }, options)

describe("a task whose payload changes with each attempt is added once", () => {
  for (const isKeyed of [false, true]) {
    story(isKeyed ? "with a key" : "without a key", function*({ host }) {
      const p = probe()
      const Shop = shopOf(failingOnce((n, id) => p.add(`${id} ${n}`, isKeyed ? { key: id } : {})))
      const a = yield* host("a", [], { actors: [Shop, ...p.types] })
      yield* a.run(settled(Effect.forEach(range(3), (id) => call(Shop, "x", `run ${id}`))))
      expect([p.ended.toSorted(), yield* a.run(causes)]).toEqual([["0 1", "1 1", "2 1"], [refusal, refusal, refusal]])
    })
  }

  story("by a handler", function*({ host }) {
    const p = probe()
    const add = failingOnce((n) => outcomeOf(p.add(`${n}`)))
    const Shop = puppet("Shop", { add: () => Effect.orDie(add()) })
    const a = yield* host("a", [], { actors: [Shop, ...p.types] })
    yield* a.run(settled(post(Shop, "x", "add")))
    expect(p.ended).toEqual(["1"])
  }, { crashes: true })
})

describe("addAll adds each task once, and in order", () => {
  const keysOf = (n) => [{}, { serialKey: `${n % 5}` }, { key: `${n}` }][n % 3]
  const items = range(90).map((n) => ({ payload: { text: `${n}` }, ...keysOf(n) }))

  for (const script of ["run", "add"]) {
    story(script === "run" ? "for a job that is cut off" : "for a handler that is cut off", function*({ host }) {
      const p = probe()
      let attempts = 0
      const addAll = Effect.suspend(() => {
        const all = Task.addAll(p.task, items)
        return ++attempts < 3 ? Effect.timeout(all, 7 * attempts) : all
      })
      const scripts = { run: (self) => self.run(work("job")), job: () => addAll, add: () => Effect.orDie(addAll) }
      const Shop = puppet("Shop", scripts)
      const a = yield* host("a", [], { actors: [Shop, ...p.types] })
      yield* a.run(settled(post(Shop, "x", script)))
      expect([yield* a.run(causes), attempts, p.ended.length, new Set(p.ended).size]).toEqual([[], 3, 90, 90])
      const isOfSerialKey = (n) => keysOf(Number(n)).serialKey === "2"
      expect(p.ended.filter(isOfSerialKey)).toEqual(range(90).filter(isOfSerialKey).map(String))
    }, { crashes: true })
  }
})

describe("an offer without an id", () => {
  const store = ActorQueues.store()

  story("takes effect once for a job, and returns the id of its item", function*({ host }) {
    const ids = []
    const taken = []
    const Shop = shopOf(failingOnce(() => Effect.map(Effect.all([offer("x"), offer("x")]), (two) => ids.push(two))))
    const a = yield* host("a", [], { actors: [Shop, store] })
    yield* a.run(takeAll((_, { id }) => Effect.sync(() => taken.push(id))))
    yield* a.run(settled(call(Shop, "x", "run it")))
    expect(taken).toHaveLength(2)
    expect(ids).toEqual([taken, taken])
  })

  story("takes effect once for an activity", function*({ host, step }) {
    const taken = []
    const attempt = failingOnce(() => Effect.orDie(offer("x")))
    const layer = body(function*() {
      return yield* Activity.retry(step("offer", attempt()), { times: 1 })
    })
    const a = yield* host("a", layer, { actors: [store] })
    yield* a.run(takeAll((text) => Effect.sync(() => taken.push(text))))
    expect([yield* a.run(settled(finish())), taken]).toEqual(["offer", ["x"]])
  })

  story("is refused if its item has changed", function*({ host }) {
    const Shop = shopOf(failingOnce((n) => offer(`${n}`)))
    const a = yield* host("a", [], { actors: [Shop, store] })
    yield* a.run(settled(call(Shop, "x", "run it")))
    expect(yield* a.run(causes)).toEqual([refusal])
  })
})

describe("work that succeeds without a later call of an earlier attempt says so, and its retry ends it", () => {
  const inDoubt = [expect.stringMatching(/has succeeded.*A discard accepts/)]
  const callsOf = (n) =>
    Effect.forEach(n === 1 ? ["begun", "failed"] : ["begun"], (text) => post(Bank, "x", `note ${text}`))

  story("a task does not run again", function*({ host }) {
    const p = probe({ retention: "1 hour" }, failingOnce(callsOf))
    const a = yield* host("a", [], { actors: [Bank, ...p.types] })
    yield* a.run(settled(p.add("ship", { key: "k" })))
    expect(yield* a.run(causes)).toEqual(inDoubt)
    yield* a.run(settled(retryLetter))
    expect([p.ended, yield* a.run(causes), yield* a.run(p.status("k"))]).toEqual([["ship"], [], "Succeeded"])
  })

  story("a job sends its result, and no message of onGiveUp", function*({ host }) {
    const attempt = failingOnce(callsOf)
    const Work = { retry: Schedule.recurs(3), onGiveUp: () => message("note given up") }
    const Shop = shopOf(() => Effect.as(attempt(), "shipped"), { jobOptions: { Work } })
    const a = yield* host("a", [], { actors: [Bank, Shop] })
    yield* a.run(settled(call(Shop, "x", "run it")))
    expect(yield* a.run(causes)).toEqual(inDoubt)
    yield* a.run(settled(retryLetter))
    expect(yield* a.run(Effect.all([causes, notes(Shop, "x")]))).toEqual([[], ["shipped"]])
  })

  story("an item is given up at once", function*({ host }) {
    let attempts = 0
    const attempt = failingOnce((n) => callsOf(attempts = n))
    const a = yield* host("a", [], { actors: [Bank, ActorQueues.store()] })
    yield* a.run(settled(Effect.andThen(offer("x"), takeAll(() => attempt()))))
    expect([attempts, yield* a.run(causes)]).toEqual([2, inDoubt])
    yield* a.run(settled(retryLetter))
    expect([attempts, yield* a.run(causes)]).toEqual([3, []])
  })
})
