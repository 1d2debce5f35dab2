import { expect, it } from "vitest"
import * as Choice from "../../src/core/Choice.js"
import { Draws } from "./Draws.js"
import { drawSetting } from "./durable/Setting.js"

// such a step would crash each time that its dead letter is sent again, and its message would never arrive
it("no wait of a well-behaved handler, which is at most two tempos, exceeds the time for a step", () => {
  const settings = Array.from(
    { length: 200 },
    (_, seed) => drawSetting(new Draws(Choice.random(seed)), (feature) => feature !== "step timeout")
  )
  expect(settings.some(({ isLong }) => isLong)).toBe(true)
  for (const { options, tempo } of settings) expect(options.stepTimeout ?? 30_000).toBeGreaterThan(2 * tempo)
})
