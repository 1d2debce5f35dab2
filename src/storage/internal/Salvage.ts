/** What a node that can get its pages from others needs of a store with damage. */
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import type { Page, PageLost, PageName } from "../../core/Pages.js"
import type { StorageClosed, StorageCorrupt, StorageFailed } from "../StorageError.js"

export interface Salvage {
  /** Why a file could not be opened. Its pages are missing. */
  readonly unreadable: () => StorageCorrupt | undefined
  /** `listener` is called whenever a read finds a page missing or damaged, before the read throws. */
  readonly onDamage: (listener: (error: PageLost) => void) => void
  /**
   * Sets the files aside that could not be opened, and returns their new paths. With `checksPages` it also reads every
   * page, and sets each file with a damaged page aside, after it has copied the others. Nothing may use the store
   * meanwhile: the damaged pages, and those above them, no longer exist afterwards.
   */
  readonly setAside: (checksPages: boolean) => Effect.Effect<ReadonlyArray<string>, StorageClosed | StorageFailed>
  /** Returns a page that is intact, and does not exist because a page below it is missing. */
  readonly orphan: (name: PageName) => Page | undefined
}

/** Whether a store opens although one of its files is damaged. */
export const toleratesDamage = FiberRef.unsafeMake(false)

export const toleratingDamage = <A, E, R>(open: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.locally(open, toleratesDamage, true)
