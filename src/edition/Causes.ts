/** A Cause is a tree in Effect 3, and a list in Effect 4. */
import type * as Cause from "effect/Cause"

/** Returns the error of a cause that consists of nothing else. */
export const onlyError = <E>(cause: Cause.Cause<E>): E | undefined => cause._tag === "Fail" ? cause.error : undefined
