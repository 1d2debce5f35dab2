/**
 * Moves the rows `~failures/key` of `counters` into the notes of their jobs. Synod 0.4.0 counted the failed attempts of a job there,
 * without the text of the error. Synod 0.5.0 to 0.8.0 wrote such a row beside each note, with the count of the note.
 */
import { type Epoch, removal } from "../partition/Epoch.js"
import { failuresRow } from "../rows/records.js"
import type { Job } from "./Job.js"
import { storeNotes } from "./notes.js"

const prefix = "~failures/"

/** Call it before the inherited jobs start. Steps commit in order, so a row goes only after its note has the count. */
export const migrateFailures = (epoch: Epoch, jobs: ReadonlyArray<Job>): void => {
  const { notes } = epoch.inheritance
  for (const job of jobs) {
    const value = notes.get(prefix + job.row.key)
    const failures = value && failuresRow.decode(value)
    if (failures === undefined || failures.count <= (job.failures?.count ?? 0)) continue
    job.failures = failures
    job.lastError = job.streak = undefined
    storeNotes(job)
  }

  for (const key of notes.keys()) {
    if (key.startsWith(prefix)) epoch.step({ writes: [removal("counters", key)] })
  }
}
