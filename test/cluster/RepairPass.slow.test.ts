/** A repair of many remembers what its preview has shown, so the preview has a limit. */
import { RepairPass } from "synod/cluster/contract/actors/RepairPass"
import { expect, it } from "vitest"

const pageOf = (first, length) => ({
  time: 0,
  cursor: "more",
  items: Array.from({ length }, (_, i) => ({ key: String(first + i), outcome: "ready", detail: null }))
})

it("a preview takes a million items, and refuses one more", () => {
  const preview = new RepairPass()
  for (let first = 0; first < 1_000_000; first += 100) preview.take(pageOf(first, 100), 0)
  expect(preview.tally.ready).toBe(1_000_000)
  expect(() => preview.take(pageOf(1_000_000, 1), 0)).toThrow(/more than 1000000 match, so nothing has changed/)
})
