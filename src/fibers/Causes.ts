/**
 * The parts of a Cause.
 *
 * @internal
 */
import * as Cause from "effect/Cause"

export const defectsOf = <E>(cause: Cause.Cause<E>): ReadonlyArray<unknown> =>
  cause.reasons.filter(Cause.isDieReason).map(({ defect }) => defect)

export const errorsOf = <E>(cause: Cause.Cause<E>): ReadonlyArray<E> =>
  cause.reasons.filter(Cause.isFailReason).map(({ error }) => error)

/** Returns the error of a Cause that has nothing else. */
export const onlyError = <E>({ reasons }: Cause.Cause<E>): E | undefined =>
  reasons.length === 1 && reasons[0]!._tag === "Fail" ? reasons[0]!.error : undefined
