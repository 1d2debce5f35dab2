/** The sides of an Either. Effect 4 calls it Result, gives its members other names, and does not run it as an Effect. */
import type * as Effect from "effect/Effect"
import type * as Either from "effect/Either"

export const left = <A, E>(self: Either.Left<E, A>): E => self.left

export const right = <A, E>(self: Either.Right<E, A>): A => self.right

export const toEffect = <A, E>(self: Either.Either<A, E>): Effect.Effect<A, E> => self
