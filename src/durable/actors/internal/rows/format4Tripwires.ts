/**
 * Tells whether a host of Synod 0.4.0 may have touched a stored job or a dead letter. Such a host gave the calls of a job keys by
 * their position, and kept no record of cancelled jobs, or of the messages that passed a dead letter.
 *
 * The key of a job and the note of a dead letter have the name of a tripwire. Synod 0.5.0 to 0.8.0 wrote a row `#host/since/name`
 * into `members` for it, and a host of 0.4.0 deleted all such rows before it served. Nobody writes or deletes them any longer.
 * They must stay, also in backups: without its row, a job that has not called yet would get keys by position.
 */
import type { JobNote } from "./records.js"
import { tripwirePrefix } from "./rowKeys.js"

/** The name that new jobs and notes get. It needs no row. The names of rows have no capitals. */
export const ownTripwire = "A"

/** Names the host that has broken a tripwire, for people. */
export const tripper = "a host of Synod 0.4.0"

/** True if no such host has served since a job or a note got this name. `notes` are those of `members`. */
export const isIntact = (name: string | undefined, notes: ReadonlyMap<string, number>): boolean =>
  name === ownTripwire || (name !== undefined && notes.has(tripwirePrefix + name))

/** Such a host left the dead letter of a job when a step cancelled or replaced its name. So the actor may no longer want the job. */
export const mayBeCancelled = (
  { name, tripwire }: NonNullable<JobNote["letter"]>,
  notes: ReadonlyMap<string, number>
): boolean => name !== undefined && !isIntact(tripwire, notes)
