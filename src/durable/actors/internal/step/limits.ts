/** The stage `check` of a commit: whether a step fits into one commit, into the outbox and into the store. */
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import { type Row, sizeOf } from "../partition/Epoch.js"
import { fitted, jsonBytesOf } from "../partition/json.js"
import { fullDetail } from "../runtime/Capacity.js"
import { reservedBytes } from "../settings.js"
import { type Draft, rowIdOf } from "./Draft.js"
import { fullOutboxOf, outboxCapacityOf } from "./Footprint.js"
import type { Memory } from "./Memory.js"
import { chargeOfSend, type Outbox } from "./Outbox.js"
import { type Crashed, crashed, type Refused } from "./Result.js"

/** A step that is within all limits. */
export interface Fit {
  readonly _tag: "Fit"
  readonly writes: ReadonlyArray<Row>
  /** An upper bound of its size in a commit. */
  readonly bytes: number
  /** The most by which it makes the store grow. If that is positive, a full store may refuse it. */
  readonly growth: number
}

/** After this time at a full outbox, a step that passes one send on is let through. */
const stuckMillis = 5_000

export const checkLimits = (
  memory: Memory,
  outbox: Outbox,
  draft: Draft,
  outcome: Uint8Array
): Fit | Refused | Crashed => {
  const { actor: { epoch: { env: { capacity, settings } } }, charges, foreign, rows, sends } = draft
  const bytes = sizeOf(rows, sends, outcome) + (foreign?.bytes ?? 0)
  if (foreign !== undefined && bytes > settings.maxStepBytes) {
    const detail = "the parts of its transaction do not fit into one commit"
    return { _tag: "Refused", reason: "TooLarge", detail, ground: "ExceedsCommit" }
  }
  const writes = bytes <= settings.maxStepBytes ? rows : withShorterJson(draft, outcome)
  if (writes instanceof RangeError) return crashed(writes)
  const refusal = sends.length + charges.length > 0 ? checkOutbox(memory, outbox, draft) : undefined
  if (refusal !== undefined) return refusal
  // this check comes last, because it takes the room that it finds
  const growth = growthOf(draft, memory.rowBytes) + (foreign?.growth ?? 0)
  const isInDoubt = draft.input.transactionTimeout !== undefined && growth > 0 && capacity.mayRefuse(bytes)
  if (isInDoubt || !capacity.take(growth)) return { _tag: "Refused", reason: "Full", detail: fullDetail, bytes: growth }
  return { _tag: "Fit", writes, bytes, growth }
}

/** The JSON for SQL does not count against `maxStepBytes`. It may take the rest of a commit, and is cut beyond that. */
const withShorterJson = ({ actor, rows, sends }: Draft, outcome: Uint8Array): ReadonlyArray<Row> | RangeError => {
  const { settings: { maxStepBytes }, store } = actor.epoch.env
  const [total, most] = [sizeOf(rows, sends, outcome), store.maxCommitBytes - reservedBytes]
  const own = rows.reduce((rest, row) => rest - jsonBytesOf(row), total)
  const writes = fitted(rows, maxStepBytes, total - most)
  if (own <= maxStepBytes && sizeOf(writes, sends, outcome) <= most) return writes
  const bytes = own > maxStepBytes ? own : total
  return new RangeError(`the step has ${bytes} bytes, and the maximum is ${maxStepBytes} (maxStepBytes)`)
}

const checkOutbox = (memory: Memory, outbox: Outbox, draft: Draft): Refused | Crashed | undefined => {
  const { actor: { epoch, key, type }, charges, input, sends } = draft
  const { tasks } = epoch.env
  const added = sends.length + charges.length
  const relay = input.source === "send" && input.delivery !== undefined
    ? { type: type.name, bytes: input.delivery.call.body.length }
    : undefined
  const capacity = outboxCapacityOf(draft)
  const isFull = added + outbox.countOf(epoch, key) > capacity
  // actors in a cycle may wait for each other, and a step that takes one send and adds one leaves the total as it is
  const isStuck = relay !== undefined && added === 1 &&
    tasks.now() - (memory.outboxFullSince ?? Infinity) >= stuckMillis
  if (isFull && !isStuck) {
    const detail = fullOutboxOf(draft.actor)
    if (added > capacity) return crashed(new RangeError(detail))
    return { _tag: "Refused", reason: "OutboxFull", detail, isOwn: true }
  }
  const intake = epoch.env.types.get(type.name)?.pool?.intake
  const isIntake = intake !== undefined && input.message?.tag === intake
  const shortage = outbox.shortage(() => [...sends.map(chargeOfSend), ...charges], relay, isIntake)
  if (shortage !== undefined) {
    return { _tag: "Refused", reason: "OutboxFull", detail: shortage.detail, isOwn: shortage.receiver === key }
  }
  if (!isFull) memory.outboxFullSince = undefined
  return undefined
}

/**
 * Returns the most by which a step makes the store grow. A deleted row of unknown size counts as freeing nothing, because a step
 * that the store refuses ends the epoch for all actors. `rowBytes` is the size of the actor's row before the step.
 */
const growthOf = (draft: Draft, rowBytes: number): number => {
  const { actor, preceding, rows, sends } = draft
  const all = preceding.length === 0 ? rows : [...preceding.flat(), ...rows]
  // only the last write of a row reaches the store. That matters only where the room is short
  const writes = actor.epoch.env.capacity.isTight ? new Map(all.map((row) => [rowIdOf(row), row])).values() : all
  let [bytes, addedRows] = [0, 2 * sends.length]
  for (const row of writes) {
    const { key, table, value } = row
    if (table === "counters") continue // a full store accepts them
    const replaced = (table === "actors" && key === actor.key ? rowBytes : draft.bytesReplacedBy(row)) ?? 0
    bytes += (value === undefined ? 0 : key.length + value.length) - (replaced === 0 ? 0 : key.length + replaced)
    addedRows += Number(value !== undefined) - Number(replaced > 0)
  }
  for (const { body, from, to } of sends) bytes += body.length + from.length + to.length
  // a full store compares only keys and values, so having fewer rows pays for nothing
  return bytes + overheadBytes * Math.max(0, addedRows)
}
