/** The private parts of Effect that Synod uses, and the versions in which it has tested them. */
import * as Effect from "effect/Effect"

export { getCurrentVersion } from "effect/Version"

/** The versions of Effect that the tests run with; the same range as in `peerDependencies`. */
export const supportedRange = "^4.2.1"

/** Any other minor version must pass the check of `untestedEffect.ts`. */
export const testedMinor = "4.2"

/** Each package of Effect needs at least its own version of `effect`, so they go back together. */
export const installCommand = `npm install --save-exact effect@${testedMinor} @effect/platform-node@${testedMinor} ` +
  `@effect/sql-pg@${testedMinor}`

/** The parts of a running fiber. */
export const fiberParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  evaluate: ["function"],
  runLoop: ["function"],
  yieldNow: ["function"],
  interruptible: ["boolean"],
  _stack: ["array"],
  _observers: ["undefined", "array"],
  _children: ["undefined", "object"],
  _asyncContext: ["undefined", "object"],
  _running: ["boolean"],
  _deferredInterrupt: ["boolean"],
  _interruptedCause: ["undefined", "object"]
}

/** The parts of the programs that `shortPath.ts` runs by hand. */
export const programParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  "~effect/Effect/identifier": ["string"],
  "~effect/Effect/evaluate": ["function"],
  "~effect/Effect/args": ["object"],
  "~effect/Effect/successCont": ["function"]
}

/** The parts of the operation that runs a generator. It is also the frame that continues the generator. */
export const generatorParts: Readonly<Record<string, ReadonlyArray<string>>> = {
  "~effect/Effect/evaluate": ["function"],
  "~effect/Effect/successCont": ["function"],
  iterator: ["object"],
  initial: ["undefined"]
}

/** Returns the operation to which `Effect.gen` evaluates without a fiber. It is an empty object if that would need a fiber. */
export const generatorFrame = (): object => {
  const program = Effect.gen(function*() {}) as { readonly "~effect/Effect/evaluate"?: () => object }
  const isSuspended = Object.getPrototypeOf(program) === Object.getPrototypeOf(Effect.suspend(() => Effect.void))
  return (isSuspended ? program["~effect/Effect/evaluate"]?.() : undefined) ?? {}
}

const first = Effect.sync(() => undefined)

export const programs = (): ReadonlyArray<object> => [Effect.as(first, 0), Effect.flatMap(first, Effect.succeed)]
