/** What listings and keys must know of the note beside a job or its dead letter. `jobs` keeps these notes. */
import type { JobNote, Manifest } from "./records.js"

export const jobNotePrefix = "~job/"

/**
 * A host of 0.4.0 leaves the dead letter of a job when a step cancels or replaces its name. So once such a host may have served,
 * nobody knows whether the actor still wants the job.
 */
export const mayBeCancelled = (
  { name, tripwire }: NonNullable<JobNote["letter"]>,
  present: { isIntact(name: string): boolean }
): boolean => name !== undefined && (tripwire === undefined || !present.isIntact(tripwire))

/** True if the messages of a type have been migrated since a job has called. The same call may now have another content and key. */
export const isMigrated = (
  types: ReadonlyMap<string, { readonly type: { readonly manifest: Manifest } }>,
  [name, , version]: JobNote["formats"][number]
): boolean => version < (types.get(name)?.type.manifest.messageVersion ?? version)
