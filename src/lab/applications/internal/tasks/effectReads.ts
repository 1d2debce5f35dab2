/** How Effect reads time and chance. Its fibers, logs, spans and Schedules read the clock for themselves. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Fibers from "../../../../edition/Fibers.js"
import { callers, isOwnFile } from "./Findings.js"

/** The files and the names of the functions that do so. */
const bookkeeping =
  /[/\\]internal[/\\](fiberId\.js unsafeMake|fiberRuntime\.js (reportExitValue|log)|core-effect\.js (unsafeMakeSpan)?|metric\.js )$/

/** A Schedule reads the clock as users do, so only the code that gets the result can tell. */
const isForSchedule = (): boolean => {
  const stack: ReadonlyArray<{ readonly effect_instruction_i1?: unknown }> =
    Reflect.get(Fibers.current() ?? {}, "_stack") ?? []
  return String(stack.at(-1)?.effect_instruction_i1).includes("this.schedule.step(now, input, state)")
}

/** Whether Effect reads the clock for itself. A read that this does not recognise counts as the user's. */
export const isReadOfEffect = (isEffect: boolean): boolean => {
  if (isEffect) return isForSchedule()
  const caller = callers(6).find(({ file }) => !isOwnFile(file))
  return bookkeeping.test(`${caller?.file} ${caller?.name}`)
}

export interface Chance {
  readonly fraction: () => number
  /** Returns an integer in [0, count). */
  readonly below: (count: number) => number
}

/** Replaces the globals that Effect itself uses, and returns the functions that restore them. Only Effect 4 needs that. */
export const borrowForEffect = (): ReadonlyArray<() => void> => []

export const withChance = <A, E, R>(effect: Effect.Effect<A, E, R>, chance: Chance): Effect.Effect<A, E, R> =>
  Effect.withRandom(
    effect,
    Object.create(Random.make(0), {
      PRNG: { value: { number: chance.fraction, integer: chance.below } },
      nextBoolean: { value: Effect.sync(() => chance.below(2) === 1) }
    })
  )
