/** Effect 4 has no `Data`, `List` or `SortedSet`. */
import type { Conform } from "./Walk.js"

export const data = (content: Conform): Conform => content

/** `name` is the type constructor of the collection that `ast` decodes. */
export const retiredCollection = (..._unused: ReadonlyArray<unknown>): Conform | undefined => undefined

/** The case of `changedPart` for a `List`. */
export const changedList = (value: unknown, ..._unused: ReadonlyArray<unknown>): unknown => value
