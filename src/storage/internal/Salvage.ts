/** What a node that can get its pages from others needs of a store with damage. */
import * as Effect from "effect/Effect"
import type { Page, PageLost, PageName } from "../../core/Pages.js"
import { makeSetting } from "../../fibers/settings.js"
import type { StorageClosed, StorageCorrupt, StorageFailed } from "../StorageError.js"
import { codeOf } from "./FileSystem.js"

/** Reads stored data in short slices while they are in use, and yields the bytes of each. Throws at the first damage. */
export type Scrub = () => AsyncGenerator<number, void>

/** The bytes of a slice. They take about a millisecond to check. */
export const sliceBytes = 262_144

/** Whether an error of a read says that the data are gone. */
export const isLoss = (error: unknown): boolean => ["EIO", "ENOENT"].includes(codeOf(error))

export interface Salvage {
  /** Throws `PageLost`, as a read does. */
  readonly scrub: Scrub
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
export const toleratesDamage = makeSetting("toleratesDamage", false)

export const toleratingDamage = <A, E, R>(open: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(open, toleratesDamage, true)
