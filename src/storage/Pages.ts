/**
 * A store of pages for one journal. Pages are the immutable pieces of large values, such as the snapshots of a
 * replicated state machine, and are named by a hash of their content. So an image is written only as far as it differs
 * from those before it.
 *
 * Guarantee: what was written before a `flush` completed survives every crash, until `retain` deletes it. `retain`
 * never deletes a page that one of its roots reaches, whatever crash happens in between. A write that was interrupted
 * leaves no trace at the next open.
 *
 * Each page has all of its children: a page is written after them. So if a page exists, everything below it exists.
 *
 * @since 0.2.0
 */
import type * as Effect from "effect/Effect"
import type { PageLost, PageName, PageReader, PageWriter } from "../core/Pages.js"
import type { Salvage } from "./internal/Salvage.js"
import type { StorageClosed, StorageFailed } from "./StorageError.js"

/**
 * Sizes of a store.
 *
 * @since 0.2.0
 * @category models
 */
export interface PageStats {
  /** Number of pages. */
  readonly pages: number
  /** Size of these pages in bytes. */
  readonly bytes: number
  /** Size of the pages on disk in bytes. Includes deleted pages whose space was not reclaimed yet. */
  readonly usedBytes: number
  /** Number of bytes that were written since the open. Pages that existed are not written. */
  readonly writtenBytes: number
}

/**
 * The open pages of a journal.
 *
 * @since 0.2.0
 * @category models
 */
export interface Pages extends PageReader, PageWriter {
  /**
   * Reads a page synchronously, and checks its bytes. Do not change them. Throws `PageLost` if the page is missing or
   * damaged. A page can be read as soon as it was written.
   */
  readonly read: PageReader["read"]
  /** `read` without the check of the bytes, for a page that is sent to a node that checks it. */
  readonly readUnchecked: PageReader["read"]
  /**
   * Lets the operating system load the first of these pages, so that reading them does not wait for the disk. It loads
   * at most `bytes`, or one page. Missing pages are skipped.
   */
  readonly preload: (names: ReadonlyArray<PageName>, bytes: number) => Effect.Effect<void>
  /**
   * Adds a page unless it exists, and returns its name. The page is durable when the next `flush` completes. Writing is
   * cheap, because the disk works outside the event loop: wait for `room` between two slices of writes.
   *
   * Throws `PageLost` if a child does not exist. Write the children first, during the same `hold`.
   */
  readonly write: PageWriter["write"]
  /** Whether a page exists, and with it everything below it. */
  readonly has: (name: PageName) => boolean
  /** Returns the size of a page with everything below it in bytes, or 0 if it does not exist. */
  readonly sizeOf: (name: PageName) => number
  /** Waits while the disk has enough to do. */
  readonly room: Effect.Effect<void, PagesError>
  /** Makes everything that was written so far durable. */
  readonly flush: Effect.Effect<void, PagesError>
  /**
   * Protects unfinished work from `retain`: keeps all pages that are written or found from now on, until the returned
   * function is called. Call it when a retained root reaches them, or when they are no longer needed.
   */
  readonly hold: () => () => void
  /**
   * Returns a reader for a value that is read on demand. The pages that `root` reaches are kept as long as anything
   * refers to this reader.
   */
  readonly readerOf: (root: PageName) => PageReader
  /**
   * Deletes every page that neither these roots nor a `hold` or a reader reaches, and reclaims space. Fails with
   * `PageLost` if a root does not exist, and then deletes nothing. The roots also replace those of earlier calls that
   * have not begun yet.
   */
  readonly retain: (roots: ReadonlyArray<PageName>) => Effect.Effect<void, PagesError | PageLost>
  readonly stats: () => PageStats
  /** @internal */
  readonly salvage?: Salvage
}

/**
 * The errors of a store of pages. After `StorageFailed` (the disk is full, a missing permission, a failed sync), the
 * store writes nothing more until it is opened again. Durable pages can still be read.
 *
 * @since 0.2.0
 * @category errors
 */
export type PagesError = StorageFailed | StorageClosed
