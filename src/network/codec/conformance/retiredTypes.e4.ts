/** Effect 4 has no `Data`, `List` or `SortedSet`. */
import type { Conform } from "./Walk.js"

export const data = (content: Conform): Conform => content

export const retiredCollection = (..._unused: ReadonlyArray<unknown>): Conform | undefined => undefined

export const changedList = (value: unknown, ..._unused: ReadonlyArray<unknown>): unknown => value
