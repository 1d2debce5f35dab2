/**
 * The commit of a step. It has these stages, and calls the parts of all features in each:
 *
 * ```
 * handle -> load -> write -> check -> apply -> (the store confirms) -> committed
 * ```
 *
 * Up to and including `check`, only the draft changes, so a failure there leaves the actor as it was. `write`, `check` and
 * `apply` run without a pause, so no other step can use up the room that `check` has found.
 */
import type * as Effect from "effect/Effect"
import { invariant } from "../errors.js"
import type { Feature } from "../Feature.js"
import { done, type Row, sizeOf } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { Draft, type Handled } from "./Draft.js"
import type { Input } from "./Input.js"
import { checkLimits, type Fit } from "./limits.js"
import type { Memory } from "./Memory.js"
import type { Outbox } from "./Outbox.js"
import { prepare } from "./prepared.js"
import { loadRemovals } from "./removals.js"
import { crashed, type Refused, type Result, succeeded } from "./Result.js"
import type { Subject } from "./Subject.js"

/** What the steps of a node share. */
export interface StepServices {
  readonly features: ReadonlyArray<Feature>
  readonly outbox: Outbox
}

/** An actor that takes steps. */
export interface Stepper extends Subject {
  readonly memory: Memory
  readonly services: StepServices
}

export const open = (actor: Stepper, input: Input): Draft =>
  new Draft(actor, input, actor.memory.row, actor.memory.state, actor.services.features)

/** Ends the stage `handle`. It may throw. */
export const endHandling = ({ services }: Stepper, draft: Draft): void => {
  if (draft.excess !== undefined) throw draft.excess
  for (const feature of services.features) feature.afterHandler?.(draft)
  draft.enter("load")
}

/** The stage `load`. Returns the next read that the step must wait for, or undefined if the step can go on. It may throw. */
export const load = ({ epoch }: Stepper, draft: Draft): Effect.Effect<void> | undefined => {
  let wait = epoch.env.controls?.beforeCommit()
  for (const part of draft.parts) wait ??= part?.load?.()
  return wait ?? loadRemovals(draft)
}

/** Runs the stages from `write` on. `outcome` is the encoded answer for the caller or the sender. */
export const commit = (actor: Stepper, input: Handled, draft: Draft, outcome: Uint8Array = done()): Result => {
  const { row } = actor.memory
  invariant(draft.before === row, "no other step comes between the beginning of a draft and its commit")
  draft.enter("write")
  let rowBytes: number | Refused
  try {
    rowBytes = write(actor, draft, outcome)
  } catch (error) {
    return crashed(error)
  }
  if (typeof rowBytes !== "number") return rowBytes
  draft.enter("check")
  const fit = checkLimits(actor.memory, actor.services.outbox, draft, outcome)
  invariant(actor.memory.row === row, "the stages before `apply` leave the actor as it is")
  if (fit._tag !== "Fit") return fit
  draft.enter("apply")
  if (draft.deferral !== undefined) return prepare(actor, draft, fit, outcome)
  actor.memory.rowBytes = rowBytes
  apply(actor, input, draft, outcome, fit)
  return succeeded
}

/** The stage `write`. Returns the size that the row of the actor has afterwards. */
const write = ({ epoch, key, memory, type }: Stepper, draft: Draft, outcome: Uint8Array): number | Refused => {
  for (const part of draft.parts) {
    const refusal = part?.write?.(outcome)
    if (refusal !== undefined) return refusal
  }
  const state = draft.isDeleted ? undefined : draft.change.stored?.value ?? draft.before.state
  if (state !== draft.row.state) {
    // a copy that another release has kept no longer has all that the row carries
    draft.row = records.withState(draft.row, state, draft.row.keptBy === type.format ? type.format : undefined)
  }
  let { rowBytes } = memory
  if (draft.row !== draft.before) {
    for (const part of draft.parts) part?.finish?.()
    const value = draft.isErased || draft.dropsRow || records.isBlank(draft.row)
      ? undefined
      : records.actorRow.encode(draft.row)
    draft.rows.push({ table: "actors", key, value })
    rowBytes = value?.length ?? 0
  }
  for (const part of draft.parts) {
    part?.fill?.(epoch.env.settings.maxStepBytes - sizeOf(draft.rows, draft.sends, outcome))
  }
  return rowBytes
}

const bytesOf = (batches: ReadonlyArray<ReadonlyArray<Row>>): number =>
  batches.reduce((sum, rows) => sum + sizeOf(rows, [], done()), 0)

/** The stage `apply`. It submits the step, and lets the actor continue from it without waiting for the store. */
const apply = ({ epoch, memory }: Stepper, input: Handled, draft: Draft, outcome: Uint8Array, fit: Fit): void => {
  const { parts, preceding, recording, sends } = draft
  const { capacity, counters } = epoch.env
  // a deletion frees rows of unknown size, so only the store knows how much room is left
  if (draft.isDeleted && draft.row !== draft.before) capacity.reopen()
  const bytes = fit.writes.length + sends.length === 0 ? 0 : fit.bytes + bytesOf(preceding)
  memory.unconfirmedBytes += bytes
  epoch.unconfirmedBytes += bytes
  counters.steps++
  memory.row = draft.row
  memory.isDeleted = draft.isDeleted
  memory.state.accept(draft)
  recording?.submit(draft, memory.state.own, outcome)
  const isFollowed = bytes > 0 || parts.length > 0 || recording?.needsConfirmation === true ||
    input.committed !== undefined
  const committed = (): void => {
    invariant(memory.unconfirmedBytes >= bytes, "a step is confirmed once")
    memory.unconfirmedBytes -= bytes
    epoch.unconfirmedBytes -= bytes
    recording?.confirm()
    for (const part of parts) part?.committed?.()
    input.committed?.(outcome)
  }
  for (const writes of preceding) epoch.step({ writes, mayGrow: true })
  memory.ticket = epoch.step({
    writes: fit.writes,
    sends,
    delivery: input.delivery,
    outcome: draft.isKeyUnused ? records.withUnusedKey(outcome) : outcome,
    mayGrow: fit.growth > 0,
    foreign: draft.foreign?.parts,
    needsNoReceipt: draft.needsNoReceipt,
    onCommitted: isFollowed ? committed : undefined
  })
  // what a part submits now, such as the answer to a subscriber, is behind the step, and so cannot leave before it is durable
  for (const part of parts) part?.apply?.()
}

/** Takes a step that leaves the state as it is, and needs no read. `edit` fills its draft. */
export const commitAtOnce = (
  actor: Stepper,
  input: Handled,
  edit: (draft: Draft) => void,
  outcome?: Uint8Array
): Result => {
  const draft = open(actor, input)
  try {
    edit(draft)
    endHandling(actor, draft)
  } catch (error) {
    return crashed(error)
  }
  return commit(actor, input, draft, outcome)
}
