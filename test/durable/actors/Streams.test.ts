/** The laws of jobs that return a Stream, at one host. */
import { it } from "@effect/vitest"
import { Context, Effect, Schedule, Stream } from "effect"
import { DurableActor, DurableActors } from "synod"
import { DurableActorTest } from "synod/testing"
import { expect } from "vitest"
import { deadLetters, range, story } from "./stage.js"
import { jobRows, read, roomOf, spoken, Start, start, stop, word, wordsOf } from "./streams.js"

const settled = Effect.delay(read, 10_000)

story("the actor handles all elements in order, equal ones too", function*(stage) {
  const texts = [...wordsOf("w", 600), "same", "same"]
  const a = yield* stage.host("a", [roomOf(() => Stream.fromIterable(texts.map(word)))])
  yield* a.run(start)
  expect(yield* a.run(settled)).toEqual(texts)
  expect(yield* jobRows(stage)).toEqual([])
})

story("a failed attempt is handled up to its failure, and the next one whole", function*({ host }) {
  let attempts = 0
  const speak = () =>
    ++attempts === 1 ? Stream.concat(spoken(["a", "b"], 0), Stream.fail("broken")) : spoken(["a", "b", "c"])
  const a = yield* host("a", [roomOf(speak, { onWord: () => Effect.sleep(300) })])
  yield* a.run(start)
  expect(yield* a.run(settled)).toEqual(["a", "b", "a", "b", "c"])
})

story("the waiting elements of an attempt that has timed out do not mix with the next", function*({ host }) {
  let attempts = 0
  const speak = () => spoken(++attempts === 1 ? wordsOf("old", 50) : ["new0", "new1"], 0)
  const jobOptions = { Speak: { timeout: 1_000, retry: Schedule.spaced(1) } }
  const a = yield* host("a", [roomOf(speak, { jobOptions, onWord: () => Effect.sleep(300) })])
  yield* a.run(start)
  expect(yield* a.run(settled)).toEqual([...wordsOf("old", 4), "new0", "new1"])
})

story("no element is handled after the step that cancels its job", function*(stage) {
  let isInterrupted = false
  const endless = Stream.concat(spoken(wordsOf("w", 200), 0), Stream.never)
  const speak = () => Stream.ensuring(endless, Effect.sync(() => isInterrupted = true))
  const a = yield* stage.host("a", [roomOf(speak, { onWord: () => Effect.sleep(100) })])
  yield* a.run(start)
  yield* a.run(Effect.delay(stop, 250))
  expect(yield* a.run(settled)).toEqual([...wordsOf("w", 3), "stop"])
  expect([isInterrupted, yield* jobRows(stage)]).toEqual([true, []])
})

story("no element is handled after the step that replaces its job", function*({ host }) {
  let jobs = 0
  const speak = () => spoken(wordsOf(++jobs === 1 ? "old" : "new", 5), 0)
  const a = yield* host("a", [roomOf(speak, { onWord: () => Effect.sleep(100) })])
  yield* a.run(start)
  yield* a.run(Effect.delay(start, 150))
  expect(yield* a.run(settled)).toEqual([...wordsOf("old", 2), ...wordsOf("new", 5)])
})

story("a crash of an element's handler ends the attempt at once, and is logged", function*({ host, logged }) {
  let attempts = 0
  const speak = () => ++attempts === 1 ? Stream.concat(spoken(["a", "bad", "c"], 0), Stream.never) : spoken(["again"])
  const onWord = (_, text) => text === "bad" ? Effect.die(new TypeError("no such word")) : undefined
  const a = yield* host("a", [roomOf(speak, { onWord })])
  yield* a.run(start)
  expect(yield* a.run(settled)).toEqual(["a", "again"])
  expect(logged(/attempt 1 of the job Speak.*the handler of Word has crashed.*no such word/)).toHaveLength(1)
  expect(yield* a.run(deadLetters)).toEqual([])
}, { crashes: true })

for (
  const [name, element, cause] of [
    ["is no message", { text: "plain" }, /is no valid message of Room/],
    ["is too large", word("x".repeat(60_000)), /the maximum is 50000 \(maxStepBytes \/ 2\)/]
  ] as const
) {
  story(`a job is given up at once if an element ${name}`, function*({ host }) {
    const a = yield* host("a", [roomOf(() => Stream.make(word("a"), element))], { maxStepBytes: 100_000 })
    yield* a.run(start)
    expect(yield* a.run(settled)).toEqual(["a", expect.stringMatching(cause)])
  }, { crashes: true })
}

