/**
 * How commands end that have no result.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import { ApplyFailed, OutcomeUnknown, ResultUnreadable, Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Thrown } from "../batch.js"
import { Unreadable } from "../batch.js"
import type { Limit } from "../limits.js"

/** The defect of a command whose `apply` or result failed. */
export const defectOf = (thrown: Thrown): ApplyFailed | ResultUnreadable =>
  thrown instanceof Unreadable
    ? new ResultUnreadable({ detail: thrown.detail })
    : new ApplyFailed({ detail: thrown.detail })

/** The command was not executed. */
export const unavailable = (reason: Unavailable["reason"]) => Exit.fail(new Unavailable({ reason }))

/** The command may have been executed. */
export const unknown = (reason: OutcomeUnknown["reason"]) => Exit.fail(new OutcomeUnknown({ reason }))

/** Refuses a command because of its size. */
export const tooLarge = (bytes: number, { bytes: limit, option }: Limit): Unavailable =>
  new Unavailable({
    reason: "TooLarge",
    detail: `the command has ${bytes} bytes, and the limit is ${limit} (${option})`
  })
