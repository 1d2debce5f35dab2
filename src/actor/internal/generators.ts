/**
 * Runs handlers that are generator functions. `Effect.gen(function*() { ... })` in a handler makes a new function for each
 * message, and V8 gives each such function a prototype of its own. That costs several times as much as the rest of a message.
 */
import * as Effect from "effect/Effect"
import { generatorFrame } from "../../fibers/effectParts.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import type { Program } from "../declare/internal/generators.js"

/** `instanceof` only follows prototypes, whereas a lookup of `Symbol.toStringTag` is slow among states of many shapes. */
function GeneratorObject(): void {}
const ofGeneratorFunctions = Object.getPrototypeOf(function*() {})
GeneratorObject.prototype = ofGeneratorFunctions.prototype

export const isGenerator = (value: unknown): value is Program<unknown, unknown> => value instanceof GeneratorObject

const isGeneratorFunction = (value: unknown): boolean =>
  typeof value === "function" && Object.getPrototypeOf(value) === ofGeneratorFunctions

/** The operation with which Effect runs a generator, without the closure and the extra step of `Effect.gen`. */
class Running {
  readonly initial = undefined

  constructor(readonly iterator: Program<unknown, unknown>) {}
}
Object.setPrototypeOf(Running.prototype, Object.getPrototypeOf(generatorFrame()))

const { next } = GeneratorObject.prototype as Generator<unknown, unknown, unknown>

/** `generator.next` is a slow lookup for each new generator function: it took half of the time of an `Effect.gen` handler. */
export const resume = (generator: Program<unknown, unknown>, value: unknown): IteratorResult<unknown, unknown> =>
  next.call(generator, value)

/** Returns the Effect that runs a generator, once. Any other result is returned itself. */
export const lifted = <A>(result: A): Exclude<A, Program<unknown, unknown>> =>
  // each caller accepts an Effect in the place of its generator
  (isGenerator(result) ? new Running(result) : result) as Exclude<A, Program<unknown, unknown>>

type Handler = (state: unknown, message: unknown) => unknown

/**
 * Lets a generator function return an Effect. The state of a plain actor can be any value, so a generator from another kind of
 * function is the next state. So is one that replaces a generator.
 */
export const runnable = (handler: Handler): Handler =>
  isGeneratorFunction(handler)
    ? (state, message) => {
      const generator = handler(state, message) as Program<unknown, unknown>
      return isGenerator(state) ? generator : new Running(generator)
    }
    : handler

/** Lets `initial` be a generator function. A generator from another kind of function is the first state. */
export const runnableInitial = <Self>(name: string, initial: (self: Self) => unknown): (self: Self) => unknown => {
  if (isGeneratorFunction(initial)) return (self) => lifted(initial(self))
  return (self) => {
    const state = initial(self)
    return isGenerator(state) ? withWarning(state, "initial", name) : state
  }
}

/** Lets `stopping` return a generator. */
export const runnableStopping = <S, Why>(stopping: ((state: S, reason: Why) => unknown) | undefined) =>
  stopping && ((state: S, reason: Why): unknown => lifted(stopping(state, reason)))

/** Returns the Effect that makes a generator the next state. */
export const asState = (generator: unknown, before: unknown, tag: string): Effect.Effect<unknown> =>
  isGenerator(before) ? Effect.succeed(generator) : withWarning(generator, "the handler", tag)

const warned = new Set<string>()

/** The types cannot tell a generator function from a function that wraps one, so the first such state gets a warning. */
const withWarning = (generator: unknown, part: "initial" | "the handler", owner: string): Effect.Effect<unknown> => {
  if (warned.has(part)) return Effect.succeed(generator)
  warned.add(part)
  const text = `${part} of ${owner} has returned a generator, which is now the state of its actor. If it should run ` +
    `instead, make ${part} a generator function that ends with \`return yield* ...\``
  return Effect.as(ObservedLog.warning(text), generator)
}
