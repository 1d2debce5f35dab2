/** An actor behaves the same whether or not it has slept. */
import { expect } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { ask } from "./bank.js"
import { call, message, notes, post, puppet, story, work } from "./stage.js"
import { all } from "./worker.js"

const short = { sleepAfter: 200 }

const roomOf = (lines = [], options = {}) =>
  puppet(
    "Room",
    {
      prepare: (self) =>
        Effect.gen(function*() {
          self.remind("sweep", { every: "1 hour" }, message("pass"))
          lines.push("acquired")
          yield* Effect.addFinalizer(() => Effect.sync(() => lines.push("released")))
          return "prepared"
        }),
      closeSlowly: (self) => Effect.map(Effect.sleep(100), () => self.delete()),
      close: (self) => void (self.publish("closed"), self.delete())
    },
    { onWake: () => message("prepare"), ...options }
  )

for (const [name, options] of [["stays awake", {}], ["sleeps", short]]) {
  story(
    `a deleted actor that ${name} releases its resources, and runs onWake before its next message`,
    function*({ host }) {
      const lines = []
      const Room = roomOf(lines)
      const node = yield* host("a", [Room], options)
      yield* node.run(post(Room, "r", "close"))
      yield* Effect.sleep(2_000)
      expect(lines).toEqual(["acquired", "released"])
      expect(yield* node.run(all(DurableActors.reminders))).toEqual([])
      expect(yield* node.run(notes(Room, "r"))).toEqual(["prepared"])
      expect(yield* node.run(all(DurableActors.reminders))).toHaveLength(1)
    }
  )
}

story("a message that waits behind a deletion follows onWake", function*({ host }) {
  const Room = roomOf()
  const node = yield* host("a", [Room])
  yield* Effect.forkChild(node.run(call(Room, "r", "closeSlowly")))
  yield* Effect.sleep(50)
  yield* node.run(call(Room, "r", "note next"))
  expect(yield* node.run(notes(Room, "r"))).toEqual(["prepared", "next"])
})

story("an onWake that deletes its actor lets messages pass", function*({ host }) {
  const Room = roomOf([], { onWake: () => message("close") })
  const node = yield* host("a", [Room])
  expect(yield* node.run(call(Room, "r", "note hello"))).toBe("hello")
})

story("the subscriber that reads the last event of a deleted actor does not create it again", function*({ host }) {
  const lines = []
  const Room = roomOf(lines)
  const node = yield* host("a", [Room])
  const events = Stream.unwrap(Effect.map(DurableActor.ref(Room, "r"), (ref) => DurableActor.events(ref)))
  yield* Effect.forkChild(node.run(Stream.runDrain(events)))
  yield* Effect.sleep(100)
  yield* node.run(post(Room, "r", "close"))
  yield* Effect.sleep(12_000)
  expect(lines).toEqual(["acquired", "released"])
})

class Get extends Actor.Request("Get", { success: Schema.String }) {}
const teamOf = (initial) =>
  DurableActor.make("Team", { messages: [Get], state: Schema.Struct({ code: Schema.String }), initial })
    .on({ Get: (team) => Actor.reply(team.code, team) })

let draws = 0
const draw = () => String(draws++)
const rarely = () => String(draws++ % 8 === 7)
// oxlint-disable-next-line no-restricted-properties -- a helper that users write
const day = () => String(Math.floor(Date.now() / 86_400_000))
const initials = {
  "the day from a helper": () => ({ code: day() }),
  "a hidden draw": () => ({ code: draw() }),
  "a draw from few values": () => ({ code: rarely() }),
  // oxlint-disable-next-line house/no-wall-clock -- an `initial` that users write
  "the time": () => ({ code: new Date().toDateString() })
}

for (const [name, initial] of Object.entries(initials)) {
  story(`a state from an initial with ${name} is stored when a caller gets it`, function*({ host, keys }) {
    const Team = teamOf(initial)
    const node = yield* host("a", [Team], short)
    const first = yield* node.run(ask(Team, "t", new Get()))
    expect(yield* keys("actors")).toEqual(["Team/t"])
    yield* Effect.sleep(1_500)
    expect(yield* node.run(ask(Team, "t", new Get()))).toBe(first)
  })
}

story(
  "a read stores no initial state until that is seen to change, which is logged",
  function*({ host, keys, logged }) {
    const day = { name: "Monday" }
    const Team = teamOf((id) => ({ code: `${id} ${day.name}` }))
    const node = yield* host("a", [Team], short)
    yield* node.run(ask(Team, "t", new Get()))
    yield* Effect.sleep(1_500)
    yield* node.run(ask(Team, "u", new Get()))
    expect(yield* keys("actors")).toEqual([])
    day.name = "Tuesday"
    yield* Effect.sleep(1_500)
    yield* node.run(ask(Team, "v", new Get()))
    expect(yield* keys("actors")).toEqual(["Team/v"])
    expect(logged(/`initial` of Team/)).toHaveLength(1)
  }
)

const importerOf = (wake, finish = () => "imported") => {
  const keys = []
  let isDone = false
  const Importer = puppet(
    "Importer",
    {
      wake: (self) => isDone ? undefined : wake(self),
      load: ({ key }) => (keys.push(key), Effect.as(Effect.sleep(3_000), message("finish"))),
      finish: () => Effect.tap(Effect.sync(finish), () => Effect.sync(() => isDone = true))
    },
    { onWake: () => message("wake") }
  )
  return { Importer, keys }
}
const runImport = (self) => self.run(work("load"), { name: "import" })
const poll = (node, type, times) =>
  Effect.replicateEffect(Effect.andThen(node.run(notes(type, "x")), Effect.sleep(1_000)), times)

for (const [waker, polls] of [["callers wake", 6], ["its result wakes", 1]]) {
  story(`a named job of onWake runs once, although ${waker} the actor`, function*({ host }) {
    const { Importer, keys } = importerOf(runImport)
    const a = yield* host("a", [Importer], short)
    yield* Effect.andThen(poll(a, Importer, polls), Effect.sleep(10_000))
    expect([keys.length, yield* a.run(notes(Importer, "x"))]).toEqual([1, ["imported"]])
  })
}

story("a named job of onWake is not repeated while its crashed result waits", function*({ host }) {
  let crashes = 0
  const { Importer, keys } = importerOf(runImport, () => crashes++ < 6 ? JSON.parse("{") : "imported")
  const a = yield* host("a", [Importer], short)
  yield* Effect.andThen(poll(a, Importer, 1), Effect.sleep(20_000))
  expect([keys.length, yield* a.run(notes(Importer, "x"))]).toEqual([1, ["imported"]])
}, { crashes: true })

let wakes = 0
const restarts = {
  "it cancels first": (self) => (self.cancelJob("import"), runImport(self)),
  "has other content": (self) => self.run(work(`load ${wakes++}`), { name: "import" })
}

for (const [how, wake] of Object.entries(restarts)) {
  story(`onWake restarts a named job that ${how}`, function*({ host }) {
    const { Importer, keys } = importerOf(wake)
    yield* poll(yield* host("a", [Importer], short), Importer, 3)
    expect(new Set(keys).size).toBeGreaterThanOrEqual(3)
  })
}

story("wakes do not put off a reminder that onWake sets with a delay", function*({ host }) {
  const Alarm = puppet(
    "Alarm",
    { wake: (self) => self.remind("ring", { after: 4_500 }, message("note rang")) },
    { onWake: () => message("wake") }
  )
  const a = yield* host("a", [Alarm], short)
  yield* poll(a, Alarm, 6)
  expect(yield* a.run(notes(Alarm, "x"))).toEqual(["rang"])
})
