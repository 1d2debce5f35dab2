/** What an operator learns of the executions of workflows. Times are milliseconds since 1970. */
import * as Schema from "effect/Schema"

const { Array: List, Boolean: Flag, Literal, NullOr, Number: Num, String: Text, Struct } = Schema

/** A list has this order, so that the executions which need an operator come first. */
export const executionStatuses = [
  "blocked",
  "suspended",
  "running",
  "waiting",
  "early",
  "failed",
  "terminated",
  "interrupted",
  "succeeded"
] as const

export const ExecutionStatus = Literal(...executionStatuses)
export type ExecutionStatus = typeof ExecutionStatus.Type

export const execution = { workflow: Text, executionId: Text }
const ExecutionName = Struct(execution)
export type ExecutionName = typeof ExecutionName.Type

/** `any` is the wait of `Workflow.suspend`, or stands for more waits than the execution stores. It has no name. */
const Wait = Struct({ kind: Literal("signal", "sleep", "child", "activity", "any"), name: Text })
export type Wait = typeof Wait.Type

const summary = {
  ...execution,
  /** Null, like `startedAt`, while it has only signals. */
  version: NullOr(Num),
  status: ExecutionStatus,
  /** Why it is blocked or suspended, or has failed. */
  cause: NullOr(Text),
  /** Whether an interruption has been requested. Its compensations may still be running. */
  isInterrupted: Flag,
  /** Empty unless it is `waiting`. */
  waitsFor: List(Wait),
  startedAt: NullOr(Num),
  endedAt: NullOr(Num),
  /** The size of its history. */
  entries: Num,
  bytes: Num
}

const ExecutionSummary = Struct(summary)
export type ExecutionSummary = typeof ExecutionSummary.Type

export const ExecutionPage = Struct({ items: List(ExecutionSummary), cursor: NullOr(Text) })
export type ExecutionPage = typeof ExecutionPage.Type

/** One line of a timeline: an activity, a wait, or a moment such as the start. */
const Span = Struct({
  /** The place of its first entry in the history. A wait for a signal that has not come has none. */
  position: NullOr(Num),
  kind: Literal(
    "start",
    "activity",
    "sleep",
    "signal",
    "race",
    "child",
    "patch",
    "interrupt",
    "resume",
    "compensate",
    "end"
  ),
  name: Text,
  /** Only an activity that has ended has one. */
  attempt: NullOr(Num),
  /**
   * Null for a moment that has none. A wait, or an activity that has called actors, is `open` if it lasts, `abandoned` if its
   * execution has ended first, and `continued` if a later page may have its end.
   * A `detached` child does not report its end.
   */
  outcome: NullOr(Literal("succeeded", "failed", "interrupted", "open", "abandoned", "continued", "detached")),
  /** Null if an earlier page has its beginning. */
  startedAt: NullOr(Num),
  endedAt: NullOr(Num),
  /** When a sleep is over. */
  dueAt: NullOr(Num),
  /** The text of a failure, or a remark. */
  detail: NullOr(Text),
  /** The payload or the result, as JSON text. Null if the line has no value, or if `detail` says that it is too large. */
  json: NullOr(Text),
  child: NullOr(ExecutionName)
})
export type Span = typeof Span.Type

const Relatives = Struct({ items: List(ExecutionName), isComplete: Flag })

export const ExecutionDescription = Struct({
  ...summary,
  /** Whether an operator has paused its actor. */
  isPaused: Flag,
  /** The executions that wait for its result, and the children whose results it has not got. */
  parents: Relatives,
  children: Relatives,
  timeline: Struct({ items: List(Span), cursor: NullOr(Text) })
})
export type ExecutionDescription = typeof ExecutionDescription.Type
