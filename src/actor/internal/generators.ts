/**
 * Runs handlers that are generator functions. `Effect.gen(function*() { ... })` in a handler makes a new function for each
 * message, and V8 gives each such function a prototype of its own. That costs several times as much as the rest of a message.
 */
import * as Effect from "effect/Effect"
import type { Program } from "../../declare/internal/generators.js"

/** `instanceof` only follows prototypes, whereas a lookup of `Symbol.toStringTag` is slow among states of many shapes. */
function GeneratorObject(): void {}
GeneratorObject.prototype = Object.getPrototypeOf(function*() {}).prototype

const isGenerator = (value: unknown): value is Program<unknown, unknown> => value instanceof GeneratorObject

/** True if a handler has returned a generator to run. An actor that has one as its state only replaces that. */
export const isProgram = (result: unknown, state?: unknown): result is Program<unknown, unknown> =>
  isGenerator(result) && !isGenerator(state)

/** Returns the Effect that runs such a generator, once. Any other result is returned itself. */
export const lifted = <A>(result: A, state?: unknown): Exclude<A, Program<unknown, unknown>> =>
  // each caller accepts an Effect in the place of its generator
  (isProgram(result, state) ? Effect.gen(() => result) : result) as Exclude<A, Program<unknown, unknown>>
