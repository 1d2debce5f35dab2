/** What the next owner must know of a job beside its row: the notes `~job/key` and `~position/key` of `counters`. */
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { jobNotePrefix as prefix } from "../rows/jobNotes.js"
import * as records from "../rows/records.js"
import { shelfKey } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"
import type { Job } from "./Job.js"

export const positionKey = (jobKey: string): string => `~position/${jobKey}`

export const blankNote: records.JobNote = {
  failures: undefined,
  lastError: undefined,
  streak: undefined,
  formats: [],
  generation: 0,
  ownKeys: undefined,
  lease: undefined,
  letter: undefined
}

/** Returns the write of a note, or its removal. `jobKey` is the key that all attempts of the job get. */
export const noteRow = (jobKey: string, note: records.JobNote | undefined): Row => ({
  table: "counters",
  key: prefix + jobKey,
  value: note && records.jobNoteRow.encode(note)
})

/** Returns the notes that earlier owners have left, by the keys of their jobs. */
export const inheritedNotes = ({ inheritance: { notes } }: Epoch): Map<string, records.JobNote> =>
  new Map(
    [...notes].flatMap(([key, value]) =>
      key.startsWith(prefix)
        ? readable(() => [key.slice(prefix.length), records.jobNoteRow.decode(value)] as const)
        : []
    )
  )

export const noteOf = (
  { failures, formats, lastError, lease, ownKeys, streak }: Job
): records.JobNote => (
  { failures, lastError, streak, formats, generation: 0, ownKeys, lease, letter: undefined }
)

export const notesOf = (job: Job): ReadonlyArray<Row> => [noteRow(job.row.key, noteOf(job))]

/** Submits the notes of a job. */
export const storeNotes = (job: Job): void => {
  job.notedAt = job.epoch.step({ writes: notesOf(job) })
}

/** Returns the writes that delete a job. */
export const removalOf = ({ hasPosition, isContinued, key, notedAt, row }: Job): ReadonlyArray<Row> => {
  const rows = [removal("jobs", key)]
  if (notedAt !== undefined) rows.push(noteRow(row.key, undefined))
  if (isContinued) rows.push(removal("actors", shelfKey(row.key)))
  if (hasPosition === true) rows.push(removal("counters", positionKey(row.key)))
  return rows
}

/** Gives the jobs of a new epoch their stored positions, and deletes those whose job has ended. */
export const inheritPositions = (epoch: Epoch, jobs: ReadonlyArray<Job>): void => {
  const keys = new Set([...epoch.inheritance.notes.keys()].filter((key) => key.startsWith(positionKey(""))))
  if (keys.size === 0) return
  for (const job of jobs) job.hasPosition = keys.delete(positionKey(job.row.key))
  for (const key of keys) epoch.step({ writes: [removal("counters", key)] })
}
