import * as Cause from "effect/Cause"
import * as Option from "effect/Option"

export * from "effect/Cause"
export {
  combine as sequential,
  findErrorOption as failureOption,
  hasDies as isDie,
  hasInterrupts as isInterrupted
} from "effect/Cause"
export { identity as originalError } from "effect/Function"

export const defects = <E>(self: Cause.Cause<E>): ReadonlyArray<unknown> =>
  self.reasons.filter(Cause.isDieReason).map(({ defect }) => defect)

export const dieOption = <E>(self: Cause.Cause<E>): Option.Option<unknown> => Option.fromIterable(defects(self))

export const isEmpty = <E>(self: Cause.Cause<E>): boolean => self.reasons.length === 0

/** Unlike `hasInterruptsOnly`, it is true for the empty cause. */
export const isInterruptedOnly = <E>(self: Cause.Cause<E>): boolean => self.reasons.every(Cause.isInterruptReason)

export const failures = <E>(self: Cause.Cause<E>): ReadonlyArray<E> =>
  self.reasons.filter(Cause.isFailReason).map(({ error }) => error)
