import { TimeOfDay } from "synod/durable/actors/internal/runtime/TimeOfDay"
import { expect, it } from "vitest"

/** Returns how far a node is behind its own clock, after views in which two other hosts have shown these heartbeats. */
const lagAfter = (beats) => {
  let now = 0
  const wallClock = () => 1_000_000 + now
  const time = new TimeOfDay({ now: () => now, wallClock, warn: () => {} }, "a", 2_500)
  for (const beat of beats) {
    now += 500
    time.observe(["b", "c"].map((node) => ({ node, time: beat })), now - 500)
  }
  return wallClock() - time.now()
}

it("a node follows the clocks of living hosts, and not the last heartbeats of dead ones at another replica", () => {
  expect(lagAfter([900_500, 901_000, 901_500])).toBe(100_000)
  expect(lagAfter([900_500, 901_000, 901_000])).toBe(0)
})
