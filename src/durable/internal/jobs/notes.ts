/**
 * What the next owner must know of a job beside its row. Hosts of Synod 0.4.0 decode that row, so it cannot get further fields.
 * They ignore the note `~job/key` of `counters`, and read the note `~failures/key`.
 */
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { jobNotePrefix as prefix } from "../rows/jobNotes.js"
import * as records from "../rows/records.js"
import { jobKeyLifetimeMillis } from "../step/Origin.js"
import { readable } from "../stores/listings.js"
import type { Job } from "./Job.js"

const failuresKey = (jobKey: string): string => `~failures/${jobKey}`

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

/** Adds the failures that a host of 0.4.0 has counted. The text of its error is not stored. */
export const withEarlierFailures = (epoch: Epoch, jobKey: string, note: records.JobNote | undefined) => {
  const value = epoch.inheritance.notes.get(failuresKey(jobKey))
  const failures = value && records.failuresRow.decode(value)
  return failures !== undefined && failures.count > (note?.failures?.count ?? 0)
    ? { ...note ?? blankNote, failures, lastError: undefined, streak: undefined }
    : note
}

/**
 * A host of 0.4.0 would give other keys to the calls that a job has made by their content, and so repeat their effects. After a
 * rollback it therefore finds such a job delayed for as long as those keys are promised to last.
 */
const failuresForEarlierHosts = ({ epoch, failures, formats }: Job): records.Failures | undefined =>
  formats.length === 0 ? failures : {
    count: failures?.count ?? 0,
    firstAt: failures?.firstAt ?? epoch.age,
    lastAt: Number.MAX_SAFE_INTEGER,
    delay: Math.max(jobKeyLifetimeMillis, failures?.delay ?? 0)
  }

export const notesOf = (job: Job): ReadonlyArray<Row> => {
  const { failures, formats, generation, lastError, lease, ownKeys, row: { key }, streak } = job
  const earlier = failuresForEarlierHosts(job)
  return [
    noteRow(key, { failures, lastError, streak, formats, generation, ownKeys, lease, letter: undefined }),
    { table: "counters", key: failuresKey(key), value: earlier && records.failuresRow.encode(earlier) }
  ]
}

/** Submits the notes of a job. A partition that hosts of 0.3.0 may load can have none. */
export const storeNotes = (job: Job): void => {
  if (job.epoch.isUpgraded) job.notedAt = job.epoch.step({ writes: notesOf(job) })
}

/** Returns the writes that delete a job. */
export const removalOf = ({ hasPosition, key, notedAt, row }: Job): ReadonlyArray<Row> => {
  const rows = [removal("jobs", key)]
  if (notedAt !== undefined) rows.push(noteRow(row.key, undefined), removal("counters", failuresKey(row.key)))
  if (hasPosition === true) rows.push(removal("counters", positionKey(row.key)))
  return rows
}

/** Gives the jobs of a new epoch their stored positions, and deletes those whose job a host of 0.6.0 has ended. */
export const inheritPositions = (epoch: Epoch, jobs: ReadonlyArray<Job>): void => {
  const keys = new Set([...epoch.inheritance.notes.keys()].filter((key) => key.startsWith(positionKey(""))))
  if (keys.size === 0) return
  for (const job of jobs) job.hasPosition = keys.delete(positionKey(job.row.key))
  for (const key of keys) epoch.step({ writes: [removal("counters", key)] })
}
