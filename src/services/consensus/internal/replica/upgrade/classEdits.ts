/**
 * Compares the classes in the descriptions of two releases.
 *
 * @internal
 */
import type { ClassNotes } from "../../../../../network/codec/description/ownFilters.js"
import { type ClassEdit, classEditsOf } from "../../../../../network/codec/translation/classChecks.js"
import { relationOf, type Stored } from "./edits.js"

const notesIn = (description: Stored): ClassNotes | undefined => {
  // `relationOf` has parsed it
  const json = (typeof description === "string" ? JSON.parse(description) : description) as {
    readonly classNotes?: Partial<ClassNotes> | null
  }
  const { defaults, filtered, measured } = json.classNotes ?? {}
  const isWhole = Array.isArray(defaults) && Array.isArray(filtered) && Array.isArray(measured)
  return isWhole ? { defaults, filtered, measured } : undefined
}

const none: ClassNotes = { defaults: [], filtered: [], measured: [] }

const editsFrom = (written: Stored, read: Stored): ReadonlyArray<ClassEdit> => {
  const [relation, before, after] = [relationOf(written, read), notesIn(written), notesIn(read)]
  return classEditsOf(relation, [before ?? after ?? none, after ?? before ?? none]) // a description of format 4 has no notes
}

/** The edits in both directions, so that a node which goes back finds the same ones. */
export const classEditsBetween = (one: Stored, other: Stored): ReadonlyArray<ClassEdit> => [
  ...new Map([...editsFrom(one, other), ...editsFrom(other, one)].map((edit) => [edit.message, edit])).values()
]

/** True if a struct of the first Schema is a class in the second, whose constructor then checks what the struct has not. */
export const gainsClass = (written: Stored, own: Stored): boolean =>
  editsFrom(written, own).some(({ kind }) => kind === "class")
