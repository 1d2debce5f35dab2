/** The laws of collections and queries, which hold on each store. They use only the public API. */
import { Deferred, Effect, Fiber, Layer, Option, Stream } from "effect"
import * as DateTime from "effect/DateTime"
import * as Schema from "effect/Schema"
import { ActorArchive, DurableActor, DurableActors } from "synod"
import * as Prng from "synod/core/Prng"
import { expect } from "vitest"
import { quiet } from "../../../services/support.js"
import { outcomeOf, range, together } from "../stage.js"
import { all } from "../worker.js"
import { booksOf, found, idsOf, Ring, settle, shelf, step } from "./shelf.js"
import { awkward, bounds, select, takes, without } from "./sorted.js"

const indexes = { city: ({ city }) => city || undefined, key: ({ rings }) => awkward[rings - 1] }
const Shelf = shelf({ indexes })

/** Returns a type, and the list of its wakes. */
const watched = () => {
  const wakes = []
  return [shelf({ indexes, onWake: () => (wakes.push(true), new Ring({ number: 0 })) }), wakes]
}

const fill = (name, rows, type = Shelf) =>
  step(type, "a", (given) => rows.forEach(([key, value]) => given[name].set(key, value)))

const numbered = (keys) => keys.map((key, i) => [key, i])
const volumes = (count) => range(count).map((i) => [i, `volume ${i}`])
const pick = (random, items) => items[random.below(items.length)]

const randomRange = (random, keys) => ({
  ...Object.fromEntries(
    range(random.below(3)).map(() => [pick(random, Object.keys(bounds)), pick(random, keys)])
      .filter((bound) => takes(...bound))
  ),
  reverse: random.below(2) === 0,
  limit: pick(random, [undefined, undefined, 0, 1, 2, 5])
})

/** Each operation on a collection, and on the rows of its model. */
const operations = {
  set: [
    (map, { key, value }) => Effect.sync(() => map.set(key, value)),
    (rows, { key, value }) => [[...without(rows, key), [key, value]]]
  ],
  remove: [(map, { key }) => Effect.sync(() => map.remove(key)), (rows, { key }) => [without(rows, key)]],
  clear: [(map) => Effect.sync(() => map.clear()), () => [[]]],
  get: [
    (map, { key }) => Effect.map(map.get(key), Option.getOrUndefined),
    (rows, { key }) => [rows, select(rows, { equals: key })[0]?.[1]]
  ],
  size: [(map) => map.size, (rows) => [rows, rows.length]],
  range: [(map, { options }) => map.range(options), (rows, { options }) => [rows, select(rows, options)]]
}

const weighted = (weights) => Object.entries(weights).flatMap(([name, count]) => Array(count).fill(name))
const verbs = weighted({ set: 24, remove: 10, clear: 1, get: 8, size: 4, range: 10 })
const ends = weighted({ done: 24, failed: 4, StepFailed: 1, deleted: 1 })
const keysOf = { books: range(10), mixed: awkward.filter((_, i) => i % 4 === 0) }

const randomStep = (random) => ({
  id: pick(random, ["a", "b"]),
  city: pick(random, ["", "lyon", "nice"]),
  end: pick(random, ends),
  calls: range(random.below(8)).map(() => {
    const [name, keys] = pick(random, Object.entries(keysOf))
    const value = name === "books" ? String(random.below(9)) : random.below(9)
    return { name, verb: pick(random, verbs), key: pick(random, keys), value, options: randomRange(random, keys) }
  })
})

/** Starts all steps at once. Returns what each has read, in the order in which they ran. */
const perform = function*(type, steps) {
  const seen = new Map()
  const outcomes = yield* together(steps, (plan) =>
    outcomeOf(step(type, plan.id, function*(given) {
      seen.delete(plan)
      seen.set(plan, yield* Effect.forEach(plan.calls, (call) => operations[call.verb][0](given[call.name], call)))
      given.state = { ...given.state, city: plan.city }
      if (plan.end === "StepFailed") throw new Error("as planned")
      if (plan.end === "deleted") given.self.delete()
      return plan.end === "failed" ? yield* Effect.fail(plan.end) : plan.end
    })))
  expect(outcomes).toEqual(steps.map(({ end }) => end))
  return seen
}

const empty = { books: [], mixed: [], city: "" }

/** Returns the model of an actor after a step. */
const replay = (before, { calls, city, end }, results) => {
  const after = { ...before, city }
  calls.forEach((call, i) => {
    const [rows, result] = operations[call.verb][1](after[call.name], call)
    expect(results[i], JSON.stringify(call)).toEqual(result)
    after[call.name] = rows
  })
  return end === "done" ? after : end === "deleted" ? empty : before
}

