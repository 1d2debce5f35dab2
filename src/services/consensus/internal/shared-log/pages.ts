/**
 * Reads a shared log in pages.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { isImport } from "./import.js"
import type { Entry, Page } from "./types.js"

/**
 * A node applies a page of entries in one step, and does nothing else meanwhile. So it asks for about this number of
 * bytes, by the size of the entries that it read last.
 */
const pageBytes = 262_144
export const firstEntries = 4
const mostEntries = 256

/** Returns the number of entries for the page after this one. It at most doubles, because later entries may be longer. */
export const entriesAfter = (page: ReadonlyArray<Entry>, asked: number): number => {
  if (page.length === 0) return asked
  const bytes = page.reduce((sum, { data }) => sum + data.length, 1)
  return Math.min(2 * asked, mostEntries, Math.ceil(page.length * pageBytes / bytes))
}

const pageEntries = 64

/** Passes on the operations after one position and up to another, page by page. */
export const forEachPage = <E, E2>(
  log: { readonly read: (after: number, limit: number) => Effect.Effect<Page, E2> },
  after: number,
  last: number,
  onPage: (entries: ReadonlyArray<Entry>) => Effect.Effect<unknown, E>
) =>
  Effect.gen(function*() {
    for (let from = after; from < last;) {
      const { entries, through } = yield* log.read(from, pageEntries)
      yield* onPage(entries.filter((entry) => entry.position <= last && !isImport(entry)))
      if (through <= from) return
      from = through
    }
  })
