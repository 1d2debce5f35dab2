/** The errors of calls to durable actors. `DurableActor` exports them. */
import * as Data from "effect/Data"
import { Refused } from "../../../actor/declare/internal/errors.js"

export { EventsLost, refusals, Refused, StepFailed } from "../../../actor/declare/internal/errors.js"

/**
 * The Schemas of an actor cannot read what another release has stored, or what its running hosts can send. The node hosts
 * and calls no actors.
 *
 * @since 0.3.0
 * @category errors
 */
export class IncompatibleActor extends Data.TaggedError("IncompatibleActor")<{
  readonly type: string
  readonly differences: ReadonlyArray<string>
}> {
  override get message(): string {
    return `this release cannot serve the stored data of ${JSON.stringify(this.type)}, and has changed none. ` +
      this.differences.join(" ")
  }
}

/**
 * A query of an index cannot give a complete result.
 *
 * - `Building`: the index is new or has changed, and is not complete yet.
 * - `InvalidCursor`: the cursor belongs to another query, or to an earlier function of the index.
 * - `Outdated`: the function gives another value than it gave for the same state.
 * - `Unreadable`: this release cannot read a state that matches.
 *
 * @since 0.4.0
 * @category errors
 */
export class QueryRefused extends Data.TaggedError("QueryRefused")<{
  readonly reason: "Building" | "InvalidCursor" | "Outdated" | "Unreadable"
  readonly detail: string
}> {
  override get message(): string {
    return this.detail
  }
}

/**
 * The call of an operator has changed nothing.
 *
 * - `NotFound`: this node has no such type, message, collection or index.
 * - `Invalid`: an argument has no meaning, or does not satisfy its Schema.
 * - `Conflict`: the actor is not as the call requires.
 *
 * @since 0.4.0
 * @category errors
 */
export class OperationRefused extends Data.TaggedError("OperationRefused")<{
  readonly reason: "NotFound" | "Invalid" | "Conflict"
  readonly detail: string
}> {
  override get message(): string {
    return this.detail
  }
}

/** The crash of a view whose handler has changed something. */
export class ViewWrites extends TypeError {}

/** The detail of `KeyReused` for a key whose message has become a dead letter. */
export const deadLetterOf = (tag: string): string =>
  `the key belongs to an earlier ${tag}, a dead letter that \`resend\` may have executed`

/** The refusal of a repetition that needs an answer which has expired. */
export const answerExpired = (what: string, hasFailed: boolean): Refused =>
  new Refused({
    reason: "AnswerExpired",
    detail: hasFailed
      ? `the first ${what} with this key has ended with a declared failure, which is no longer stored. ` +
        "To try it again, give it a new key"
      : `the first ${what} with this key has taken effect, and its answer is no longer stored. ` +
        "Treat it as done, and read the actor if you need the result"
  })

export { briefOf, textOf } from "./errorTexts.js"

/** Throws if the runtime has broken one of its own rules. That ends the epoch in which it happened. */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`broken invariant: ${rule}`)
}
