/**
 * The content of pages: how they name each other, and what happens to one that cannot be read.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Page, PageName, PageReader } from "../../../core/Pages.js"
import { PageLost } from "../../../core/Pages.js"
import { CodecError, Reader, type Writer } from "../bytes.js"

/** The length of a name as bytes. */
const nameBytes = 16

export const writeName = (name: PageName, writer: Writer): void => writer.raw(Buffer.from(name, "hex"))

export const readName = (reader: Reader): PageName => Buffer.from(reader.raw(nameBytes)).toString("hex")

/**
 * Reads a page whole. Throws `PageLost` for one that is missing or damaged, and for bytes that `decode` cannot read.
 */
export const readPage = <A>(name: PageName, pages: PageReader, decode: (reader: Reader, page: Page) => A): A => {
  const page = pages.read(name)
  const reader = new Reader(page.bytes).stored()
  try {
    const value = decode(reader, page)
    return reader.remaining === 0 ? value : reader.fail(`${reader.remaining} bytes too many`)
  } catch (error) {
    // an error without an offset concerns the Schemas, and not the page
    if (!(error instanceof CodecError) || error.offset < 0) throw error
    throw new PageLost(name, `its content cannot be read: ${error.message}`)
  }
}

/** Runs to the end without a pause. */
export const finished = <A>(steps: Generator<void, A>): A => {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
