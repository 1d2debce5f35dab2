/**
 * A FiberRef is a reference in the context of a fiber. A value never returns from a child to its parent, and one that
 * is set inside of `Effect.provide` or `Effect.scoped` ends there.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"

export { type Reference as FiberRef } from "effect/Context"

let count = 0

export const unsafeMake = <A>(initial: A, _options?: { readonly join: (own: A) => A }): Context.Reference<A> =>
  Context.Reference(`synod/FiberRef/${count++}`, { defaultValue: () => initial })

export const get = <A>(self: Context.Reference<A>): Effect.Effect<A> => self
