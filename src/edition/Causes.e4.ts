import * as Cause from "effect/Cause"

export const onlyError = <E>({ reasons }: Cause.Cause<E>): E | undefined =>
  reasons.length === 1 && reasons[0]!._tag === "Fail" ? reasons[0]!.error : undefined

export const ofRejection = (_reason: unknown): Cause.Cause<unknown> | undefined => undefined

export const isEndOfStream = (error: unknown): boolean => Cause.isDone(error)
