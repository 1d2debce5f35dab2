import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import type { Entry } from "../../../src/lab/simulation/internal/Agenda.js"
import { Agenda } from "../../../src/lab/simulation/internal/Agenda.js"
import { scaled } from "../../scale.js"

interface Numbered extends Entry<Numbered> {
  readonly sequence: number
}

/** Delays of every length: at the same time, in the same slot, in the ring, and beyond it. */
const delay = FastCheck.oneof(
  FastCheck.nat(2),
  FastCheck.nat(600),
  FastCheck.nat(1_000_000),
  FastCheck.nat(5_000_000),
  FastCheck.constant(2 ** 33)
)

describe("the agenda", () => {
  it("returns entries in the order of time and then of addition, like a sorted list", async () => {
    const command = FastCheck.oneof(
      FastCheck.record({ add: delay }),
      FastCheck.record({ add: delay }),
      FastCheck.record({ until: delay })
    )
    await FastCheck.assert(
      FastCheck.property(FastCheck.array(command, { maxLength: 200 }), (commands) => {
        const agenda = new Agenda<Numbered>()
        let model: Array<Numbered> = []
        let now = 0
        const take = (time: number): void => {
          for (;;) {
            const entry = agenda.take(time)
            const [first] = model.filter((waiting) => waiting.time <= time)
            expect(entry?.sequence).toBe(first?.sequence)
            if (entry === undefined) break
            now = entry.time
            model = model.slice(1)
          }
          now = time
        }
        commands.forEach((next, sequence) => {
          if ("until" in next) return take(now + Math.min(next.until, 6_000_000))
          const time = now + next.add
          const place = model.findIndex((waiting) => waiting.time > time)
          model.splice(place === -1 ? model.length : place, 0, { time, sequence, next: undefined })
          agenda.add({ time, sequence, next: undefined })
        })
        take(now + 6_000_000)
      }),
      { numRuns: scaled(200), seed: 1 }
    )
  })

  it("rejects an entry in the past with both times", () => {
    const agenda = new Agenda<Numbered>()
    agenda.add({ time: 50, sequence: 0, next: undefined })
    expect(agenda.take(100)?.time).toBe(50)
    expect(() => agenda.add({ time: 49, sequence: 1, next: undefined })).toThrow(
      new RangeError("cannot add an event at 49 µs, because the time is 50 µs")
    )
    expect(() => agenda.add({ time: NaN, sequence: 1, next: undefined })).toThrow(RangeError)
    agenda.add({ time: 50, sequence: 2, next: undefined })
    expect(agenda.take(100)?.sequence).toBe(2)
  })
})
