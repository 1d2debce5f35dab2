/** Begins the key of the note beside a job or its dead letter. `jobs` keeps these notes. */
export const jobNotePrefix = "~job/"
