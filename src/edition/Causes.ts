/** A Cause is a tree in Effect 3, and a list in Effect 4. */
import type * as Cause from "effect/Cause"
import * as Runtime from "effect/Runtime"

/** Returns the error of a cause that consists of nothing else. */
export const onlyError = <E>(cause: Cause.Cause<E>): E | undefined => cause._tag === "Fail" ? cause.error : undefined

/** Returns the cause that a rejection of `Effect.runPromise` wraps. Effect 4 rejects with the error itself. */
export const ofRejection = (reason: unknown): Cause.Cause<unknown> | undefined =>
  Runtime.isFiberFailure(reason) ? reason[Runtime.FiberFailureCauseId] : undefined

/** Effect 4 signals the end of a stream or a queue as an error. */
export const isEndOfStream = (_error: unknown): boolean => false
