import { Frontier } from "synod/durable/inbox/internal/Frontier"
import { expect, it } from "vitest"
import { range } from "../actors/stage.js"

/** The ranges below the last row, after rows with the even numbers have left this many gaps. */
const gapsAfter = (count) =>
  new Frontier(range(count).map((n) => ({ seq: String(2 * n + 2), id: "", isRejected: false })))
    .ranges.slice(1).map((ends) => ends.map(Number))

it("a poll finds a transaction that has stayed open across hundreds of later gaps", () => {
  const gaps = gapsAfter(500)
  const isPolled = (seq) => gaps.some(([first, last]) => first <= seq && seq <= last)
  expect(range(500).filter((n) => !isPolled(2 * n + 1))).toEqual([])
})

it("a poll reads a bounded number of ranges and of removed rows", () => {
  const gaps = gapsAfter(10_000)
  expect(gaps).toHaveLength(16)
  expect(gaps.reduce((sum, [first, last]) => sum + last - first + 1, 0)).toBeLessThan(1_100)
})
