/** A prepared step is recorded before anybody knows whether it takes effect. A later note of its actor says that. */
import type { JournalRecord, NoteRecord, StepRecord } from "../../durable/actors/internal/journal/Journal.js"

const isPrepared = ({ outcome, part }: StepRecord): boolean => part?.isLast === false && outcome === "succeeded"

const lockOf = (who: NoteRecord["who"], attempt: string): string =>
  JSON.stringify([typeof who === "string" ? who : [who.type, who.id], attempt])

/** Returns the lock that a step takes or a note ends, if it does. */
export const lockIn = (record: JournalRecord): string | undefined => {
  if (record._tag === "Note") return record.verdict && lockOf(record.who, record.verdict.attempt)
  return record._tag === "Step" && isPrepared(record) ? lockOf(record.actor, record.part!.attempt) : undefined
}

/** Gives each prepared step the fate that the next verdict on its lock implies. */
export const withVerdicts = (records: ReadonlyArray<JournalRecord>): ReadonlyArray<JournalRecord> => {
  const candidates = new Map<string, ReadonlyArray<readonly [index: number, step: StepRecord]>>()
  const all = [...records]
  for (const [index, record] of records.entries()) {
    const lock = lockIn(record)
    if (lock === undefined) continue
    if (record._tag === "Step" && record.fate !== "lost" && record.fate !== "unfinished") {
      candidates.set(lock, [...candidates.get(lock) ?? [], [index, record]])
      all[index] = { ...record, fate: "prepared" }
    }
    if (record._tag !== "Note") continue
    const { isCommitted } = record.verdict!
    const steps = candidates.get(lock) ?? []
    candidates.delete(lock)
    // the verdict has found a lock, so one of the steps was stored, even if its node has never seen that commit
    for (const [at, step] of steps) {
      all[at] = { ...step, fate: !isCommitted ? "dropped" : steps.length === 1 ? undefined : step.fate }
    }
  }
  return all
}
