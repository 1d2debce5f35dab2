/**
 * Runs the `retry` Schedule of a job across owners. The state of a Schedule cannot be stored, so the next owner replays the earlier
 * failures, with sketches of their errors. If the Schedule looks at more than those have, it gets the latest error for each of them.
 * If it does not allow that error so often, only the latest failures with equal texts count.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Schedule from "effect/Schedule"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Clocks from "../../../../time/Clocks.js"
import { driverOf, type ScheduleDriver } from "../../../../time/ScheduleDriver.js"
import { textOf } from "../errors.js"
import type { JobNote } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import { sketchOf, standInFor } from "./sketches.js"

type Policy = Schedule.Schedule<unknown, unknown>

export type Driver = ScheduleDriver<unknown, unknown>

type Streak = NonNullable<JobNote["streak"]>

/** What a job keeps of an error. */
export interface Failure {
  readonly text: string
  readonly json: string | undefined
}

const maxInputs = 32

/** A Schedule can compare an error such as a string with a constant, and no replay could detect that. So such errors are stored. */
export const failureOf = (cause: Cause.Cause<unknown>): Failure => (
  { text: textOf(cause), json: sketchOf(Cause.squash(cause)) }
)

/** Returns the streak of a job after one more failure. */
export const streakAfter = (streak: Streak | undefined, { json, text }: Failure): Streak => {
  const digest = hashed(text)
  const [earlier, last] = [streak?.inputs ?? [], streak?.inputs.at(-1)]
  const inputs = last !== undefined && last.json === json
    ? [...earlier.slice(0, -1), { json, count: last.count + 1 }]
    : [...earlier.slice(1 - maxInputs), { json, count: 1 }]
  return { digest, count: streak?.digest === digest ? streak.count + 1 : 1, inputs }
}

/** Takes one step at the time of day `at`, and returns its delay without waiting for it. It fails if the Schedule ends. */
export const step = (driver: Driver, error: unknown, at: number): Effect.Effect<number, unknown> =>
  Effect.suspend(() => {
    let now = at
    const sleep = (duration: Duration.Duration) => Effect.sync(() => void (now += clampedMillis(duration)))
    const clock = Clocks.make(() => now, () => BigInt(Math.round(now)) * 1_000_000n, sleep)
    return Effect.map(
      Effect.provideService(Effect.suspend(() => driver.next(error)), Clock.Clock, clock),
      () => now - at
    )
  })

/** The failures before the latest one. */
export interface Earlier {
  readonly count: number
  /** How many of them, counted from the end, have had the same text as the latest. */
  readonly alike: number
  /** The latest of them. */
  readonly inputs: Streak["inputs"]
  /** The times of day of the first failure and of the latest. */
  readonly firstAt: number
  readonly lastAt: number
}

const maxReplayed = 10_000

/** Returns a driver that is ready for the latest failure, whose error is `error`. */
export const resume = (policy: Policy, earlier: Earlier, error: unknown): Effect.Effect<Driver> =>
  Effect.gen(function*() {
    const { alike, count, firstAt, inputs, lastAt } = earlier
    /** The earlier owners went on after each failure. So a replay that ends the Schedule is wrong, and returns undefined. */
    const replay = (steps: number, inputAt: (index: number) => unknown, from: number, isValid = () => true) =>
      Effect.gen(function*() {
        const driver: Driver = yield* driverOf(policy)
        for (let i = 0, at = from; i < Math.min(steps, maxReplayed); i++) {
          const exit = yield* Effect.exit(step(driver, inputAt(i), at))
          if (exit._tag === "Failure" || !isValid()) return undefined
          at = Math.min(at + exit.value, lastAt)
        }
        return driver
      })
    let isRead = false
    const earlierError = (index: number): unknown => {
      let first = count
      const json = inputs.findLast((input) => (first -= input.count) <= index)?.json
      return standInFor(json, () => isRead = true)
    }
    const ofAll = alike >= count ? undefined : yield* replay(count, earlierError, firstAt, () => !isRead)
    const guessed = ofAll ?? (yield* replay(count, () => error, firstAt)) ?? (yield* replay(alike, () => error, lastAt))
    return guessed ?? (yield* driverOf(policy))
  })
