/** How much the heap of `synod node` may grow between two major collections. */
import { expect, it } from "vitest"
import { Growth } from "../../src/cli/internal/node/heap.js"

const percentsAt = (times: ReadonlyArray<number>, liveBytes: number) => {
  const growth = new Growth()
  return times.map((now) => growth.collected(now, liveBytes))
}

it("a small heap gets room when collections are frequent, and keeps it until they are rare", () => {
  expect(percentsAt([0, 1_000, 1_200, 3_000, 7_000, 13_000, 14_000], 32_000_000))
    .toEqual([50, 50, 400, 400, 400, 50, 50])
})

it("a large heap grows by half, however frequent the collections are", () => {
  expect(percentsAt([0, 100, 200], 1_000_000_000)).toEqual([50, 50, 50])
})
