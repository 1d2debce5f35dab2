import { describe, expect, it } from "vitest"
import { earlyPulse } from "./durable/Reminders.js"
import { day } from "./durable/Setting.js"

const isEarly = (...times) => earlyPulse({ kind: "cron", millis: day }, times.map(Date.parse), 0) !== undefined

describe("the judge of the pulse at 02:30 in Berlin", () => {
  it.each([
    ["an overdue pulse", "2026-10-26T02:20+01:00", "2026-10-26T02:30+01:00"],
    ["a repeated hour", "2026-10-25T02:30+02:00", "2026-10-26T02:30+01:00"],
    ["a skipped hour", "2026-03-28T02:30+01:00", "2026-03-29T03:00+02:00"]
  ])("knows the next time after %s", (_, last, next) => {
    expect(isEarly(last, next)).toBe(false)
    expect(isEarly(last, new Date(Date.parse(next) - 1).toISOString())).toBe(true)
  })
})
