import { Effect, Layer, Schema } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { nextTime } from "synod/durable/actors/internal/reminders/schedules"
import { ActorCheck } from "synod/lab"
import { afterStep, nextReminders } from "synod/lab/applications/internal/rules/reminders"
import { expect } from "vitest"
import { seedsTo } from "../../scale.js"
import { it } from "../../simulated.js"
import { pickerOf } from "./generator.js"
import * as toys from "./toys.js"

/** Takes random steps at concrete times, and tells the rule only their delays. Returns them if it forbids a firing. */
const forbiddenRunOf = (seed) => {
  const pick = pickerOf(seed)
  const [dues, steps] = [new Map(), []]
  let [now, all] = [0, {}]
  while (steps.length < 14) {
    const earliest = [...dues.keys()].filter((name) => dues.get(name) === Math.min(...dues.values()))
    if (!earliest.every((name) => nextReminders(all).includes(name))) return JSON.stringify({ seed, earliest, steps })
    const fired = pick(undefined, ...earliest, ...earliest)
    const isWake = fired === undefined && pick(true, false, false)
    now = Math.max(now, dues.get(fired) ?? 0) + pick(1, 1, 1, 40, 100, 700)
    const [before, reminders, repeat] = [new Map(dues), {}, all[fired]?.repeat]
    dues.delete(fired)
    if (repeat !== undefined) {
      dues.set(fired, nextTime(repeat, before.get(fired), now))
      reminders[fired] = { repeat, due: 0, delay: 0, progress: 0, isRepetition: true }
    }
    for (let left = pick(0, 0, 1, 2, 3), progress = 0; left > 0; left--) {
      const [name, delay, wait] = [pick("w", "x", "y", "z"), pick(0, 100, 100, 200, 250, 2_000), pick(0, 0, 0, 300)]
      const kind = pick("after", "after", "after", "every", "every", "at", "cancel")
      now += wait
      progress += wait
      // `onWake` leaves an overdue reminder at its time. A date that it sets again is the same
      if (isWake && kind === "at") continue
      dues.set(name, isWake && before.get(name) <= now ? before.get(name) : now + delay)
      reminders[name] = kind === "at" ? { due: now + delay, progress } : { due: delay, delay, progress }
      if (kind === "every") reminders[name].repeat = { _tag: "Every", millis: pick(100, 300) }
      if (kind === "cancel" && dues.delete(name)) delete reminders[name]
    }
    const keptReminders = [...dues.keys()].filter((name) => !(name in reminders))
    all = afterStep({ application: {}, now: 0, isTimed: false }, all, { keptReminders, reminders }, fired, isWake)
    steps.push({ now, fired, isWake, reminders })
  }
  return undefined
}

it("the check allows each order of reminders that concrete times allow", () => {
  for (const seed of seedsTo(300, 1_000)) expect(forbiddenRunOf(seed)).toBeUndefined()
})

class Ring extends Actor.Message("Ring", { name: Schema.String }) {}
const table = ActorCheck.table("table")

/**
 * Returns the orders in which the reminders fire. A client sends the digits among the names of `scripts`. A script runs at
 * the first message of its name, and lists reminders and Effects. A reminder ends at its second firing.
 */
const ordersOf = (scripts) =>
  Effect.gen(function*() {
    const Alarm = DurableActor.make("Alarm", { messages: [Ring], state: Schema.String, initial: () => "" }).on((
      self
    ) => ({
      Ring: (rung, { name }) =>
        Effect.gen(function*() {
          if (rung.includes(name)) self.cancel(name)
          for (const line of rung.includes(name) ? [] : scripts[name] ?? []) {
            if (Effect.isEffect(line)) yield* line
            else self.remind(line[0], line[1], new Ring({ name: line[0] }))
          }
          return rung + name
        })
    }))
    const ring = (name) => Effect.flatMap(DurableActor.ref(Alarm, "a"), DurableActor.tell(new Ring({ name })))
    const orders = new Set()
    const { verdict } = yield* ActorCheck.run({
      actors: [Alarm],
      clients: { ann: Effect.forEach(Object.keys(scripts).filter(Number), ring) },
      maxFaults: 0,
      atEnd: { noted: ({ stateOf }) => orders.add(stateOf(Alarm, "a").replaceAll(/\d/g, "")).size > 0 }
    })
    expect(verdict).toBe("holds")
    return [...orders].sort().join(" ")
  })

const [x, y, z] = ["x", "y", "z"].map((name) => (after, every?) => [name, { after, every }])

for (
  const [law, scripts, orders] of [
    ["the reminders of one step fire by their delays", { 1: [z(300), x(100), y(200)] }, "xyz"],
    ["a later reminder with the same delay fires later", { 1: [x(100)], 2: [y(100)] }, "xy"],
    ["a later reminder with a shorter delay may fire first", { 1: [x(200)], 2: [y(100)] }, "xy yx"],
    ["the delays of a chain add up", { 1: [x(100), z(150)], x: [y(100)] }, "xzy"],
    ["a repetition cannot pass an earlier time", { 1: [x(100, 100), y(150)] }, "xyx"],
    ["a late repetition leaves times out", { 1: [x(100, 100), y(250)] }, "xxy xyx"],
    ["dates keep their order", { 1: [["x", { at: new Date(2e12) }], ["y", { at: new Date(3e12) }]] }, "xy"],
    ["time passes while a handler waits", { 1: [x(200), table.get("key"), y(100)] }, "xy yx"],
    ["time passes while a handler sleeps", { 1: [x(200), Effect.sleep(50), y(100)] }, "xy yx"],
    ["a wait before both reminders changes nothing", { 1: [table.get("key"), x(200), y(100)] }, "yx"],
    ["a repeated reminder can put itself off", { 1: [x(100, 100)], x: [x(900, 100), y(500)] }, "xyx"],
    ["a repeated reminder can hurry itself", { 1: [x(100, 100), y(150)], x: [x(0, 100)] }, "xxy xyx"]
  ]
) it.effect(law, () => Effect.map(ordersOf(scripts), (found) => expect(found).toBe(orders)))

it.sim(
  "a due reminder has the message that onWake has given it, as in the check",
  { seeds: 1 },
  Effect.suspend(() => {
    const actor = toys.toy({
      onWake: () => toys.next,
      Next: (
        self,
        state
      ) => (self.remind("once", { after: "10 seconds" }, toys.put(state ? "new" : "old")), `${state}.`)
    })
    return Effect.gen(function*() {
      yield* toys.tell("a", toys.go)
      yield* Effect.sleep("15 seconds")
      expect(yield* toys.get("a")).toBe("..new.")
    }).pipe(
      Effect.provide(Layer.provide(DurableActors.layer([actor], { sleepAfter: "1 second" }), ActorStore.layerMemory))
    )
  })
)
