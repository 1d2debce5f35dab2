import { Effect, Random } from "effect"
import { describe, expect } from "vitest"
import { range, story } from "../stage.js"
import { shelf, step } from "./shelf.js"
import { awkward, bounds, select, takes, without } from "./sorted.js"

const Shelf = shelf()

const below = (count) => Random.nextIntBetween(0, count, { halfOpen: true })
const pick = (all) => Effect.map(below(all.length), (i) => all[i])

describe("the ranges of a step agree with a sorted list, between its writes and removals", () => {
  for (const [name, keys] of Object.entries({ "of numbers": range(300), "of awkward keys": awkward })) {
    story(name, function*({ host }) {
      const a = yield* host("a", [Shelf])
      let model = keys.map((key) => [key, 0])
      yield* a.run(step(Shelf, "x", ({ mixed }) => keys.forEach((key) => mixed.set(key, 0))))
      for (const round of range(3)) {
        yield* a.run(step(Shelf, "x", function*({ mixed }) {
          for (const n of range(40)) {
            const from = yield* below(keys.length)
            const isRemoval = (yield* below(3)) > round % 2
            for (const key of keys.slice(from, from + (yield* below(keys.length >> 3)))) {
              if (isRemoval) mixed.remove(key)
              else mixed.set(key, n)
              model = [...without(model, key), ...isRemoval ? [] : [[key, n]]]
            }
            for (const _ of range(4)) {
              const options = { limit: yield* pick([1, 2, 7, undefined]), reverse: yield* Random.nextBoolean }
              for (const _ of range(yield* below(3))) {
                const [bound, key] = [yield* pick(Object.keys(bounds)), yield* pick(keys)]
                if (takes(bound, key)) options[bound] = key
              }
              expect(yield* mixed.range(options)).toEqual(select(model, options))
            }
          }
        }))
      }
    }, { seeds: 4 })
  }
})

/** Counts the elements that are sorted while a generator runs. */
function* sortedBy(body) {
  const { sort } = Array.prototype
  let count = 0
  // oxlint-disable-next-line no-extend-native
  Array.prototype.sort = function(order) {
    count += this.length
    return sort.call(this, order)
  }
  try {
    yield* body()
  } finally {
    // oxlint-disable-next-line no-extend-native
    Array.prototype.sort = sort
  }
  return count
}

story("a short range does not go through all rows that its step has written", function*({ host }) {
  const a = yield* host("a", [Shelf])
  const count = yield* a.run(step(Shelf, "x", ({ books }) =>
    sortedBy(function*() {
      for (const n of range(500)) {
        books.set(n * 7_919 % 500, "")
        yield* books.range({ limit: 2 })
      }
    })))
  expect(count).toBeLessThanOrEqual(2 * 500)
})

let scanned = 0
const metered = (store) => ({
  ...store,
  scan: (ranges) =>
    Effect.tap(store.scan(ranges), (pages) => Effect.sync(() => pages.forEach(({ rows }) => scanned += rows.length)))
})

story("ranges that begin anywhere read the rows that their step has removed only once", function*({ host }) {
  const a = yield* host("a", [Shelf])
  yield* a.run(step(Shelf, "x", ({ books }) => range(1_002).forEach((n) => books.set(n, ""))))
  scanned = 0
  yield* a.run(step(Shelf, "x", function*({ books }) {
    for (const n of range(1_000)) books.remove(n + 1)
    for (const n of range(100)) {
      const key = 1 + n * 7_919 % 1_000
      expect(yield* books.range({ from: key, limit: 1 })).toEqual([[1_001, ""]])
      expect(yield* books.range({ to: key, limit: 1, reverse: true })).toEqual([[0, ""]])
    }
  }))
  expect(scanned).toBeLessThan(3 * 1_000)
}, { wrap: metered })
