/** A job that returns a Stream, while its actor moves to other hosts. */
import { Effect, Fiber, Stream } from "effect"
import { expect, it } from "vitest"
import { gives } from "../applications/toys.js"
import { story } from "./stage.js"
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
    const stopping = yield* Effect.fork(Effect.delay(old.stop, 1_000))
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
  yield* Effect.fork(Effect.delay(old.stop, 1_000))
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
