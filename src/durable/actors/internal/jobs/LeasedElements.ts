/**
 * The elements of an attempt that continues at a former owner. A batch can arrive twice, also at the next owner, so the step of
 * each element stores its position. That is one row for the job, which goes with the job.
 */
import type { Host } from "../Feature.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import type { Draft } from "../step/Draft.js"
import type { Batch } from "./Elements.js"
import { Intake, type Producer } from "./Intake.js"
import type { Job } from "./Job.js"
import { positionKey } from "./notes.js"

/** Returns the number of elements that earlier owners have handled under this lease, if any has. */
const inheritedPosition = ({ inheritance }: Epoch, job: Job): number | undefined => {
  const value = inheritance.notes.get(positionKey(job.row.key))
  const stored = value && records.positionRow.decode(value)
  return stored !== undefined && stored.lease === job.lease ? stored.position : undefined
}

export class LeasedElements implements Producer {
  readonly name: string
  private readonly lease: number
  private readonly intake: Intake
  /** The latest batch, while it waits for its answer. */
  private delivery: Delivery | undefined = undefined

  /** A batch leaves only after the answer to the one before it. So without a stored position, this batch has not begun. */
  constructor(host: Host, private readonly job: Job, { after, attempt }: Batch) {
    this.name = attempt
    this.lease = job.lease!
    this.intake = new Intake(host, job, this, inheritedPosition(job.epoch, job) ?? after)
  }

  receive(delivery: Delivery, { after, elements }: Batch): void {
    const { intake, job: { epoch } } = this
    const known = intake.handled + intake.waiting.length
    // a late copy of an earlier batch must not take the place of the present one
    if (after + elements.length <= intake.handled) return epoch.answer(delivery, { _tag: "Done" })
    if (this.delivery !== undefined) epoch.decline(this.delivery, "Unreachable", "the elements have been sent again")
    this.delivery = delivery
    if (intake.failure !== undefined) return this.onFailure(intake.failure)
    for (const element of elements.slice(known - after)) intake.add(element)
  }

  isCurrent(): boolean {
    return this.job.lease === this.lease
  }

  onStep(draft: Draft, position: number): void {
    const { job, lease } = this
    job.hasPosition = true
    const value = records.positionRow.encode({ lease, position })
    draft.rows.push({ table: "counters", key: positionKey(job.row.key), value })
  }

  onIdle(): void {
    this.answer({ _tag: "Done" })
  }

  /** This release may be unable to read the elements. That is no fault of the attempt, so the job then runs again here. */
  onFailure(detail: string): void {
    this.answer(this.intake.hasCrashed ? { _tag: "Crashed", detail } : { _tag: "Absent" })
  }

  /** If the partition moves on, the former owner turns to the next one by itself. */
  onClosed(): void {
    if (this.job.epoch.status === "serving") this.answer({ _tag: "Absent" })
  }

  private answer(outcome: records.Outcome): void {
    const { delivery, job } = this
    this.delivery = undefined
    if (delivery !== undefined) job.epoch.answer(delivery, outcome)
  }
}
