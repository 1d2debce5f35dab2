/**
 * Joins the pages of a listing, for a caller that gave no limit. The store and its HTTP client share this.
 *
 * @internal
 */
import * as Effect from "effect/Effect"

export interface Position {
  readonly limit?: number | undefined
  readonly after?: string | undefined
  readonly revision?: number | undefined
}

export interface Page<Entry> {
  readonly revision: number
  readonly count: number
  readonly entries: ReadonlyArray<Entry>
  readonly more: boolean
}

/** The entries that are read without a break for other work. */
const limit = 1_000

/** How often a listing begins again, because the node has dropped its revision or another node has to answer. */
const restarts = 3

/** Returns all entries from a position on, at one revision. `between` runs between two pages. */
export const wholeListing = <Entry extends { readonly key: string }, E extends { readonly _tag: string }>(
  pageAt: (position: Position & { readonly limit: number }) => Effect.Effect<Page<Entry>, E>,
  { after, revision }: Position,
  between: Effect.Effect<void> = Effect.void
): Effect.Effect<Page<Entry>, E> =>
  Effect.retry(
    Effect.gen(function*() {
      let page = yield* pageAt({ limit, after, revision })
      const entries = [...page.entries]
      while (page.more) {
        yield* between
        page = yield* pageAt({ limit, after: entries.at(-1)!.key, revision: page.revision })
        for (const entry of page.entries) entries.push(entry)
      }
      return { revision: page.revision, count: page.count, entries, more: false }
    }),
    { times: restarts, while: (error) => error._tag === "Compacted" && revision === undefined }
  )
