/** The errors with which a command ends. */
import * as Data from "effect/Data"

/**
 * A property, a verdict or a run failed: exit status 1. The report is on standard output.
 *
 * @category errors
 */
export class CheckFailed extends Data.TaggedError("CheckFailed")<{ readonly message: string }> {}

/** Invalid input or usage: exit status 2. */
export { BadInput } from "../cluster/input/BadInput.js"

/**
 * Nothing failed, but something could not be judged: exit status 3. The report is on standard output.
 *
 * @category errors
 */
export class Undecided extends Data.TaggedError("Undecided")<{ readonly message: string }> {}