/** Returns the text of the crash of a step, which first writes a row. */
const crashOf = function*(body) {
  const error = yield* Effect.flip(step(Shelf, "a", (given) => (given.books.set(-1, "lost"), body(given))))
  expect(error._tag).toBe("StepFailed")
  expect(yield* booksOf(Shelf, "a", { before: 0 })).toEqual([])
  return error.message
}

const collectionLaws = {
  *"a collection is a sorted map, through steps in flight, failures, deletion, sleep and restarts"({ host }) {
    const [Watched, wakes] = watched()
    const model = { a: empty, b: empty }
    for (const seed of range(3)) {
      const random = Prng.make(seed)
      // a host looks for idle actors 25 times within `lostAfter`
      const options = [{}, { sleepAfter: 5, lostAfter: 2_500 }, { maxAwakeBytes: 2_000 }][seed]
      wakes.length = 0
      yield* host(Watched, options, function*() {
        for (let round = 0; round < 8; round++) {
          const seen = yield* perform(Watched, range(1 + random.below(24)).map(() => randomStep(random)))
          for (const [plan, results] of seen) model[plan.id] = replay(model[plan.id], plan, results)
          expect((yield* idsOf(Watched, "city", { equals: "lyon" })).toSorted())
            .toEqual(Object.keys(model).filter((id) => model[id].city === "lyon"))
          if (options.sleepAfter && round % 2 === 0) yield* Effect.sleep(150)
        }
      })
      if (options.sleepAfter) expect(wakes.length).toBeGreaterThan(2)
    }
  },

  *"awkward keys have one order, with each bound and in both directions"({ host }) {
    const rows = numbered(awkward)
    const ranges = awkward.flatMap((key) =>
      Object.keys(bounds).filter((name) => takes(name, key))
        .flatMap((name) => [false, true].map((reverse) => ({ [name]: key, reverse, limit: 3 })))
    )
    const check = function*({ mixed }) {
      expect(yield* mixed.range()).toEqual(rows)
      const results = yield* Effect.forEach(ranges, (one) => mixed.range(one), { concurrency: 32 })
      ranges.forEach((one, i) => expect(results[i], JSON.stringify(one)).toEqual(select(rows, one)))
    }
    yield* host(Shelf, {}, function*() {
      yield* step(Shelf, "a", function*({ mixed }) {
        for (const row of rows.toReversed()) mixed.set(...row)
        yield* check({ mixed })
      })
    })
    yield* host(Shelf, {}, function*() {
      yield* step(Shelf, "a", check)
      yield* step(Shelf, "a", function*({ mixed }) {
        mixed.set(-0, 99)
        expect([Option.getOrNull(yield* mixed.get(0)), yield* mixed.size]).toEqual([99, rows.length])
      })
    })
  },

  *"keys sort by their values, whatever their Schemas encode"({ host }) {
    const times = [-1_000, 0, 999, 1e12]
    const cases = Object.entries({
      dates: [Schema.Date, times.map((time) => new Date(time))],
      instants: [Schema.DateTimeUtc, times.map((time) => DateTime.makeUnsafe(time))],
      brands: [Schema.String.pipe(Schema.brand("Isbn")), ["10", "9"]],
      numerals: [Schema.NumberFromString, [-1, 9, 10]],
      literals: [Schema.Literals(["low", "high", 3, true]), [true, 3, "high", "low"]],
      nested: [
        Schema.Tuple([Schema.Array(Schema.String), Schema.Tuple([Schema.Int, Schema.Boolean])]),
        [[[], [9, true]], [["a"], [2, false]], [["a"], [2, true]], [["a"], [10, false]], [["a", ""], [0, false]]]
      ]
    })
    const collections = Object.fromEntries(cases.map(([name, [key]]) => [name, DurableActor.map(key, Schema.Int)]))
    const Typed = shelf({ collections })
    yield* host(Typed, {}, function*() {
      yield* together(cases, ([name, [, keys]]) => fill(name, numbered(keys).toReversed(), Typed))
    })
    yield* host(Typed, {}, function*() {
      yield* step(Typed, "a", function*(given) {
        for (const [name, [, keys]] of cases) {
          const rows = yield* given[name].range({ from: keys[0] })
          expect(JSON.stringify(rows)).toBe(JSON.stringify(numbered(keys)))
          expect(yield* given[name].range({ after: rows[0][0] })).toHaveLength(keys.length - 1)
        }
      })
    })
  },

  *"a key, a row or a step that is too large or invalid fails only its step"({ host }) {
    yield* host(Shelf, { maxStepBytes: 20_000 }, function*() {
      const longest = "k".repeat(698)
      yield* fill("mixed", [[longest, 1]])
      yield* fill("books", [[1, "x".repeat(9_900)]])
      const cases = [
        [({ mixed }) => mixed.set(`${longest}k`, 1), /a key of mixed takes 701 bytes, and the maximum is 700/],
        [({ mixed }) => mixed.set(NaN, 1), /a key of mixed must be .* got NaN/],
        [({ books }) => books.set(1.5, ""), /books.*1\.5/s],
        [({ books }) => books.set(2, 2), /books.*string/s],
        [({ books }) => books.set(2, "x".repeat(10_000)), /a row of books has \d+ bytes, and the maximum is 10000/],
        [({ books }) => range(3).forEach((i) => books.set(i, "y".repeat(9_000))), /20000 bytes.*several steps/],
        [(given) => void (given.state = { rings: 0, city: `${longest}k` }), /index city takes 701 bytes/],
        ...[
          [{ limit: -1 }, /limit must be/],
          [{ start: 1 }, /no option start; use equals/],
          [{ prefix: 1 }, /prefix must be/],
          [{ equals: undefined }, /equals must be/]
        ].map(([options, text]) => [function*({ books }) {
          yield* books.range(options)
        }, text])
      ]
      for (const [body, text] of cases) expect(yield* crashOf(body)).toMatch(text)
      yield* step(Shelf, "a", function*({ books, mixed }) {
        expect(yield* books.size).toBe(1)
        expect(yield* mixed.range({ from: longest, before: longest.repeat(3) })).toEqual([[longest, 1]])
      })
    })
  },

  *"a range beyond 16 MiB fails only its step"({ host }) {
    yield* host(Shelf, {}, function*() {
      const text = "x".repeat(2 ** 18)
      for (const i of range(32)) yield* fill("books", [[2 * i, text], [2 * i + 1, text]])
      const message = yield* crashOf(function*({ books }) {
        yield* books.range({ from: 0 })
      })
      expect(message).toMatch(/a range of books exceeds 16 MiB after 63 rows; give it a lower limit/)
      expect((yield* booksOf(Shelf, "a", { after: 61 })).map(([key]) => key)).toEqual([62, 63])
    })
  },

  *"the fibers of one step read and write together"({ host }) {
    const rows = volumes(1_100)
    yield* host(Shelf, {}, function*() {
      yield* fill("books", rows)
    })
    yield* host(Shelf, {}, function*() {
      yield* step(Shelf, "a", function*({ books }) {
        yield* together(range(40), (i) =>
          Effect.gen(function*() {
            if (i % 2 === 0) books.set(i, "blind")
            const [one, some] = yield* together([books.get(i), books.range({ equals: i }), books.size], (read) => read)
            const expected = i % 2 === 0 ? "blind" : rows[i][1]
            expect([Option.getOrNull(one), some]).toEqual([expected, [[i, expected]]])
            books.remove(i)
          }))
        expect(yield* books.size).toBe(1_060)
      })
      expect(yield* booksOf(Shelf, "a", { reverse: true })).toEqual(rows.slice(40).toReversed())
    })
  },

  *"a collection refuses each use after its step"({ host }) {
    yield* host(Shelf, {}, function*() {
      const uses = (books) =>
        Effect.forEach(
          Object.values(operations),
          ([use]) => Effect.catchDefect(use(books, { key: 0, value: "late" }), ({ message }) => Effect.succeed(message))
        )
      const refusals = Array(6).fill(expect.stringMatching(/outside of a step/))
      const next = yield* Deferred.make()
      yield* fill("books", volumes(1))
      const [books, fiber] = yield* step(Shelf, "a", function*({ books }) {
        return [books, yield* Effect.forkDetach(Effect.andThen(Deferred.await(next), uses(books)))]
      })
      expect(yield* uses(books)).toEqual(refusals)
      yield* step(Shelf, "a", function*() {
        yield* Deferred.succeed(next, undefined)
        expect(yield* Fiber.join(fiber)).toEqual(refusals)
      })
      expect(yield* booksOf(Shelf, "a")).toEqual(volumes(1))
    })
  }
}

