/** The rows of an archive that describe it or its store. */
import type { Frame } from "../../../../../cluster/internal/backup/format.js"
import { pauseKey, tripwirePrefix } from "../../rows/rowKeys.js"

/** True if the frame has the row that pauses the jobs and reminders of its partition. */
export const hasPause = (frame: Frame): boolean =>
  frame._tag === "Rows" && frame.table === "counters" && frame.rows.some(([key]) => key === pauseKey)

/**
 * An archive carries notes as rows of `schemas`. This one says that the source may have
 * confirmed steps that the archive lacks.
 */
export const outlivedKey = "#outlived"

/** This one has the name of the source's cluster. Its nodes may return, so a restored cluster needs another name. */
export const clusterKey = "#cluster"

/** This one names the other services of the source's node, whose data the archive does not hold, as a JSON array. */
export const omittedKey = "#omitted"

/** The notes of `members` that describe the rows. The others describe the source and its hosts. */
export const isArchivedNote = (key: string): boolean => /^#(caughtUp$|events$|format$|migrate\/)/.test(key)

/** The keys of jobs and the notes of dead letters refer to tripwires, so a copy of those rows needs them too. */
export const isTripwire = (key: string): boolean => key.startsWith(tripwirePrefix)

/** Whether a row of `schemas` says that a host has run the actor of the SQL inbox. */
export const isOfInbox = (key: string): boolean => key.startsWith("rank/SqlInbox/")
