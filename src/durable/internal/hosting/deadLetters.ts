/** Discards a dead letter at the owner of its partition, or turns it back into what it was. */
import { textOf } from "../errors.js"
import type { RowLocks } from "../keys/RowLocks.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import { type Delivery, type Epoch, removal, type Row, type Send } from "../runtime/Epoch.js"
import { chargeOfJob, chargeOfSend } from "../steps/Outbox.js"
import type { StepServices } from "../steps/Steps.js"

interface Revival {
  readonly row?: Row
  readonly send?: Send
  readonly job?: records.JobRow
}

/** Throws if this node cannot read the dead letter, or the row in it. */
const revivalOf = (epoch: Epoch, value: Uint8Array): Revival => {
  const { id, isJob, message, origin, type } = records.deadLetterRow.decode(value)
  const { bytes, format, tag } = message
  if (isJob) return { job: { type, id, key: origin, job: message } }
  if (format !== "") return { send: epoch.sendOf(actorKey(type, id), { type, id, message, origin }) }
  if (tag === "jobs") return { job: records.jobRow.decode(bytes) }
  const [table, layout] = tag === "expiry"
    ? [tag, records.expiryRow] as const
    : ["reminders", records.reminderRow] as const
  layout.decode(bytes)
  return { row: { table, key: origin, value: bytes } }
}

export const removeDeadLetter = (
  { epoch, locks, services }: { readonly epoch: Epoch; readonly locks: RowLocks; readonly services: StepServices },
  delivery: Delivery,
  { isResent, key }: records.BodyOf<"Remove">
): void =>
  locks.hold({ table: "dead_letters", name: key, keys: () => [key] }, ([value], release) => {
    const decline = (reason: records.Refusal, detail: string): void => {
      release()
      epoch.decline(delivery, reason, detail)
    }
    if (value === undefined) {
      release()
      return epoch.answer(delivery, { _tag: "Absent" })
    }
    let revival: Revival
    try {
      revival = isResent ? revivalOf(epoch, value) : {}
    } catch (error) {
      return decline("Unsupported", `${epoch.env.store.node} cannot read the row: ${textOf(error)}`)
    }
    const { job, row, send } = revival
    const sends = send === undefined ? [] : [send]
    const charges = job === undefined ? sends.map(chargeOfSend) : [chargeOfJob(actorKey(job.type, job.id), job)]
    const shortage = charges.length > 0 ? services.outbox.shortage(() => charges) : undefined
    if (shortage !== undefined) return decline("OutboxFull", shortage.detail)
    const writes: Array<Row> = [removal("dead_letters", key), ...row === undefined ? [] : [row]]
    let start: (() => void) | undefined
    if (job !== undefined) {
      const name = `${epoch.epoch}/${job.key}`
      writes.push({ table: "jobs", key: name, value: records.jobRow.encode(job) })
      start = services.jobs.add(epoch, [name, job])
    }
    const onCommitted = (): void => {
      release()
      start?.()
    }
    epoch.step({ writes, sends, delivery, mayGrow: isResent, onCommitted })
  })
