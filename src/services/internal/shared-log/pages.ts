/**
 * Reads a part of a shared log apart from the replica.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { isImport } from "./import.js"
import type { Entry, Log } from "./types.js"

const pageEntries = 64

/** Passes on the operations after one position and up to another, page by page. */
export const forEachPage = <E>(
  log: Log,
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
