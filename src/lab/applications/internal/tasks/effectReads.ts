/**
 * Most functions of Effect that read time or chance have no names. So samples of them run once, and show their
 * positions. A read from another position counts as the user's.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Hash from "effect/Hash"
import * as Logger from "effect/Logger"
import * as Metric from "effect/Metric"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Clocks from "../../../../time/Clocks.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { isForLogSpan } from "../../../testing/internal/logSpans.js"
import { callers, isOwnFile } from "./Findings.js"

/** The files and the names of the functions that do so. */
const bookkeeping = Effect.suspend(() =>
  Effect.log("").pipe(
    Effect.andThen(Metric.update(Metric.summary("summary", { maxAge: 1, maxSize: 1, quantiles: [] }), 0)),
    Effect.trackDuration(Metric.timer("timer")),
    Effect.withSpan("span"),
    Effect.repeat(Schedule.recurs(0)),
    Effect.provideService(Metric.MetricRegistry, new Map()),
    Effect.provideService(Logger.CurrentLoggers, new Set([Logger.tracerLogger]))
  )
)

const samples = [
  ["bookkeeping", bookkeeping],
  ["hash", Effect.sync(() => Hash.random({}))],
  ["boolean", Random.nextBoolean],
  ["integer", Effect.all([Random.nextIntBetween(0, 1), Random.choice([0, 1]), Random.shuffle([0, 1])])]
] as const

const purposes = new Map<string | undefined, typeof samples[number][0]>()

const position = (): string | undefined => {
  const caller = callers(10).find(({ file }) => !isOwnFile(file))
  return caller && `${caller.file} ${caller.offset()}`
}

const runSamples = (): void => {
  for (const [purpose, sample] of samples) {
    const read = (): number => {
      purposes.set(position(), purpose)
      return 0
    }
    const restore = Globals.replace<() => number>(Math, "random", (real) => purpose === "hash" ? read : real)
    Effect.runSyncExit(
      Effect.asVoid<unknown, unknown, never>(sample).pipe(
        Effect.provideService(Clock.Clock, Clocks.make(read, () => BigInt(read()), () => Effect.void)),
        Effect.provideService(Random.Random, { nextDoubleUnsafe: read, nextIntUnsafe: read })
      )
    )
    restore()
  }
  purposes.delete(undefined)
}

/** Whether Effect reads the clock for itself. A read that this does not recognise counts as the user's. */
export const isReadOfEffect = (isEffect: boolean): boolean =>
  isEffect ? isForLogSpan() : purposes.get(position()) === "bookkeeping"

export interface Chance {
  readonly fraction: () => number
  /** Returns an integer in [0, count). */
  readonly below: (count: number) => number
}

/** Effect computes an integer as `Math.floor(fraction * count)`. It gets the fraction 1, and `floor` then asks this. */
let drawing: Chance | undefined

const realFloor = Math.floor
const floor = (value: number): number => {
  if (drawing === undefined) return realFloor(value)
  const chance = drawing
  drawing = undefined
  return chance.below(value)
}

/**
 * Replaces the globals that Effect itself uses, and returns the functions that restore them.
 * `hashes` returns the source of the running task's hashes.
 */
export const borrowForEffect = (hashes: () => (() => number) | undefined): ReadonlyArray<() => void> => {
  if (purposes.size === 0) runSamples()
  return [
    Globals.replace<typeof floor>(Math, "floor", () => floor),
    Globals.replace<() => number>(Math, "random", (real) => () => {
      const hash = hashes()
      return hash !== undefined && purposes.get(position()) === "hash" ? hash() / 2 ** 32 : real()
    })
  ]
}

export const withChance = <A, E, R>(effect: Effect.Effect<A, E, R>, chance: Chance): Effect.Effect<A, E, R> =>
  Effect.provideService(effect, Random.Random, {
    nextIntUnsafe: () => realFloor((2 * chance.fraction() - 1) * Number.MAX_SAFE_INTEGER),
    nextDoubleUnsafe: () => {
      const purpose = purposes.get(position())
      if (purpose === "boolean") return chance.below(2)
      if (purpose !== "integer" || Math.floor !== floor) return chance.fraction()
      drawing = chance
      return 1
    }
  })
