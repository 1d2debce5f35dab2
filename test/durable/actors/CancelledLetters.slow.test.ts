/** What an actor has cancelled or replaced does not come back through its dead letter, unless an operator forces that. */
import { Effect } from "effect"
import { DurableActor, DurableActors, Supervision } from "synod"
import { describe, expect } from "vitest"
import { call, deadLetters, message, notes, outcomeOf, puppet, range, story, work } from "./stage.js"

const crashes = { crashes: true }
const atOnce = { supervision: Supervision.resume }

const begin = function*({ host, keys }, first, options = atOnce, millis = 3_500) {
  const world = { isDown: true, setsOnWake: false }
  const Seat = puppet(
    "Seat",
    {
      expire: () => world.isDown ? Effect.die("down") : "expired",
      hold: (self) => self.remind("expiry", { after: 100 }, message("expire")),
      poll: (self) => self.remind("expiry", { every: 1_000 }, message("expire")),
      extend: (self, name) => self.remind(name || "expiry", { after: "1 day" }, message("pass")),
      wake: (self) => world.setsOnWake && self.remind("expiry", { after: "1 day" }, message("pass")),
      pay: (self) => self.cancel("expiry"),
      regret: (self) => (self.cancel("expiry"), Effect.fail("regret")),
      delete: (self) => self.delete(),
      crowd: (self, count) =>
        range(Number(count)).forEach((i) => self.remind(`r${i}`, { after: 1 }, message("expire"))),
      start: (self) => self.run(work("job"), { name: "n" }),
      replace: (self) => self.run(work("pass"), { name: "n" }),
      stop: (self, name) => self.cancelJob(name || "n"),
      job: () => message("expire"),
      slowly: (self) => Effect.map(Effect.sleep(500), () => self.cancel("expiry"))
    },
    { onWake: () => message("wake"), order: "relaxed", ...options }
  )
  const a = yield* host("a", [Seat])
  const perform = (words) => a.run(outcomeOf(call(Seat, "x", words)))
  yield* Effect.andThen(perform(first), Effect.sleep(millis))
  return {
    a,
    perform,
    Seat,
    world,
    letters: a.run(deadLetters),
    noteCount: Effect.map(keys("counters"), (all) => all.filter((key) => key.startsWith("~order/")).length),
    resend: ({ key }, options?) => a.run(Effect.catch(DurableActors.resend(key, options), Effect.succeed)),
    state: Effect.delay(a.run(notes(Seat, "x")), 1_000)
  }
}

describe("a dead letter needs force", () => {
  const cases = [
    ["hold", "pay"],
    ["hold", "extend"],
    ["hold", "delete"],
    ["poll", "pay"],
    ["start", "stop"],
    ["start", "replace"],
    ["hold", "pay", { order: "strict", ...atOnce }],
    ["start", "replace", {}, 720_000]
  ]
  for (const [first, then, options, millis] of cases) {
    story(`after "${first}" and "${then}", with [${Object.keys(options ?? atOnce)}]`, function*(stage) {
      const { a, letters, noteCount, perform, resend, state, world } = yield* begin(stage, first, options, millis)
      expect([yield* letters, yield* noteCount]).toMatchObject([[{ needsForce: false, sender: undefined }], 1])
      yield* Effect.all([a.stop, a.restart(), perform(then), a.stop, a.restart()])
      world.isDown = false
      const [letter] = yield* letters
      expect(letter).toMatchObject({ needsForce: true, passedBy: ["Ask"] })
      const detail = expect.stringMatching(/has cancelled or replaced the (reminder|job) .* when it handled Ask/)
      expect([yield* resend(letter), yield* state]).toMatchObject([{ reason: "Unsupported", detail }, []])
      expect([yield* resend(letter, { force: true }), yield* state, yield* noteCount]).toEqual([true, ["expired"], 0])
    }, { ...crashes, maxTurns: 3e6 })
  }
})

describe("a dead letter needs no force", () => {
  for (const [first, ...steps] of [["hold", "regret", "extend other", "stop expiry"], ["start", "stop m", "delete"]]) {
    story(`after "${first}", ${steps.join(", ")} and a wake that sets the reminder again`, function*(stage) {
      const { a, letters, perform, resend, state, world } = yield* begin(stage, first)
      Object.assign(world, { isDown: false, setsOnWake: true })
      yield* Effect.all([a.stop, a.restart(), Effect.forEach(steps, perform)])
      expect([yield* resend((yield* letters)[0]), yield* state]).toEqual([true, ["expired"]])
    }, crashes)
  }
})

story("a retried reminder that is cancelled on its way becomes a dead letter again", function*(stage) {
  const { letters, perform, resend, state, world } = yield* begin(stage, "hold")
  world.isDown = false
  const [letter] = yield* letters
  const [, isResent] = yield* Effect.all([perform("slowly"), Effect.delay(resend(letter), 100)], { concurrency: 2 })
  expect([isResent, yield* state, yield* letters]).toMatchObject([true, [], [{ needsForce: true }]])
}, crashes)

story("dead reminders leave half of the records to sends, and need force without one", function*(stage) {
  const { a, letters, noteCount, Seat } = yield* begin(stage, "crowd 502")
  expect([yield* noteCount, (yield* letters).filter(({ needsForce }) => needsForce).length]).toEqual([500, 2])
  yield* a.run(Effect.flatMap(DurableActor.ref(Seat, "x"), DurableActors.purge))
  expect(yield* noteCount).toBe(0)
}, crashes)
