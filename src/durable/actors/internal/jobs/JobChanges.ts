/** The jobs that one step adds and cancels, with the names of the cancelled ones looked up at one moment. */
import type { Row } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { Subject } from "../step/Subject.js"
import type { Job } from "./Job.js"
import type { Letter } from "./JobLetters.js"
import type { JobRunner } from "./JobRunner.js"
import type { Earlier } from "./Shelf.js"

/** A new job. `earlier` and `note` are set if it continues a row of a shard. */
export interface Addition {
  readonly key: string
  readonly row: records.JobRow
  readonly earlier?: Earlier
  readonly note?: records.JobNote
}

export class JobChanges {
  readonly cancelled: ReadonlyArray<Job>
  /** Their dead letters go too. An operator could otherwise resend a job that its actor has cancelled or replaced. */
  private readonly voided: ReadonlyArray<Letter>
  private onCommitted: ReadonlyArray<() => void> = []

  /** `cancelledNames` are escaped. */
  constructor(
    private readonly runner: JobRunner,
    private readonly actor: Subject,
    private readonly added: ReadonlyArray<Addition>,
    cancelledNames: ReadonlyArray<string>
  ) {
    const letters = runner.letters.get(actor.epoch)
    this.cancelled = cancelledNames.flatMap((name) => runner.named(actor.key, name) ?? [])
    this.voided = [...new Set(cancelledNames)].flatMap((name) => letters?.named(actor.key, name) ?? [])
  }

  get removals(): ReadonlyArray<Row> {
    const { actor: { epoch }, runner } = this
    return [
      ...this.cancelled.flatMap((job) => runner.removalOf(job)),
      ...this.voided.flatMap((letter) => runner.letters.get(epoch)!.removalOf(letter))
    ]
  }

  apply(): void {
    const { actor: { epoch }, runner } = this
    this.onCommitted = [
      ...this.cancelled.map((job) => runner.cancel(job)),
      ...this.added.map(({ earlier, key, note, row }) => {
        const job = runner.insert(epoch, [key, row], note)
        if (earlier !== undefined) runner.shelf.restore(job, earlier)
        return () => runner.start(job)
      })
    ]
    for (const letter of this.voided) runner.letters.get(epoch)!.void(letter)
  }

  /** Interrupts the cancelled jobs, and starts the new ones. Before the commit, the step might still be lost. */
  committed(): void {
    for (const f of this.onCommitted) f()
  }
}
