/** How a job ends: with its result, with the message of `onGiveUp`, or as a dead letter. That commits with the removal of its row. */
import * as Effect from "effect/Effect"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type { Delivery, Row, Send } from "../partition/Epoch.js"
import { jobRecordOf } from "../step/journal.js"
import { chargeOfResult, type Outbox } from "../step/Outbox.js"
import { stamped, usedKeys } from "../step/UsedKeys.js"
import { lastMessage, noticeOf } from "./attempts.js"
import { trustIn } from "./callKeys.js"
import { fetchFormats } from "./formats.js"
import { awaitsVerdict, type Job, lookAgainMillis, noteObstacle, subjectOf, whileWaiting } from "./Job.js"
import type { JobTable } from "./JobTable.js"

interface End {
  readonly sends?: ReadonlyArray<Send>
  readonly deadLetter?: Row
  /** The report of a former owner, which the commit answers. */
  readonly delivery?: Delivery
  readonly onCommitted?: () => void
  /** Frees its concurrency slot. A result that waits for room keeps it, which bounds the memory of such results. */
  readonly release?: () => void
}

export class Endings {
  constructor(private readonly env: Environment, private readonly table: JobTable, private readonly outbox: Outbox) {}

  giveUp(job: Job, text: string, isDone = false): void {
    const isHeld = this.env.controls?.holdGiveUp(job.epoch, job.row.key, () => this.reportFailure(job, text, isDone))
    if (isHeld !== true) this.reportFailure(job, text, isDone)
  }

  /** Sends the actor the message of `onGiveUp`, or else makes the job a dead letter. */
  private reportFailure(job: Job, text: string, isDone: boolean): void {
    const { epoch } = job
    const { counters, journal, reads, settings, tasks } = this.env
    // if the last attempt has run at a former owner, this node may not have read the job yet
    const fetch = job.options?.onGiveUp && fetchFormats(job)
    if (fetch !== undefined) {
      return reads.insist(epoch, fetch, () => job.status === "waiting" && this.reportFailure(job, text, isDone))
    }
    counters.jobsGivenUp++
    const cause = text.slice(0, settings.maxStepBytes / 16)
    // such a job has done its work, so `onGiveUp` must not tell its actor the opposite
    const notice = noticeOf(job)
    const hasLastMessage = (job.options?.onGiveUp ?? notice) !== undefined && !isDone
    whileWaiting(job, hasLastMessage ? lastMessage(job, cause) : Effect.fail("none"), (exit) => {
      const sends = exit._tag === "Success" ? exit.value : []
      journal?.add(jobRecordOf(this.env, job.row, "given up", { detail: briefOf(cause), sends }))
      if (exit._tag === "Success") {
        if (notice !== undefined) return this.leaveToOperator(job, cause, sends)
        tasks.warn(`given up ${job.className}`, `${subjectOf(job)} is given up: ${cause}`)
        return this.end(job, { sends })
      }
      if (hasLastMessage) tasks.crashed(job.actorKey, "onGiveUp has failed", exit.cause)
      this.leaveToOperator(job, cause)
    })
  }

  /** Makes the job a dead letter. */
  leaveToOperator(job: Job, cause: string, sends: ReadonlyArray<Send> = []): void {
    const { epoch, row: { id, job: message, key: origin, type } } = job
    const key = stamped(usedKeys.of(epoch).marked(epoch.deadLetterKey(), origin), trustIn(job))
    this.end(job, { sends, deadLetter: epoch.deadLetter({ type, id, message, isJob: true, origin, cause }, key) })
  }

  /** Deletes the row of a job. If the outbox or the store has no room for what replaces it, the job waits. */
  end(job: Job, end: End): void {
    const { deadLetter, delivery, onCommitted, release, sends = [] } = end
    const { actorKey, epoch, key, row } = job
    const { outbox, table } = this
    if (job.status !== "waiting") return release?.()
    if (awaitsVerdict(job)) return this.endLater(job, end)
    const added = sends.reduce(
      (sum, { body, from, to }) => sum + overheadBytes + body.length + from.length + to.length,
      (deadLetter?.key.length ?? 0) + (deadLetter?.value?.length ?? 0)
    )
    const growth = added - key.length - row.key.length - row.job.bytes.length
    // only earlier results make room for this one, so the first always passes
    const isCrowded = growth > 0 && epoch.owned?.backlog.has(actorKey) === true &&
      outbox.shortage(() => sends.map(chargeOfResult)) !== undefined
    if (isCrowded || !this.env.capacity.take(growth)) {
      noteObstacle(job, `${isCrowded ? "the outbox" : "the store"} has no room for its result`)
      return this.endLater(job, end)
    }
    job.fiber = undefined
    release?.()
    const ofLetter = deadLetter === undefined
      ? []
      : [deadLetter, ...table.letters.get(epoch)!.keep(job, deadLetter.key)]
    const writes = [...table.removalOf(job), ...ofLetter]
    const stop = table.remove(job)
    epoch.step({ writes, sends, delivery, mayGrow: growth > 0, onCommitted })
    stop()
  }

  private endLater(job: Job, end: End): void {
    job.fiber = job.epoch.run(Durations.sleep(lookAgainMillis), () => this.end(job, end))
  }
}
