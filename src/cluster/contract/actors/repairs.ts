/** The repair of many executions, dead letters or tasks. A request handles one page of their list. Times are milliseconds since 1970. */
import * as Schema from "effect/Schema"
import { ExecutionStatus, ExecutionTrouble } from "./executions.js"
import { taskFilters } from "./tasks.js"

const { Array: List, Boolean: Flag, NullOr, Number: Num, optional, String: Text, Struct } = Schema

export const maxRepairsPerPage = 100

const Time = Num.check(Schema.isFinite())

const failures = { cause: optional(Text), since: optional(Time), until: optional(Time) }

const shared = {
  /** Also repairs those that have got this repair before that time. A repetition with the same time repairs none twice. */
  again: optional(Time),
  preview: optional(Flag),
  /** The `time` of the first page of the preview. What has failed or started later is left out. A repair requires it. */
  previewedAt: optional(Time),
  /** The keys of the items to repair. The others are only previewed. */
  only: optional(List(Text).check(Schema.isMaxLength(maxRepairsPerPage))),
  cursor: optional(Text),
  limit: optional(
    Num.check(Schema.isInt(), Schema.isBetween({ minimum: 1, maximum: maxRepairsPerPage }))
  )
}

export const executionRepairs = {
  action: Schema.Literals(["restart", "retry", "dismiss", "resume", "interrupt", "terminate", "signal"]),
  status: optional(ExecutionStatus),
  workflow: optional(Text),
  version: optional(Num),
  idempotencyKey: optional(Text),
  trouble: optional(ExecutionTrouble),
  ...failures,
  ...shared,
  /** For a restart. */
  from: optional(Text),
  undone: optional(List(Text)),
  /** For a signal. */
  name: optional(Text),
  json: optional(Text),
  isError: optional(Flag)
}

export const deadLetterRepairs = { action: Schema.Literals(["retry", "discard"]), ...failures, ...shared }

export const taskRepairs = {
  action: Schema.Literals(["hurry", "retry", "cancel"]),
  ...taskFilters,
  ...shared,
  /** The `upTo` of the first page of the preview. Tasks that were added later are left out. A cancellation requires it. */
  upTo: optional(Num.check(Schema.isInt()))
}

const RepairItem = Struct({
  /** The workflow and the idempotency key, the type and the id of the actor, or the kind and the key of the task. */
  type: Text,
  name: Text,
  /** The execution id, or the key of the dead letter or the task for `retry` and `discard`. */
  key: Text,
  causeId: NullOr(Text),
  cause: NullOr(Text),
  /** Only a previewed item is `ready`. With `unknown`, the repair may have been made. */
  outcome: Schema.Literals(["ready", "repaired", "skipped", "unknown"]),
  /** Why it is skipped or unknown, or how it restarts. */
  detail: NullOr(Text),
  /** True if it is skipped because it has got this repair before. */
  needsAgain: Flag,
  /** True if it is skipped because it no longer needs the repair. */
  isNeedless: optional(Flag)
})
export type RepairItem = typeof RepairItem.Type

/** A page may be empty although others follow. `time` is that of the node before it has read the list. */
export const RepairPage = Struct({
  items: List(RepairItem),
  cursor: NullOr(Text),
  time: Num,
  upTo: optional(Num),
  /** True if `upTo` alone keeps later items out, so that the repair needs no `only`. */
  isFixed: optional(Flag)
})
export type RepairPage = typeof RepairPage.Type
