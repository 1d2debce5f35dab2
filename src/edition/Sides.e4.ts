import type * as Result from "effect/Result"

export { fromResult as toEffect } from "effect/Effect"

export const left = <A, E>(self: Result.Failure<A, E>): E => self.failure

export const right = <A, E>(self: Result.Success<A, E>): A => self.success
