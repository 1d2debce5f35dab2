/** How Effect reads time and chance. Its fibers, logs, spans and Schedules read the clock for themselves. */
import * as Context from "effect/Context"
import * as DefaultServices from "effect/DefaultServices"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Tracer from "effect/Tracer"
import * as Fibers from "../../../../edition/Fibers.js"
import * as Globals from "../../../testing/internal/Globals.js"
import { callers, isOwnFile } from "./Findings.js"

/** The files and the names of the functions that do so. */
const bookkeeping =
  /[/\\]internal[/\\](fiberId\.js unsafeMake|fiberRuntime\.js (reportExitValue|log)|core-effect\.js (unsafeMakeSpan)?|metric\.js )$/

/** A Schedule and a log span read the clock as users do, so only the code that gets the result can tell. */
const isForEffect = (): boolean => {
  const stack: ReadonlyArray<{ readonly effect_instruction_i1?: unknown }> =
    Reflect.get(Fibers.current() ?? {}, "_stack") ?? []
  const next = String(stack.at(-1)?.effect_instruction_i1)
  return next.includes("this.schedule.step(now, input, state)") || next.includes("core.currentLogSpan, List.prepend(")
}

/** Whether Effect reads the clock for itself. A read that this does not recognise counts as the user's. */
export const isReadOfEffect = (isEffect: boolean): boolean => {
  if (isEffect) return isForEffect()
  const caller = callers(10).find(({ file }) => !isOwnFile(file))
  return bookkeeping.test(`${caller?.file} ${caller?.name}`)
}

export interface Chance {
  readonly fraction: () => number
  /** Returns an integer in [0, count). */
  readonly below: (count: number) => number
}

/** The file that draws the ids of spans. */
const spanIds = /[/\\]effect[/\\]dist[/\\]\w+[/\\]internal[/\\]tracer\.js$/

/** Replaces the globals that Effect itself uses, and returns the functions that restore them. */
export const borrowForEffect = (): ReadonlyArray<() => void> => [
  Globals.replace<() => number>(Math, "random", (real) => () => {
    const world = Globals.current()
    const caller = world && callers(6).find(({ file }) => !isOwnFile(file))
    return world && spanIds.test(caller?.file ?? "") ? world.hash() * Math.SQRT2 % 1 : real()
  })
]

/** The default tracer is that of the first copy of Effect in the process. In the command, `spanIds` is not its file. */
const tracer = Context.get(DefaultServices.liveServices, Tracer.Tracer)

export const withChance = <A, E, R>(effect: Effect.Effect<A, E, R>, chance: Chance): Effect.Effect<A, E, R> =>
  Effect.withRandom(
    Effect.withTracer(effect, tracer),
    Object.create(Random.make(0), {
      PRNG: { value: { number: chance.fraction, integer: chance.below } },
      nextBoolean: { value: Effect.sync(() => chance.below(2) === 1) }
    })
  )