const queryLaws = {
  *"a query selects as a range does, and wakes nobody"({ host }) {
    const [Watched, wakes] = watched()
    const rows = awkward.map((key, i) => [key, { id: `s${i}`, state: { city: "", rings: i + 1 } }])
    yield* host(Watched, {}, function*() {
      yield* together(rows, ([, { id, state }]) => step(Watched, id, (given) => void (given.state = state)))
    })
    yield* host(Watched, {}, function*() {
      const random = Prng.make(1)
      const fixed = [{}, { reverse: true }, { equals: -0 }, { equals: "a" }, { prefix: "a" }, { prefix: ["a"] }]
      for (const one of [...fixed, ...range(40).map(() => randomRange(random, awkward))]) {
        expect(yield* found(Watched, "key", one), JSON.stringify(one))
          .toMatchObject(select(rows, one).map(([, hit]) => hit))
      }
      expect(yield* found(Watched, "city")).toEqual([])
    })
    expect(wakes).toHaveLength(rows.length)
  },

  *"cursors visit each actor once, whatever its id"({ host }) {
    const long = ["x".repeat(4_096), `${"x".repeat(4_095)}y`, "é".repeat(300), "%i/", "%2F", "#a"]
    const ids = [...awkward.filter((key) => typeof key === "string"), ...long]
    const city = "c".repeat(698)
    yield* host(Shelf, {}, function*() {
      yield* together(ids, (id) => settle(Shelf, id, city))
      const whole = yield* idsOf(Shelf, "city")
      expect(whole.toSorted()).toEqual(ids.toSorted())
      for (const [reverse, limit] of [[false, 1], [true, 7]]) {
        let hits = []
        for (let i = 0; i <= ids.length; i += limit) {
          hits = hits.concat(yield* found(Shelf, "city", { equals: city, reverse, limit, cursor: hits.at(-1)?.cursor }))
        }
        expect(hits.map(({ id }) => id)).toEqual(reverse ? whole.toReversed() : whole)
      }
    })
  },

  *"a cursor outlives its actor and its host, and a damaged or foreign one is refused"({ host }) {
    const Other = shelf({ indexes }, "Other")
    const [{ cursor }] = yield* host(Shelf, {}, function*() {
      yield* together(["lyon", "metz", "nice"], (city) => settle(Shelf, city, city))
      return yield* found(Shelf, "city", { limit: 1 })
    })
    yield* host([Shelf, Other], {}, function*() {
      yield* step(Shelf, "lyon", ({ self }) => self.delete())
      expect(yield* idsOf(Shelf, "city", { cursor })).toEqual(["metz", "nice"])
      const cut = range(cursor.length).map((i) => cursor.slice(0, i))
      const changed = range(cursor.length).map((i) => [...cursor].with(i, cursor[i] === "b" ? "c" : "b").join(""))
      const queries = [
        ...[...cut, ...changed, `${cursor}A`, "\0", 7].map((damaged) => idsOf(Shelf, "city", { cursor: damaged })),
        idsOf(Shelf, "key", { cursor }),
        idsOf(Other, "city", { cursor }),
        idsOf(Shelf, "city", { equals: "nice", cursor })
      ]
      expect(yield* Effect.forEach(queries, outcomeOf)).toEqual(queries.map(() => "InvalidCursor"))
    })
  },

  *"an archive has the rows and the indexes, and new rows do not mix with cleared ones"({ host, open, store }) {
    yield* host(Shelf, {}, function*() {
      yield* fill("mixed", numbered(awkward))
      yield* fill("books", volumes(50))
      yield* settle(Shelf, "a", "lyon")
      yield* step(Shelf, "a", ({ books }) => books.clear())
    })
    const archive = yield* Effect.provide(all(ActorArchive.exportStream), store)
    const copy = yield* open
    yield* Effect.provide(ActorArchive.importStream(Stream.fromIterable(archive)), copy)
    yield* hostOn(copy)(Shelf, {}, function*() {
      expect(yield* idsOf(Shelf, "city", { equals: "lyon" })).toEqual(["a"])
      yield* fill("books", [[99, "new"]])
      yield* step(Shelf, "a", function*({ books, mixed }) {
        expect([yield* books.range(), yield* mixed.range()]).toEqual([[[99, "new"]], numbered(awkward)])
        expect(yield* mixed.size).toBe(awkward.length)
      })
    })
  }
}

/** Starts a host, runs a generator there, and stops the host. A busy machine must not look like a lost one. */
const hostOn = (store) => (types, options, body) =>
  Effect.provide(
    Effect.andThen(DurableActors.ready, Effect.gen(body)),
    Layer.provide(DurableActors.layer([types].flat(), { timeout: 60_000, lostAfter: 30_000, ...options }), store)
  )

/** `open` creates an empty store. It returns a layer, which finds the same data each time that it is built. */
export const conformance = (test, open) => {
  for (const [name, law] of Object.entries({ ...collectionLaws, ...queryLaws })) {
    const body = Effect.flatMap(open, (store) => Effect.gen(() => law({ host: hostOn(store), open, store })))
    test(name, quiet(Effect.scoped(body)))
  }
}
