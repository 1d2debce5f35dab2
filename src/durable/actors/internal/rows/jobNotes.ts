/** What listings and keys must know of the note beside a job or its dead letter. `jobs` keeps these notes. */
import type { JobNote, Manifest } from "./records.js"

export const jobNotePrefix = "~job/"

/** True if the messages of a type have been migrated since a job has called. The same call may now have another content and key. */
export const isMigrated = (
  types: ReadonlyMap<string, { readonly type: { readonly manifest: Manifest } }>,
  [name, , version]: JobNote["formats"][number]
): boolean => version < (types.get(name)?.type.manifest.messageVersion ?? version)
