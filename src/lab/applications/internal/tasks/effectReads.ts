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
  if (bookkeeping.test(`${caller?.file} ${caller?.name}`)) return true
  // the body of a workflow has a Clock of its own, whose Effects read that of the task directly
  return /[/\\]internal[/\\]fiberRuntime\.js$/.test(caller?.file ?? "") && isForEffect()
}

export interface Chance {
  readonly fraction: () => number
  /** Returns an integer in [0, count). */
  readonly below: (count: number) => number
}

/** The file that draws the ids of spans. */
const spanIds = /[/\\]effect[/\\]dist[/\\]\w+[/\\]internal[/\\]tracer\.js$/

/** The task for which the tracer is making a span. Each digit of its ids is a draw, and would otherwise cost a stack trace. */
let spanning: Globals.World | undefined

/** Replaces the globals that Effect itself uses, and returns the functions that restore them. */
export const borrowForEffect = (): ReadonlyArray<() => void> => [
  Globals.replace<() => number>(Math, "random", (real) => () => {
    const world = Globals.current()
    const isForSpan = () =>
      world === spanning || spanIds.test(callers(7).find(({ file }) => !isOwnFile(file))?.file ?? "")
    return world && isForSpan() ? world.hash() * Math.SQRT2 % 1 : real()
  })
]

/** The default tracer is that of the first copy of Effect in the process. In the command, `spanIds` is not its file. */
const native = Context.get(DefaultServices.liveServices, Tracer.Tracer)

const tracer = Tracer.make({
  span: (...args) => {
    spanning = Globals.current()
    try {
      return native.span(...args)
    } finally {
      spanning = undefined
    }
  },
  context: (run) => run()
})

export const withChance = <A, E, R>(effect: Effect.Effect<A, E, R>, chance: Chance): Effect.Effect<A, E, R> =>
  Effect.withRandom(
    Effect.withTracer(effect, tracer),
    Object.create(Random.make(0), {
      PRNG: { value: { number: chance.fraction, integer: chance.below } },
      nextBoolean: { value: Effect.sync(() => chance.below(2) === 1) }
    })
  )
