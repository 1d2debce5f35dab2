import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"

export * from "../../src/old/Fiber.js"

export const getCurrentFiber = () => Option.fromNullishOr(Fiber.getCurrent())

export const poll = (fiber) => Effect.sync(() => Option.fromNullishOr(fiber.pollUnsafe()))

export const interruptFork = (fiber) => Effect.sync(() => fiber.interruptUnsafe())

export const zip = (self, that) => Effect.runFork(Fiber.joinAll([self, that]))

/** Returns the Exit of the fiber. */
export const interrupt = (fiber) => Effect.andThen(Fiber.interrupt(fiber), Fiber.await(fiber))
