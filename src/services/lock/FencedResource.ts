/**
 * A value in memory that accepts a write only with a fencing token, and refuses tokens that are lower than the highest
 * one so far. So a former holder of a lock cannot write any more, even if it does not know that it has lost the lock.
 *
 * Guarantee: writes take effect in the order of their tokens, whatever pauses and delays their authors have. The check,
 * the write and the new highest token are one step. A resource outside this process must do the same: store the highest
 * token with the data, and compare and write in one statement (in SQL, `UPDATE ... WHERE token <= $1`).
 * Source: M. Kleppmann, "How to do distributed locking", 2016.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock, FencedResource } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const balance = yield* FencedResource.make(0)
 *   yield* DistributedLock.withLock("balance")((grant) => balance.run(grant.token)((amount) => amount + 1))
 * })
 * ```
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import * as Ref from "effect/Ref"
import * as Result from "effect/Result"
import { StaleToken } from "./LockError.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface FencedResource<S> {
  /** Changes the value, and returns the new one. Fails with `StaleToken` if a higher token was used before. */
  readonly run: (token: bigint) => (next: (state: S) => S) => Effect.Effect<S, StaleToken>
  readonly get: Effect.Effect<S>
}

/** The value and the highest token, which change together. */
interface Fenced<S> {
  readonly state: S
  readonly highest: bigint
}

/**
 * Creates a resource with an initial value.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { FencedResource } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const names = yield* FencedResource.make<ReadonlyArray<string>>([])
 *   yield* names.run(2n)((all) => [...all, "ada"])
 *   yield* names.run(1n)((all) => [...all, "eve"]) // fails with StaleToken: token 2 was used before
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <S>(initial: S): Effect.Effect<FencedResource<S>> =>
  Effect.map(Ref.make<Fenced<S>>({ state: initial, highest: 0n }), (ref) => ({
    get: Effect.map(Ref.get(ref), ({ state }) => state),
    run: (token) => (next) =>
      Effect.flatMap(
        Ref.modify(ref, (before): readonly [Result.Result<S, StaleToken>, Fenced<S>] => {
          if (token < before.highest) return [Result.fail(new StaleToken({ token, highest: before.highest })), before]
          const state = next(before.state)
          return [Result.succeed(state), { state, highest: token }]
        }),
        Effect.fromResult
      )
  }))
