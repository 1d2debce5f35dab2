/** What an operator learns of the executions of workflows. Times are milliseconds since 1970. */
import * as Schema from "effect/Schema"

const { Array: List, Boolean: Flag, NullOr, Number: Num, optional, String: Text, Struct } = Schema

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

export const ExecutionStatus = Schema.Literals(executionStatuses)
export type ExecutionStatus = typeof ExecutionStatus.Type

/** A compensation has failed; it has a defect; or an activity keeps failing. */
export const executionTroubles = ["compensation", "defect", "retries"] as const

export const ExecutionTrouble = Schema.Literals(executionTroubles)
export type ExecutionTrouble = typeof ExecutionTrouble.Type

export const execution = { workflow: Text, executionId: Text }
const ExecutionName = Struct(execution)
export type ExecutionName = typeof ExecutionName.Type

/** `any` is the wait of `Workflow.suspend`, or stands for more waits than the execution stores. It has no name. */
const Wait = Struct({ kind: Schema.Literals(["signal", "sleep", "child", "activity", "any"]), name: Text })
export type Wait = typeof Wait.Type

const summary = {
  ...execution,
  /** Null, like `startedAt`, while it has only signals. */
  version: NullOr(Num),
  status: ExecutionStatus,
  /** Why it gets no further, or has failed. */
  cause: NullOr(Text),
  /** Whether an interruption has been requested. Its compensations may still be running. */
  isInterrupted: Flag,
  /** Empty unless it is `waiting`. */
  waitsFor: List(Wait),
  startedAt: NullOr(Num),
  endedAt: NullOr(Num),
  /** The size of its history. */
  entries: Num,
  bytes: Num,
  /** Null if the engine does not know it. */
  idempotencyKey: NullOr(Text),
  traceId: NullOr(Text),
  /** Whether a failed or suspended one has an error that it declares, or a defect. */
  failureKind: NullOr(Schema.Literals(["error", "defect"])),
  /** True from the failure of a compensation until a retry or a dismissal. */
  needsAttention: Flag,
  /** A repair that names it is made only if the history is still the same. */
  revision: Text,
  /** The id of the group of its failure or trouble, the time of that, and the label of the release. */
  causeId: NullOr(Text),
  failedAt: NullOr(Num),
  failedIn: NullOr(Text)
}

const ExecutionSummary = Struct(summary)
export type ExecutionSummary = typeof ExecutionSummary.Type

export const ExecutionPage = Struct({ items: List(ExecutionSummary), cursor: NullOr(Text) })
export type ExecutionPage = typeof ExecutionPage.Type

/** For each workflow, the execution that has waited longest for a signal. */
export const OldestWaits = Struct({ items: List(Struct({ ...execution, idempotencyKey: NullOr(Text), seconds: Num })) })
export type OldestWaits = typeof OldestWaits.Type

/** One line of a timeline: an activity, a wait, or a moment such as the start. */
const Span = Struct({
  /** The place of its first entry in the history. A wait for a signal that has not come has none. */
  position: NullOr(Num),
  kind: Schema.Literals([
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
  ]),
  name: Text,
  /** Only an activity that has ended has one. */
  attempt: NullOr(Num),
  /**
   * Null for a moment that has none. A wait, or an activity that has called actors, is `open` if it lasts, `abandoned` if its
   * execution has ended first, and `continued` if a later page may have its end.
   * A `detached` child does not report its end.
   */
  outcome: NullOr(
    Schema.Literals(["succeeded", "failed", "interrupted", "open", "abandoned", "continued", "detached"])
  ),
  /** Null if an earlier page has its beginning. */
  startedAt: NullOr(Num),
  endedAt: NullOr(Num),
  /** When a sleep is over. */
  dueAt: NullOr(Num),
  /** The text of a failure, or a remark. */
  detail: NullOr(Text),
  /** The payload or the result, as JSON text. Null if the line has no value, or if `detail` says that it is too large. */
  json: NullOr(Text),
  child: NullOr(ExecutionName),
  /** Set for a `resume` that is a repair. `name` then is the step from which it has restarted. */
  repair: optional(Schema.Literals(["retry", "restart"])),
  /** True if a repair has set it aside, so that the body no longer sees it. */
  isSetAside: optional(Flag)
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

/** A compensation or another finalizer that has run. `after` is the last step before the body has added it. */
const CompensationRun = Struct({
  kind: Schema.Literals(["compensation", "finalizer"]),
  after: NullOr(Text),
  /** It has also `failed` if all its steps have. */
  outcome: Schema.Literals(["succeeded", "failed"]),
  steps: List(Struct({ name: Text, outcome: Schema.Literals(["succeeded", "failed"]) })),
  /** True if its step has called an actor, and it has succeeded without calling any. */
  isInconclusive: optional(Flag)
})
export type CompensationRun = typeof CompensationRun.Type

export const RestartPreview = Struct({
  revision: Text,
  /** The first step that is set aside. Null if the body goes on after its last one. */
  from: NullOr(Text),
  steps: List(Struct({
    /** An `item` is one of a `DurableQueue`. The name of a child is `WORKFLOW/ID`. */
    kind: Schema.Literals(["activity", "child", "item", "signal"]),
    name: Text,
    outcome: Schema.Literals(["succeeded", "failed", "abandoned"]),
    /** With `repeat` and `redo` it runs again. Only with `redo` do its calls of actors take effect again. */
    action: Schema.Literals(["keep", "repeat", "redo"])
  })),
  /** In the order in which they have run. */
  compensations: List(CompensationRun),
  /** The parents that have failed with it. They need a repair of their own afterwards. */
  parents: List(ExecutionName)
})
export type RestartPreview = typeof RestartPreview.Type
