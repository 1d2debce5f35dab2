/**
 * Which classes of a release are jobs. A class has the same stored form as a job and as a message, so a format does not say
 * that. Each release can read a class that has moved between the two, and then finds no handler for it.
 */
import type { Manifest } from "../rows/records.js"
import { partOf, sideOf } from "./manifests.js"

/** One type as a release has it. */
export interface Variant {
  /** Its format, and then those from which it migrates. */
  readonly formats: ReadonlyArray<string>
  /** The tags of its jobs, if the store has them. */
  readonly jobs: ReadonlyArray<string> | undefined
}

export interface Roles {
  readonly manifest: Manifest
  readonly jobs: ReadonlyArray<string> | undefined
}

export const hasClass = (manifest: Manifest, tag: string): boolean =>
  sideOf(manifest, partOf("message", tag)) !== undefined

/** Returns the classes that are jobs in one release, and messages in the other. */
export const movedTags = (one: Roles, other: Roles): ReadonlyArray<string> => {
  const [a, b] = [one.jobs, other.jobs]
  if (a === undefined || b === undefined) return []
  return [...a, ...b].filter((tag) =>
    a.includes(tag) !== b.includes(tag) && hasClass(one.manifest, tag) && hasClass(other.manifest, tag)
  )
}

/** Whether two releases have the same jobs, as far as that is known. */
export const hasSameJobs = (one: Pick<Variant, "jobs">, other: Pick<Variant, "jobs">): boolean =>
  one.jobs === undefined || other.jobs === undefined || JSON.stringify(one.jobs) === JSON.stringify(other.jobs)

export const moveAdvice = (tag: string, wasJob: boolean): string =>
  `${tag} was a ${
    wasJob ? "job and is a message" : "message and is a job"
  }, so those that wait would find no handler. ` +
  "Keep the class where it was, and give the new one another tag."
