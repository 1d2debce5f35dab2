/** How an attempt to take a step can end. */
import * as Cause from "effect/Cause"
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Step } from "../../../../cluster/contract/actors/data.js"
import { briefOf } from "../errors.js"
import type { Ground, Refusal } from "../rows/records.js"
import type { Input } from "./Input.js"

/** The node cannot take the step now, and the handler is not at fault. The message can come again. */
export interface Refused {
  readonly _tag: "Refused"
  readonly reason: Refusal
  readonly detail: string
  readonly ground?: Ground | undefined
  /** With `Full`: the room that the step needs in the store. */
  readonly bytes?: number
  /** With `OutboxFull`: true if the actor has reached its own limit, or the messages to itself are in the way. */
  readonly isOwn?: boolean
}

export interface Crashed {
  readonly _tag: "Crashed"
  readonly cause: Cause.Cause<unknown>
}

/** Only `Succeeded` and `Failed` have submitted a step. The others have changed nothing. */
export type Result =
  | { readonly _tag: "Succeeded" }
  /** An asker gets a failure that the request declares. */
  | { readonly _tag: "Failed" }
  /** The handler has returned such a failure, but no caller waits for it. */
  | { readonly _tag: "Unheard"; readonly detail: string }
  | Crashed
  | Refused

/** An attempt that waits: for a handler that has returned an Effect, or for the rows that its parts must read. */
export interface Running {
  readonly _tag: "Running"
  readonly isHandler: boolean
  readonly effect: Effect.Effect<unknown, unknown>
  /** Continues the attempt with the exit of `effect`. */
  readonly end: (exit: Exit.Exit<unknown, unknown>) => Result | Running
}

export const succeeded: Result = { _tag: "Succeeded" }

export const crashed = (error: unknown): Crashed => ({ _tag: "Crashed", cause: Cause.die(error) })

const outcomes = {
  Succeeded: "succeeded",
  Failed: "failed",
  Unheard: "failed",
  Crashed: "crashed",
  Refused: "refused"
} as const

/** Returns an attempt as operators and stories see it. */
export const summaryOf = (input: Input, result: Result, millis: number, time: number): Step => ({
  time,
  source: input.source,
  tag: input.message!.tag,
  seconds: millis / 1_000,
  outcome: outcomes[result._tag],
  detail: "cause" in result ? briefOf(result.cause) : "detail" in result ? briefOf(result.detail) : null
})
