/** The types that an actor can have as its state. */
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"

export type StateOf<I> = I extends Effect.Effect<infer S, infer _E, infer _R> ? S : I

/**
 * Rejects state types that are Effects. An `Exit` is one, for example, so the actor
 * would run such a state instead of storing it. The type checks the members of a union together: one such
 * member makes the whole union invalid.
 */
export type NotAState<I> = unknown extends I ? unknown : [
  Extract<
    Extract<I, Exit.Exit<unknown, unknown>> | StateOf<I>,
    Effect.Effect<unknown, unknown, unknown>
  >
] extends [never] ? unknown
: {
  readonly "a state cannot be an Effect, such as an Exit: it would be run": never
}

type Literals = "" | 0 | 0n | true | readonly [Literals?, ...Literals[]] | { readonly [key: string]: Literals }

/**
 * The result of a function that returns a state. TypeScript gives that function its type before it has inferred `S`, and would
 * widen `"new"` to `string`. The second member is `never` for each real `S`. Until then it makes the compiler expect literals.
 */
export type Returned<S> = NoInfer<S> | ([S] extends [never] ? Literals : never)
