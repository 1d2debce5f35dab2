/** The cases with collections and indexes give the expected results on each store, and notice wrong ones. */
import { describe, expect, it } from "vitest"
import { choose } from "../../benchmarks/harness/Choice.js"
import type { Started } from "../../benchmarks/harness/Suite.js"
import { requires } from "../../benchmarks/suites/commit/postgres.js"
import { rowGroups } from "../../benchmarks/suites/durable/rows/index.js"
import { raising } from "../../benchmarks/suites/durable/rows/seats.js"
import { change, find, heap } from "../../benchmarks/suites/durable/rows/synod.js"

const checksumOf = async (started: Promise<Started>, n: number) => {
  const { run, stop } = await started
  try {
    return (await run(n)).checksum
  } finally {
    await stop?.()
  }
}

describe.each(["on disk", "in PostgreSQL"] as const)("%s", (store) => {
  const test = it.skipIf(store === "in PostgreSQL" && !requires.installed())
  test("each change counts", async () => expect(await checksumOf(change(store, 20), 100)).toBe("100"))
  test("each query finds its city", async () => expect(await checksumOf(find(store, 150), 3)).toBe("3"))
})

it("the pages of a large actor have each row once", async () => {
  expect(await checksumOf(heap("on disk"), 1_500)).toBe(String(1_500 * 1_499 / 2))
})

it("the client notices a lost change and a wrong row", async () => {
  const isAccepted = async (raise: (prices: Array<number>, number: number) => number) => {
    const prices = Array.from({ length: 20 }, (_, number) => number)
    const run = await raising(async (verb, number) => verb === "fill" ? number : raise(prices, number), 20)
    return (await run(100)).checksum === "100"
  }
  expect(await isAccepted((prices, number) => ++prices[number]!)).toBe(true)
  expect(await isAccepted((prices, number) => prices[number]! + 1)).toBe(false)
  expect(await isAccepted((prices, number) => ++prices[19 - number]!)).toBe(false)
})

it("one command selects all of these cases and their peers", () => {
  const chosen = choose({ suites: ["durable"], against: [], cases: ["rows", "find"] })
  expect(chosen.map(({ group }) => group)).toEqual(rowGroups)
})
