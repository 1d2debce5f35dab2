/** Runs a simulator as an effect. */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../fibers/Microtask.js"
import type { SimulationError } from "../SimulationError.js"
import * as Globals from "./Globals.js"
import { type Setup, Simulator } from "./Simulator.js"
import type { Entry } from "./Transcript.js"

/**
 * The result of one run.
 *
 * @since 0.1.0
 * @category models
 */
export interface Report<out A, out E> {
  readonly exit: Exit.Exit<A, E | SimulationError>
  readonly turns: number
  /** The duration in virtual milliseconds. */
  readonly millis: number
  /** A hash of all turns with their fibers, times and maximum lengths. Equal runs have equal hashes. */
  readonly hash: string
  /** The trace. Empty without the option `trace`. */
  readonly trace: ReadonlyArray<Entry>
}

export const perform = <A, E>(program: Effect.Effect<A, E, Scope.Scope>, setup: Setup): Effect.Effect<Report<A, E>> =>
  Microtask.callback((resume) => {
    const giveBack = Globals.borrow()
    let begun: Simulator<A, E> | undefined
    // the run has its own turn of the event loop: earlier tasks are done, and no other code runs in between
    const begin = setImmediate(() => {
      const simulator = new Simulator<A, E>(setup, (exit) => {
        giveBack()
        const { timers, transcript, turns } = simulator
        resume(Effect.succeed({ exit, turns, millis: timers.now, hash: transcript.hash, trace: transcript.entries }))
      })
      begun = simulator
      simulator.start(program)
    })
    return Effect.sync(() => {
      clearImmediate(begin)
      begun?.abandon()
      giveBack()
    })
  })

/** Replaces the globals once for all runs of a search (see Globals). */
export const searching = <A, E>(search: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.acquireUseRelease(Effect.sync(Globals.borrow), () => search, (giveBack) => Effect.sync(giveBack))