story("the elements for a paused actor wait, and none is lost", function*({ host }) {
  const Room = roomOf(() => spoken(wordsOf("w", 20), 100))
  const a = yield* host("a", [Room])
  const ref = yield* a.run(DurableActor.ref(Room, "x"))
  yield* a.run(start)
  yield* a.run(Effect.delay(DurableActors.pause(ref), 500))
  yield* a.run(Effect.delay(DurableActors.resume(ref), 5_000))
  expect(yield* a.run(settled)).toEqual(wordsOf("w", 20))
})

story("a pause that outlasts the timeout uses up no attempt", function*({ host, logged }) {
  const jobOptions = { Speak: { timeout: 3_000, retry: Schedule.recurs(0) } }
  const Room = roomOf(() => spoken(wordsOf("w", 20), 100), { jobOptions })
  const a = yield* host("a", [Room])
  const ref = yield* a.run(DurableActor.ref(Room, "x"))
  yield* a.run(start)
  yield* a.run(Effect.delay(DurableActors.pause(ref), 450))
  yield* a.run(Effect.delay(DurableActors.resume(ref), 10_000))
  expect(yield* a.run(settled)).toEqual([...wordsOf("w", 4), ...wordsOf("w", 20)])
  expect(logged(/has failed/)).toEqual([])
})

story("a long Stream is logged only once it falls silent", function*({ host, logged }) {
  const Room = roomOf(() => Stream.concat(spoken(wordsOf("w", 10), 1_000), Stream.never))
  const a = yield* host("a", [Room], { warnAfter: 2_000 })
  yield* a.run(start)
  yield* Effect.sleep(10_000)
  expect(logged(/has not ended/)).toEqual([])
  yield* Effect.sleep(10_000)
  expect(logged(/has not ended/)).toHaveLength(1)
})

const store = { isStalled: false, commits: 0, keys: new Set() }

const watched = (own) => ({
  ...own,
  commit: (batches) =>
    Effect.gen(function*() {
      while (store.isStalled) yield* Effect.sleep(100)
      store.commits++
      for (const { key, table } of batches.flatMap(({ writes }) => writes)) store.keys.add(`${table}/${key}`)
      return yield* own.commit(batches)
    })
})

story("elements share commits, and write no rows of their own", function*({ host }) {
  const a = yield* host("a", [
    roomOf(() => Stream.unwrap(Effect.as(Effect.sleep(100), Stream.fromIterable(wordsOf("w", 1_000).map(word)))))
  ])
  yield* a.run(start)
  store.commits = 0
  store.keys.clear()
  yield* Effect.sleep(2_000)
  expect(store.commits).toBeLessThan(20)
  expect([...store.keys].filter((key) => !/^(counters\/~clock|answers)/.test(key)).sort()).toEqual([
    expect.stringMatching(/^actors\//),
    expect.stringMatching(/^jobs\//)
  ])
  expect(yield* a.run(read)).toHaveLength(1_000)
}, { wrap: watched })

for (const [size, most] of [[10, 256], [50_000, 6]]) {
  story(`a stalled store stops the Stream after ${most} elements of ${size} bytes`, function*({ host }) {
    let pulled = 0
    const next = Effect.sync(() => {
      store.isStalled = pulled++ === 0 || store.isStalled
      return word("x".repeat(size))
    })
    const speak = () => Stream.flatMap(Stream.fromIterable(range(300)), () => Stream.fromEffect(next))
    const a = yield* host("a", [roomOf(speak)])
    yield* a.run(start)
    yield* Effect.sleep(1_000)
    store.isStalled = false
    expect(pulled).toBe(most)
    expect(yield* a.run(settled)).toHaveLength(300)
  }, { wrap: watched })
}

class Model extends Context.Service<Model, ReadonlyArray<string>>()("Model") {}

it.effect("DurableActorTest runs a Stream on its clock, with the services of the test", () =>
  DurableActorTest.run(
    roomOf(() => Stream.unwrap(Effect.map(Model, (texts) => spoken(texts, 1_000)))),
    "x",
    {},
    (room) =>
      Effect.gen(function*() {
        yield* room.tell(new Start())
        yield* room.advance(2_500)
        expect(yield* room.state).toEqual(["a", "b"])
        yield* room.advance(1_000)
        expect(yield* room.state).toEqual(["a", "b", "c"])
      })
  ).pipe(Effect.provideService(Model, ["a", "b", "c"])))
