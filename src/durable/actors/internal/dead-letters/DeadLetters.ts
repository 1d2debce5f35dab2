/** Discards a dead letter at the owner of its partition, or turns it back into what it was. */
import { type Actor, type Admission, type MailboxItem, taken } from "../activation/types.js"
import { textOf } from "../errors.js"
import type { Feature, Host, Partition, RequestHandlers } from "../Feature.js"
import { chargeOf } from "../jobs/Job.js"
import type { Jobs } from "../jobs/Jobs.js"
import { noLane, retries } from "../jobs/Retries.js"
import type { Order } from "../order/Order.js"
import { type Delivery, type Epoch, removal, type Row, type Send } from "../partition/Epoch.js"
import { forcePrefix } from "../rows/orderNotes.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { Input } from "../step/Input.js"
import { chargeOfSend } from "../step/Outbox.js"
import type { Result } from "../step/Result.js"
import type { Subject } from "../step/Subject.js"
import { expiryDetail, hasExpiredKeys, originOfLetter, timeIn, usedKeys } from "../step/UsedKeys.js"
import { readable } from "../stores/listings.js"

/** A message that has failed at the last owner of its partition is tried again within this time after the move. */
const inheritedMillis = 600_000

interface Revival {
  readonly row?: Row
  readonly send?: Send
  readonly job?: records.JobRow
  readonly cause?: string
}

/** Throws if this node cannot read the dead letter, or the row in it. `from` names the sender of a message. */
const revivalOf = (epoch: Epoch, value: Uint8Array, from: string | undefined): Revival => {
  const { cause, id, isJob, message, origin, type } = records.deadLetterRow.decode(value)
  const { bytes, format, tag } = message
  if (isJob) return { job: { type, id, key: origin, job: message }, cause }
  if (format !== "") return { send: epoch.sendOf(from ?? actorKey(type, id), { type, id, message, origin }) }
  if (tag === "jobs") return { job: records.jobRow.decode(bytes) }
  const [table, layout] = tag === "expiry"
    ? [tag, records.expiryRow] as const
    : ["reminders", records.reminderRow] as const
  layout.decode(bytes)
  return { row: { table, key: origin, value: bytes } }
}

const remove = (
  { outbox }: Host,
  jobs: Jobs,
  order: Order,
  partition: Partition,
  delivery: Delivery,
  { isResent, key: given }: records.BodyOf<"Remove">
): void => {
  const { epoch, locks } = partition
  const isForced = given.startsWith(forcePrefix)
  const key = isForced ? given.slice(forcePrefix.length) : given
  locks.hold({ table: "dead_letters", name: key, keys: () => [key] }, ([value], release) => {
    const decline = (reason: records.Refusal, detail: string): void => {
      release()
      epoch.decline(delivery, reason, detail)
    }
    if (value === undefined || (isResent && jobs.isVoid(epoch, key))) {
      release()
      return epoch.answer(delivery, { _tag: "Absent" })
    }
    const [letter] = readable(() => records.deadLetterRow.decode(value))
    // `force` overrides them all, so the operator must see them all
    const obstacles = letter && isResent && !isForced
      ? [
        order.obstacleToRetry(partition, key, letter),
        ...jobs.obstaclesToRetry(epoch, key, letter),
        hasExpiredKeys(epoch.env, key) ? expiryDetail(letter.message.tag, letter.isJob) : undefined
      ].filter((one) => one !== undefined)
      : []
    if (obstacles.length > 0) return decline("Unsupported", obstacles.join(". Also, "))
    const ofOrder = letter && order.removalOf(epoch, key, letter, { isRetried: isResent, isForced })
    let revival: Revival
    try {
      revival = isResent ? revivalOf(epoch, value, ofOrder?.from) : {}
    } catch (error) {
      return decline("Unsupported", `${epoch.env.store.node} cannot read the row: ${textOf(error)}`)
    }
    const { cause = "", job, row, send } = revival
    const sends = send === undefined ? [] : [send]
    const charges = job === undefined ? sends.map(chargeOfSend) : [chargeOf(actorKey(job.type, job.id), job)]
    const shortage = charges.length > 0 && ofOrder?.holdsOthers !== true ? outbox.shortage(() => charges) : undefined
    if (shortage !== undefined) return decline("OutboxFull", shortage.detail)
    const { start, writes: ofJob } = jobs.revive(epoch, key, job, { cause, isForced })
    const writes = [removal("dead_letters", key), ...row === undefined ? [] : [row], ...ofJob, ...ofOrder?.writes ?? []]
    const onCommitted = (): void => {
      release()
      start?.()
    }
    if (letter !== undefined && (send !== undefined || letter.isJob && job !== undefined)) {
      const { from, to } = send ?? noLane
      // the own note of a job has its time
      const trustedUntil = (send && timeIn(key)) ?? Infinity
      const note = { origin: letter.origin, from, to, trustedUntil, isForced }
      for (const write of retries.of(epoch).add(note)) writes.push(write)
    }
    ofOrder?.apply()
    retries.of(epoch).lastTicket = epoch.step({ writes, sends, delivery, mayGrow: isResent, onCommitted })
  })
}

const retryOf = (epoch: Epoch, item: Input): records.RetryNote | undefined => {
  const notes = item.source === "send" ? retries.of(epoch).byOrigin : undefined
  return notes === undefined || notes.size === 0 ? undefined : notes.get(item.identity().name)
}

export class DeadLetters implements Feature {
  readonly requests: RequestHandlers

  constructor(host: Host, private readonly jobs: Jobs, order: Order) {
    this.requests = { Remove: (partition, delivery, body) => remove(host, jobs, order, partition, delivery, body) }
  }

  open({ epoch }: Partition): void {
    retries.of(epoch)
  }

  heartbeat({ epoch }: Partition): void {
    retries.of(epoch).sweep(() => new Set(this.jobs.runner.all(epoch).map(({ row }) => row.key)))
  }

  /**
   * The keys of a retry may expire while it waits for its actor, or between two of its attempts. So may those of a tell, which
   * has no row that would retain them.
   */
  admit(actor: Actor, item: MailboxItem): Admission | undefined {
    const { epoch } = actor
    const note = retryOf(epoch, item)
    // `usedKeys` is bounded, and may have forgotten the message while it waited
    if (note !== undefined) usedKeys.of(epoch).add(note.origin, note.trustedUntil)
    const trustedUntil = item.source === "tell" && item.usedKeys !== undefined
      ? usedKeys.of(epoch).get(originOfLetter(item))
      : note?.trustedUntil
    if (trustedUntil === undefined || note?.isForced === true || epoch.env.time.now() <= trustedUntil) return undefined
    item.giveUp(actor, `its retry was stopped, because ${expiryDetail(item.message!.tag, false)}`)
    return taken
  }

  onAttempt({ epoch }: Subject, item: Input, { _tag }: Result, millis: number): void {
    const handled = _tag === "Succeeded" ? retryOf(epoch, item) : undefined
    if (handled !== undefined) retries.of(epoch).drop(handled.origin)
    if (_tag === "Succeeded" || item.source === "ask" || item.source === "wake") return
    // only the last owner knew of the calls of its attempts, and the attempts at this one may crash before they call
    const mayBeInherited = epoch.epoch > 1 && epoch.env.tasks.now() - millis - epoch.openedAt < inheritedMillis
    if (item.usedKeys === undefined && !mayBeInherited) return
    usedKeys.of(epoch).onFailure(originOfLetter(item), millis, item.usedKeys?.minLifetime ?? 0)
  }
}
