import * as Exit from "effect/Exit"

export * from "effect/Exit"
export { hasInterrupts as isInterrupted } from "effect/Exit"

export const as = <A, E, B>(self: Exit.Exit<A, E>, value: B): Exit.Exit<B, E> => Exit.map(self, () => value)

export const flatMap = <A, E, B, E2>(self: Exit.Exit<A, E>, f: (value: A) => Exit.Exit<B, E2>): Exit.Exit<B, E | E2> =>
  Exit.isSuccess(self) ? f(self.value) : Exit.failCause(self.cause)

export const flatten = <A, E, E2>(self: Exit.Exit<Exit.Exit<A, E>, E2>): Exit.Exit<A, E | E2> =>
  flatMap(self, (inner) => inner)
