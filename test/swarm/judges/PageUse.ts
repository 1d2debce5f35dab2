import * as Effect from "effect/Effect"
import type { PageName } from "../../../src/core/Pages.js"
import type { Pages } from "../../../src/storage/Pages.js"

/** A few images in a row may be given up, or be those of transfers. */
const maxImages = 3

/**
 * Follows the use of the pages of one journal in one process, and says which pages must be gone. It takes each reader for
 * alive, so its verdict does not depend on the garbage collector.
 */
export class PageUse {
  readonly pages: Pages
  /** The moments at which the open holds began. */
  private readonly holds = new Set<number>()
  /** The pages that were written or found, with the last moment of that. */
  private readonly touched = new Map<PageName, number>()
  private readonly read = new Set<PageName>()
  /** The roots of the last deletion. */
  private retained: ReadonlyArray<PageName> | undefined
  private moment = 0
  /** The number of images that were made durable since the last deletion. */
  private images = 0

  constructor(private readonly store: Pages) {
    const touch = (name: PageName) => (this.touched.set(name, ++this.moment), name)
    this.pages = {
      ...store,
      write: (page) => touch(store.write(page)),
      has: (name) => store.has(touch(name)),
      readerOf: (root) => (this.read.add(root), store.readerOf(root)),
      hold: () => {
        const [since, release] = [++this.moment, store.hold()]
        this.holds.add(since)
        return () => (this.holds.delete(since), release())
      },
      flush: Effect.map(store.flush, () => void this.images++),
      retain: (roots) =>
        Effect.suspend(() => {
          const protectedFrom = Math.min(this.moment + 1, ...this.holds)
          return Effect.map(store.retain(roots), () => {
            this.retained = roots
            this.images = 0
            for (const [name, moment] of this.touched) if (moment < protectedFrom) this.touched.delete(name)
          })
        })
    }
  }

  leak(): string | undefined {
    const { holds, read, retained, store, touched } = this
    if (holds.size > 0) return `${holds.size} holds protect pages from their deletion`
    if (this.images > maxImages) return `no pages were deleted after the last ${this.images} snapshots`
    if (retained === undefined) return undefined
    const reached = new Set([...retained, ...read, ...touched.keys()].filter((name) => store.sizeOf(name) > 0))
    for (const name of reached) for (const child of store.readUnchecked(name).children) reached.add(child)
    const { pages } = store.stats()
    return pages > reached.size
      ? `it has ${pages} pages, and its snapshots and readers reach ${reached.size}`
      : undefined
  }
}
