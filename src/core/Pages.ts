/**
 * Pages: immutable pieces of a large value, named by their content. Equal parts of equal values have equal pages on
 * every machine, so a page that exists is never written or sent again.
 *
 * This file holds only what the writers and readers of pages share. A store of pages implements `PageReader` and
 * `PageWriter`.
 *
 * @since 0.2.0
 */

/**
 * The name of a page: 32 hexadecimal digits in lower case, the first 16 bytes of the SHA-256 of its content. The
 * content is the names of the children and the bytes.
 *
 * @since 0.2.0
 * @category models
 */
export type PageName = string

/**
 * An immutable piece of a value. A page can have any size, because an entry of a map is never divided. Most pages have
 * between 2 and 64 KiB.
 *
 * @since 0.2.0
 * @category models
 */
export interface Page {
  /** The pages that this page refers to, in the order of the references. A name can occur more than once. */
  readonly children: ReadonlyArray<PageName>
  /** Neither the writer nor the store changes the array after it was handed over. */
  readonly bytes: Uint8Array
}

/**
 * Reads pages. `read` is synchronous, because a state machine may need a page in the middle of a command. It throws
 * `PageLost` if the page is missing or damaged.
 *
 * Values that were read from pages can refer to pages that they have not read yet. A store keeps these pages as long as
 * such a value is in use.
 *
 * @since 0.2.0
 * @category models
 */
export interface PageReader {
  readonly read: (name: PageName) => Page
}

/**
 * Adds pages to a store. The children of a page are written before the page. Therefore a store that has a page has all
 * pages below it.
 *
 * @since 0.2.0
 * @category models
 */
export interface PageWriter {
  /** Adds a page unless it exists, and returns its name. The page need not be durable yet. */
  readonly write: (page: Page) => PageName
  /**
   * Returns whether the page exists, with all pages below it. If it does, the writer refers to it without writing it.
   * The store then keeps it at least until the value that is being written has been stored or given up.
   */
  readonly has: (name: PageName) => boolean
}

/**
 * Thrown by `PageReader.read` for a page that is missing or damaged. The value that needs the page is incomplete, so
 * the node that holds it has to stop.
 *
 * @since 0.2.0
 * @category errors
 */
export class PageLost extends Error {
  readonly _tag = "PageLost"
  override readonly name = "PageLost"

  /** `reason` says what is wrong with the page, and where it was looked for. */
  constructor(readonly page: PageName, readonly reason: string) {
    super(`page ${page} is lost: ${reason}`)
  }
}
