/**
 * A step whose commit is split in two. It passes all stages up to `check`, and is then kept as a value, while its actor stays as
 * it was. Later it is applied or dropped, perhaps by another owner with another release.
 *
 * ```
 * handle -> load -> write -> check -> prepare ... (a feature decides) ... restore -> apply -> committed
 * ```
 *
 * The parts of the step are gone by then. So each feature rebuilds its share from the stored rows, in the hook `restore`. The owner
 * that has prepared the step takes the same way, so that every test covers the recovery.
 */
import { invariant } from "../errors.js"
import { type Row, type Send, sizeOf } from "../partition/Epoch.js"
import { senderIn } from "../rows/origins.js"
import * as records from "../rows/records.js"
import type { Intents, PreparedStep } from "../rows/transactions.js"
import type { Draft, StepPart } from "./Draft.js"
import type { Fit } from "./limits.js"
import { blankRowOf, type Memory } from "./Memory.js"
import { type Refused, type Result, succeeded } from "./Result.js"
import type { Subject } from "./Subject.js"

/** A prepared step that is about to be applied. A feature may add rows, and may replace the row of the actor. */
export interface Restored {
  readonly actor: Subject
  readonly step: PreparedStep
  readonly before: records.ActorRow
  row: records.ActorRow
  readonly rows: Array<Row>
}

export type RestoredPart = Pick<StepPart, "apply" | "committed">

interface Stepper extends Subject {
  readonly memory: Memory
  readonly services: { readonly features: ReadonlyArray<{ restore?(step: Restored): RestoredPart | undefined }> }
}

const noIntents: Intents = { cancelledJobs: [], passedLetters: [] }

/** Rows that could precede an ordinary step become a part of this one. Otherwise a dropped step would leave them behind. */
const stepOf = (draft: Draft, { writes }: Fit): PreparedStep => ({
  rows: [...draft.preceding.flat(), ...writes],
  sends: draft.sends,
  collections: (draft.row.collections ?? []).map(({ generation, name }) => [generation, name]),
  tag: draft.input.message!.tag,
  sender: senderIn(draft.input.call?.body.origin),
  isDeleted: draft.isDeleted,
  replacesState: draft.isDeleted || draft.change.stored !== undefined,
  writesState: draft.writesState,
  intents: draft.parts.reduce((all, part) => ({ ...all, ...part?.intents?.() }), noIntents)
})

const migrateFirst = ". It includes the actor's migration, so run DurableActors.migrate first"

/** Applying a step adds a few rows, such as the deletions of the jobs that it cancels. It must never be too large for that. */
const oversizeOf = (draft: Draft, { rows, sends }: PreparedStep): Refused | undefined => {
  const [bytes, most] = [
    sizeOf(rows, sends, new Uint8Array(0)),
    Math.floor(draft.actor.epoch.env.settings.maxStepBytes / 4)
  ]
  if (bytes <= most) return undefined
  const [advice, ground] = draft.bytesWithState > 0 ? [migrateFirst, "NeedsMigration" as const] : ["", undefined]
  const detail = `the step has ${bytes} bytes, and the maximum in a transaction is ${most} (maxStepBytes / 4)${advice}`
  return { _tag: "Refused", reason: "TooLarge", detail, ground }
}

/** Takes the place of the stage `apply` for a draft that has a `deferral`. */
export const prepare = ({ epoch, memory }: Stepper, draft: Draft, fit: Fit, outcome: Uint8Array): Result => {
  const step = stepOf(draft, fit)
  const growth = Math.max(0, fit.growth)
  // the room that `check` has taken or given back belongs to the later step. The deferral takes what it reserves for that
  epoch.env.capacity.giveBack(fit.growth)
  const stored = oversizeOf(draft, step) ?? draft.deferral!(step, growth)
  if ("_tag" in stored) return stored
  const { apply, onDurable, sends, writes } = stored
  const { recording } = draft
  recording?.submit(draft, draft.change.next?.[0] ?? memory.state.own, outcome)
  memory.state.restore()
  memory.isDeleted = false
  memory.prepared = { hasScope: draft.origin !== undefined }
  if (writes.length > 0) memory.ticket = epoch.step({ writes, sends, delivery: draft.input.delivery, mayGrow: true })
  apply()
  epoch.whenDurable(memory.ticket, () => {
    recording?.confirm()
    onDurable?.()
  })
  return succeeded
}

/** What the feature that has decided adds to the step that applies or drops a prepared one. */
export interface Ending {
  readonly writes: ReadonlyArray<Row>
  /** The rows of the step that the store has already. */
  readonly stored?: ReadonlyArray<Row>
  readonly onCommitted?: () => void
}

/** Submits a prepared step. It cannot fail. Returns the stored row of the actor, if the step writes one. */
export const applyPrepared = (actor: Stepper, step: PreparedStep, ending: Ending): Uint8Array | undefined => {
  const { epoch, id, key, memory, services: { features } } = actor
  const isOwnRow = (one: Row) => one.table === "actors" && one.key === key
  let own = step.rows.findLast(isOwnRow)
  const row = own === undefined
    ? memory.row
    : own.value === undefined
    ? blankRowOf(id)
    : records.actorRow.decode(own.value)
  const restored: Restored = { actor, step, before: memory.row, row, rows: [...step.rows] }
  const parts = features.flatMap((feature) => feature.restore?.(restored) ?? [])
  if (restored.row !== row) {
    invariant(own !== undefined, "a feature replaces only a row that the step writes")
    restored.rows.push(own = { ...own, value: records.actorRow.encode(restored.row) })
  }
  const sends: ReadonlyArray<Send> = step.sends
  memory.row = restored.row
  memory.isDeleted = step.isDeleted
  if (own !== undefined) memory.rowBytes = own.value?.length ?? 0
  if (step.isDeleted && own !== undefined) epoch.env.capacity.reopen()
  epoch.env.counters.steps++
  const onCommitted = (): void => {
    for (const part of parts) part.committed?.()
    ending.onCommitted?.()
  }
  const stored = new Set(ending.stored)
  const writes = [...ending.writes, ...restored.rows.filter((one) => !stored.has(one))]
  epoch.adopt(ending.stored ?? [])
  if (writes.length > 0) memory.ticket = epoch.step({ writes, sends, onCommitted })
  for (const part of parts) part.apply?.()
  if (writes.length === 0) onCommitted()
  return own?.value
}
