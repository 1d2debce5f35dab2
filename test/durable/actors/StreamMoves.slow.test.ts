/** A job that returns a Stream, while its actor moves to other hosts. */
import { Effect, Fiber, Schedule, Schema, Stream } from "effect"
import { Actor, DurableActor } from "synod"
import { expect, it } from "vitest"
import { gives } from "../../lab/applications/toys.js"
import { ask, tell } from "./bank.js"
import { range, story, together } from "./stage.js"
import { jobRows, ownerIn, read, roomOf, spoken, start, stop, wordsOf } from "./streams.js"

/** Starts hosts. The words of the first attempt begin with "a", and those of the second with "b". */
const hostsOf = function*({ host, store }, names, { count = 200, millis = 50, ...options } = {}) {
  const seen = { attempts: 0, ends: 0 }
  const speak = () =>
    Stream.ensuring(spoken(wordsOf("abc"[seen.attempts++], count), millis), Effect.sync(() => seen.ends++))
  const nodes = {}
  for (const name of names) nodes[name] = yield* host(name, [roomOf(speak, options)], { handoverTimeout: 30_000 })
  yield* Effect.sleep(3_000)
  const owner = Effect.map(ownerIn(store), (name) => nodes[name])
  const other = (...gone) => Object.values(nodes).find((node) => !gone.includes(node))
  return { seen, owner, other, old: yield* owner }
}

const settled = Effect.delay(read, 40_000)

for (const [name, onWord] of [["quick", undefined], ["slow", () => Effect.sleep(70)]] as const) {
  story(`a handover keeps the attempt, with a ${name} handler`, function*(stage) {
    const { old, other } = yield* hostsOf(stage, "ab", { onWord })
    yield* old.run(start)
    yield* Effect.delay(old.stop, 1_000)
    expect(yield* other(old).run(settled)).toEqual(wordsOf("a", 200))
    expect(yield* jobRows(stage)).toEqual([])
  }, { seeds: 5 })
}

story("a handover keeps the attempt, although the next owner takes long for one batch", function*(stage) {
  const { old, other } = yield* hostsOf(stage, "ab", { count: 30, millis: 0, onWord: () => Effect.sleep(600) })
  yield* old.run(start)
  yield* Effect.delay(old.stop, 1_000)
  expect(yield* other(old).run(settled)).toEqual(wordsOf("a", 30))
})

for (const how of ["stop", "kill"]) {
  story(`an attempt at a former owner survives a ${how} of the next one`, function*(stage) {
    const { old, other, owner } = yield* hostsOf(stage, "abc", { onWord: () => Effect.sleep(70) })
    yield* old.run(start)
    const stopping = yield* Effect.forkChild(Effect.delay(old.stop, 1_000))
    const next = yield* Effect.delay(owner, 5_000)
    yield* next[how]
    yield* Fiber.join(stopping)
    expect(yield* other(old, next).run(settled)).toEqual(wordsOf("a", 200))
    expect(yield* jobRows(stage)).toEqual([])
  }, { seeds: 5 })
}

story("a cancellation at the next owner stops the Stream at the former one", function*(stage) {
  const { old, other, seen } = yield* hostsOf(stage, "ab")
  yield* old.run(start)
  yield* Effect.forkChild(Effect.delay(old.stop, 1_000))
  yield* other(old).run(Effect.delay(stop, 4_000))
  yield* Effect.sleep(200)
  expect(seen).toEqual({ attempts: 1, ends: 1 })
  const words = yield* other(old).run(settled)
  expect(words).toEqual([...wordsOf("a", words.length - 1), "stop"])
  expect(words.length).toBeGreaterThan(70)
  expect(yield* jobRows(stage)).toEqual([])
})

story("the last element can cancel its own job at the next owner", function*(stage) {
  const onWord = (self, text) => text === "a199" ? self.cancelJob("speech") : undefined
  const { old, other } = yield* hostsOf(stage, "ab", { onWord })
  yield* old.run(start)
  yield* Effect.delay(old.stop, 1_000)
  expect(yield* other(old).run(settled)).toEqual(wordsOf("a", 200))
  expect(yield* jobRows(stage)).toEqual([])
})

story("a crash of a handler at the next owner fails the attempt", function*(stage) {
  const onWord = (_, text) => text === "a100" ? Effect.die("no such word") : undefined
  const { old, other } = yield* hostsOf(stage, "ab", { onWord })
  yield* old.run(start)
  yield* Effect.delay(old.stop, 1_000)
  expect(yield* other(old).run(settled)).toEqual([...wordsOf("a", 100), ...wordsOf("b", 200)])
  expect(stage.logged(/attempt 1 of the job Speak.*no such word/)).toHaveLength(1)
}, { crashes: true })

story("a rollback to a release that cannot read the elements uses up no attempt", function*({ host, logged }) {
  const releaseOf = (fields, more) => {
    class Begin extends Actor.Message("Begin") {}
    class Count extends Actor.Request("Count", { success: Schema.Int }) {}
    class Row extends Actor.Message("Row", { number: Schema.Int, ...fields }) {}
    class Copy extends Actor.Message("Copy") {}
    const rows = Stream.mapEffect(
      Stream.range(1, 100),
      (number) => Effect.as(Effect.sleep(100), new Row({ number, ...more }))
    )
    const type = DurableActor.make("Import", {
      messages: [Begin, Count],
      private: [Row],
      jobs: [Copy],
      jobOptions: { Copy: { retry: Schedule.recurs(0) } },
      state: Schema.Int,
      initial: () => 0
    }).on((self) => ({
      Begin: (count) => (self.run(new Copy()), count),
      Count: (count) => Actor.reply(count, count),
      Row: (_, { number }) => number
    }), { Copy: () => rows })
    return { type, begin: (id) => tell(type, id, new Begin()), count: (id) => ask(type, id, new Count()) }
  }
  const [earlier, later] = [releaseOf({}, {}), releaseOf({ note: Schema.optional(Schema.String) }, { note: "new" })]
  const ids = range(6).map(String)
  yield* (yield* host("first", [earlier.type])).stop
  const a = yield* host("a", [later.type], { handoverTimeout: 30_000 })
  yield* a.run(together(ids, later.begin))
  const b = yield* Effect.delay(host("b", [earlier.type]), 1_000)
  yield* Effect.delay(a.stop, 1_000)
  expect(yield* b.run(Effect.delay(together(ids, earlier.count), 12_000))).toEqual(ids.map(() => 100))
  expect(logged(/cannot be read/)).not.toEqual([])
  expect(logged(/has failed/)).toEqual([])
})

story("a takeover ends the attempt, and the next one begins anew", function*(stage) {
  const { old, other } = yield* hostsOf(stage, "ab")
  yield* old.run(start)
  yield* Effect.delay(old.kill, 1_025)
  expect(yield* other(old).run(settled)).toEqual([...wordsOf("a", 20), ...wordsOf("b", 200)])
})

it("a check says that it cannot explore a Stream", async () => {
  const always = { anything: () => true }
  await gives(
    { actors: [roomOf(() => spoken(["a"]))], clients: { ann: start }, always },
    "unknown",
    /Speak.* returns a Stream, which a check cannot explore/
  )
})
