/** Which failures hold an execution, so that it is tried again and undoes nothing. */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import { defectsOf } from "../../../../fibers/Causes.js"
import { type AnyWorkflow, CaptureDefects } from "../effectWorkflows.js"

const childInterrupted = "ChildInterrupted"

/** The defect that a parent gets from an interrupted child. A history keeps the name of an error, and not its class. */
export const interruptionOf = (actorId: string): Error =>
  Object.assign(new Error(`the execution ${actorId} was interrupted`), { name: childInterrupted })

/** True for a defect that a release may correct. None changes the end of a child. */
export const holds = ({ annotations }: AnyWorkflow, cause: Cause.Cause<unknown>): boolean =>
  !Context.get(annotations, CaptureDefects) &&
  [...defectsOf(cause)].some((one) => Object(one).name !== childInterrupted)
