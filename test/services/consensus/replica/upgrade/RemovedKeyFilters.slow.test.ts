/** A release may remove its filter on keys in a rolling deploy, and the replicas still decide each command alike. */
import { Cause, Clock, Effect, Exit, Fiber, Random } from "effect"
import { expect } from "vitest"
import { hidden, narrow, plain, release, unfiltered } from "./keyFilters.js"
import { foundations, storyOn } from "./mixedClusters.js"
import { names } from "./upgrades.js"

/** Among several index signatures, removing a filter needs a migration. */
const shapes = Object.entries({ "in a record": plain, ...hidden }).filter(([place]) => !place.includes("signature"))

for (const foundation of ["Raft", "Multi-Paxos", "a shared log"]) {
  const story = storyOn(foundation)

  for (const caller of ["a", "c"]) {
    story(`the first node without the filter is outvoted if ${caller} takes a refused key`, function*(nodes) {
      const { at, keysAt, restart, startAll, stopped } = nodes
      yield* startAll(() => narrow)
      yield* restart("c", unfiltered)
      expect(Exit.isSuccess(yield* Effect.exit(at(caller).propose("long")))).toBe(false)
      expect(yield* stopped).toEqual({})
      expect(yield* keysAt(names)).toEqual([names, names, names])
    })
  }

  story("the last node with the filter is outvoted", function*({ at, keysAt, startAll, stopped }) {
    yield* startAll((node) => node === "a" ? narrow : unfiltered)
    yield* at("b").propose("long")
    expect(yield* stopped).toEqual({})
    expect(yield* keysAt(names)).toEqual(names.map(() => [...names, "long"]))
  })

  story("a deploy under a load of refused keys stops no node, and keeps each answer true", function*(nodes) {
    const { at, keysAt, restart, startAll, stopped } = nodes
    yield* startAll(() => narrow)
    const answers = new Map()
    const call = (key) =>
      Effect.flatMap(Random.choice(names), (node) => Effect.exit(at(node).propose(key, { timeout: 500 }))).pipe(
        Effect.tap((exit) =>
          Effect.sync(() => answers.set(key, Exit.isSuccess(exit) ? "executed" : Cause.squash(exit.cause)._tag))
        )
      )
    const load = yield* Effect.forkChild(
      Effect.forever(Effect.delay(Effect.suspend(() => call(`key${answers.size}`)), 100))
    )
    for (const node of names) yield* Effect.delay(restart(node, unfiltered), 1_500)
    expect(yield* stopped).toEqual({})
    // the interrupted call may still be executed
    yield* Effect.all([Fiber.interrupt(load), Effect.delay(at("a").propose("last"), 1_000)])
    const [keys, ...others] = yield* keysAt(names)
    expect(others).toEqual([keys, keys])
    const allowed = { executed: [true], OutcomeUnknown: [true, false], Unavailable: [false], ApplyFailed: [false] }
    for (const [key, answer] of answers) expect(allowed[answer], `${key}: ${answer}`).toContain(keys.includes(key))
    expect([...answers.values()]).toEqual(expect.arrayContaining(["executed", "ApplyFailed"]))
  }, 3)

  story("the votes end with the deploy", function*({ at, restart, startAll }) {
    const entriesOf = (command) =>
      Effect.gen(function*() {
        const index = Effect.map(Effect.delay(at("a").status, 300), ({ commitIndex }) => commitIndex)
        const [before, , after] = yield* Effect.all([
          index,
          Effect.repeat(at("a").propose(command), { times: 9 }),
          index
        ])
        return after - before
      })
    yield* startAll(() => narrow)
    yield* Effect.forEach(["a", "b"], (node) => Effect.delay(restart(node, unfiltered), 500))
    const began = yield* Effect.delay(Clock.currentTimeMillis, 2_000)
    expect(yield* entriesOf("a")).toBeGreaterThan(20)
    expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(1_500) // of virtual time: no node waits for a silent one
    yield* Effect.andThen(restart("c", unfiltered), Effect.sleep(12_000))
    // on a shared log, each batch is followed by its digest
    expect(yield* entriesOf("long")).toBeLessThan(foundation === "a shared log" ? 21 : 13)
  })

  for (const [place, shape] of shapes) {
    const isFollowed = !place.includes("union")
    const end = isFollowed ? "keeps the keys that were stored meanwhile" : "stops at a key that it cannot keep"
    story(`a node that goes back to a filter ${place} ${end}`, function*(nodes) {
      const { at, deploy, keysAt, restart, start, startAll, stop, stopped } = nodes
      const [without, filtered] = [undefined, 3].map((limit) => release(limit, "Key", shape))
      yield* Effect.andThen(startAll(() => filtered), deploy(without))
      yield* Effect.andThen(stop("c"), Effect.delay(at("a").propose("long"), 1_000))
      const refusal = yield* Effect.match(start("c", filtered), { onFailure: String, onSuccess: () => undefined })
      const problem = refusal ?? (yield* stopped).c
      if (isFollowed) expect(problem).toBeUndefined()
      else {
        expect(problem).toContain("come from a release without the filter")
        yield* restart("c", without)
      }
      expect(yield* keysAt(["a", "c"], shape)).toEqual([[...names, "long"], [...names, "long"]])
    })
  }
}

const members = foundations.PBFT.members

storyOn("PBFT")("a member without the filter is outvoted", function*({ at, restart, startAll, stopped }) {
  yield* startAll(() => narrow)
  yield* restart("d", unfiltered)
  expect(Exit.isSuccess(yield* Effect.exit(at("d").propose("long")))).toBe(false)
  expect(Object.keys(yield* stopped)).toEqual(["d"])
})

for (const [change, before, after] of [["removed", narrow, unfiltered], ["narrowed", release(9), narrow]]) {
  storyOn("PBFT")(`a filter can be ${change} after clean stops, whatever it has decided`, function*(nodes) {
    yield* nodes.startAll(() => before)
    yield* Effect.exit(nodes.at("a").propose("long"))
    const keys = yield* nodes.keysAt(members)
    yield* nodes.deploy(after)
    expect([yield* nodes.stopped, yield* nodes.keysAt(members)]).toEqual([{}, keys])
  })
}
