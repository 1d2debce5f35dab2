/** Discards a dead letter at the owner of its partition, or turns it back into what it was. */
import { textOf } from "../errors.js"
import type { Jobs } from "../jobs/Jobs.js"
import type { Keys } from "../keys/Keys.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { Delivery, Epoch, Row, Send } from "../runtime/Epoch.js"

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
  if (format !== "") return { send: epoch.sendOf(actorKey(type, id), type, id, message, undefined, origin) }
  if (tag === "jobs") return { job: records.jobRow.decode(bytes) }
  const [table, layout] = tag === "expiry"
    ? [tag, records.expiryRow] as const
    : ["reminders", records.reminderRow] as const
  layout.decode(bytes)
  return { row: { table, key: origin, value: bytes } }
}

export const removeDeadLetter = (
  epoch: Epoch,
  keys: Keys,
  jobs: Jobs,
  delivery: Delivery,
  { isResent, key }: records.BodyOf<"Remove">
): void =>
  keys.hold("dead_letters", key, (value, release) => {
    if (value === undefined) {
      release()
      return epoch.answer(delivery, { _tag: "Absent" })
    }
    const shortage = isResent ? jobs.shortage(1) : undefined
    if (shortage !== undefined) {
      release()
      return epoch.decline(delivery, "OutboxFull", shortage)
    }
    let revival: Revival
    try {
      revival = isResent ? revivalOf(epoch, value) : {}
    } catch (error) {
      release()
      return epoch.decline(delivery, "Unsupported", `${epoch.site.store.node} cannot read the row: ${textOf(error)}`)
    }
    const { job, row, send } = revival
    const rows: Array<Row> = [{ table: "dead_letters", key, value: undefined }, ...row === undefined ? [] : [row]]
    let start: (() => void) | undefined
    if (job !== undefined) {
      const name = `${epoch.epoch}/${job.key}`
      rows.push({ table: "jobs", key: name, value: records.jobRow.encode(job) })
      start = jobs.add(epoch, name, job)
    }
    epoch.step(rows, send === undefined ? [] : [send], delivery, undefined, () => {
      release()
      start?.()
    })
  })
