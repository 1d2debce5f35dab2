/**
 * The jobs whose attempts continue at a former owner of their partition: see `MovedAttempts`. That owner has stored a lease in
 * the notes of each. This one starts no attempt while the lease is renewed, and commits the outcome in its place.
 *
 * Safety does not depend on a lease. If one expires too early, two attempts overlap as after a failover, and only one commits.
 */
import * as Cause from "effect/Cause"
import { interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import { Refused, textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import { gateAtOwner } from "./callKeys.js"
import { type Job, subjectOf } from "./Job.js"
import type { JobRunner } from "./JobRunner.js"
import { LeasedElements } from "./LeasedElements.js"
import { storeNotes } from "./notes.js"

export class Leases {
  private readonly elements = new WeakMap<Job, LeasedElements>()

  constructor(private readonly host: Host, private readonly runner: JobRunner) {}

  /** Waits for the next report of the former owner. */
  watch(job: Job): void {
    const { epoch, fiber } = job
    const { settings, tasks } = epoch.env
    if (fiber !== undefined) interrupt(fiber)
    job.status = "running"
    job.firstStartedAt ??= tasks.now()
    job.fiber = epoch.run(Durations.sleep(settings.lostAfter), (exit) => {
      if (exit._tag === "Failure" || job.status !== "running") return
      tasks.warn("lease", `${subjectOf(job)} begins again, because the former owner that ran it is silent`)
      this.takeBack(job)
    })
  }

  private end(job: Job): void {
    const { fiber } = job
    job.status = "waiting"
    job.lease = job.fiber = undefined
    if (fiber !== undefined) interrupt(fiber)
  }

  /** An attempt that has no outcome does not count as failed. */
  private takeBack(job: Job): void {
    this.end(job)
    storeNotes(job)
    this.runner.start(job)
  }

  /** Answers with `Absent` if the attempt is no longer wanted, because its job was cancelled or its lease has expired. */
  onReport(epoch: Epoch, delivery: Delivery, { key, lease, report }: records.BodyOf<"Attempt">): void {
    const { runner } = this
    const job = runner.get(epoch, key)
    if (epoch.status !== "serving") return
    // this answer waits for a commit, because the step that has cancelled the job may still be lost
    if (job?.lease !== lease) return epoch.answer(delivery, { _tag: "Absent" })
    switch (report._tag) {
      case "Running":
        this.watch(job)
        return epoch.reply(delivery, { _tag: "Done" })
      case "Calls": {
        const deadline = epoch.env.tasks.now() + (delivery.call.timeout ?? epoch.env.settings.timeout)
        const use = { hasOwnKeys: report.hasOwnKeys, hasUsedKeys: true } // the report does not tell reads apart
        return void epoch.run(gateAtOwner(job, { callee: report.callee, deadline }, use), (exit) => {
          if (exit._tag === "Success") return epoch.reply(delivery, { _tag: "Done" })
          const error = Cause.squash(exit.cause)
          epoch.decline(delivery, "Unreachable", error instanceof Refused ? error.detail : textOf(error))
        })
      }
      case "Elements":
        return this.elements.getOrInsertComputed(job, () => new LeasedElements(this.host, job, report)).receive(
          delivery,
          report
        )
      case "Succeeded":
        this.end(job)
        return runner.endings.end(job, { sends: report.sends, delivery })
      case "Failed":
        this.end(job)
        runner.suspects.clear(job.suspect)
        if (report.isDone) runner.endings.giveUp(job, report.text, true)
        else runner.retry(job, report, report.delay)
        break
      case "Interrupted":
        this.takeBack(job)
    }
    epoch.answer(delivery, { _tag: "Done" })
  }
}
