/** What the queues and the rate limiters of Effect need from a store. Durations are in milliseconds. */
import type * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export interface OfferOptions {
  readonly name: string
  readonly id: string
  /** False if Effect has generated the id. */
  readonly isCustomId: boolean
  readonly element: unknown
  readonly delay: number
  /** Whether the id of an item that has ended is free again. */
  readonly reopens: boolean
}

export interface TakeOptions {
  readonly name: string
  readonly maxAttempts: number
  readonly retryDelay: (attempt: number) => Effect.Effect<number>
  /** Returns an error if this failure gives the item up at once. */
  readonly fatalIn?: (cause: Cause.Cause<unknown>) => Error | undefined
}

export interface QueueStore {
  offer(options: OfferOptions): Effect.Effect<void, Error>
  /** Surrounds an offer to a queue whose items have this Schema. Returns the id of the item. */
  withSchema<E, R>(offer: Effect.Effect<string, E, R>, schema: unknown): Effect.Effect<string, E, R>
  /** Runs before each `take`, with the Scope of the worker itself. `home` has the services with which its queue was made. */
  enter(home: Context.Context<never>): Effect.Effect<void>
  /** The exit of the Scope is that of the attempt. The first attempt has the number 1. */
  take(
    options: TakeOptions
  ): Effect.Effect<{ readonly id: string; readonly attempt: number; readonly element: unknown }, Error, Scope.Scope>
  /** Surrounds the work on the item that this fiber has just taken. */
  watch<A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R>
}
