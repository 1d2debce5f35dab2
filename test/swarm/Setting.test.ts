import { expect, it } from "vitest"
import * as Choice from "../../src/core/Choice.js"
import { Draws } from "./Draws.js"
import { drawSetting } from "./durable/Setting.js"

// such work would crash each time that its dead letter is sent again, and its message would never arrive
it("a well-behaved handler may wait for two tempos, and a job for three tempos and a call", () => {
  const settings = Array.from(
    { length: 200 },
    (_, seed) => drawSetting(new Draws(Choice.random(seed)), (feature) => feature !== "step timeout")
  )
  expect(settings.some(({ isLong }) => isLong)).toBe(true)
  for (const { options: { jobTimeout = 600_000, stepTimeout = 30_000, timeout }, tempo } of settings) {
    expect(stepTimeout).toBeGreaterThan(2 * tempo)
    expect(jobTimeout).toBeGreaterThan(3 * tempo + timeout)
  }
})
