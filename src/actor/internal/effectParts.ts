/** The private parts of Effect that Synod uses, and the kinds of their values. `null` is a part that is not in use. */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"

export { getCurrentVersion } from "effect/ModuleVersion"

/** The versions of Effect that the tests run with; the same range as in `peerDependencies`. */
export const supportedRange = "~3.22.4"

export const installCommand = `npm install "effect@${supportedRange}"`

/** The parts of a running fiber. */
export const fiberParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  start: ["function"],
  resume: ["function"],
  setFiberRef: ["function"],
  setFiberRefs: ["function"],
  isInterrupted: ["function"],
  currentContext: ["object"],
  currentScheduler: ["object"],
  currentSupervisor: ["object"],
  _queue: ["array"],
  _running: ["boolean"],
  _fiberRefs: ["object"],
  _asyncInterruptor: ["null", "function"],
  _observers: ["array"],
  _stack: ["array"]
}

/** The parts of the programs that `fiber.ts` builds or runs by hand. */
export const programParts: Readonly<Record<string, ReadonlyArray<string>>> = { effect_instruction_i0: ["function"] }

export const programs = (): ReadonlyArray<object> => [Effect.sync(() => undefined), Scope.make()]
