/**
 * Values in pages (core/Pages): a large value becomes a root page and the pages below it. Its next version shares the
 * pages of everything that has not changed.
 *
 * @since 0.2.0
 */
import type { PageName, PageReader, PageWriter } from "../core/Pages.js"
import { Reader, Writer } from "./Bytes.js"
import { readName, readPage, writeName } from "./codec/pages/content.js"
import type { Codec, Paged } from "./codec/types.js"

/** The length of the pages of a value that is written whole. */
const pieceBytes = 65_536

/**
 * Writes a value into pages, and returns the name of its root page. Yields often, so that the caller can do other work
 * between two steps.
 *
 * A codec with `paged` divides the value. Any other value is written whole, as a sequence of pages of 64 KiB. A codec
 * with neither `paged` nor `steps` encodes the value at once. Throws `CodecError` for a value that has no encoding.
 *
 * @since 0.2.0
 * @category encoding
 */
export function* toPages<A>(codec: Codec<A>, value: A, pages: PageWriter): Generator<void, PageName> {
  const writer = new Writer()
  const children = yield* pagedBy(codec).write(value, writer, pages)
  return pages.write({ children, bytes: writer.finish() })
}

/**
 * Reads a value from its root page. Parts of a value whose codec has `paged` may be read later, when they are needed.
 * Throws `PageLost` for a page that is missing, damaged, or not written by this codec.
 *
 * @since 0.2.0
 * @category decoding
 */
export const fromPages = <A>(codec: Codec<A>, root: PageName, pages: PageReader): A =>
  readPage(root, pages, (reader) => pagedBy(codec).read(reader, pages))

/**
 * Returns how a codec divides its values into pages. If it does not say so itself, values are written whole, in pages
 * of 64 KiB. Use it for the parts of a value with a `paged` of its own.
 *
 * @since 0.2.0
 * @category combinators
 */
export const pagedBy = <A>(codec: Codec<A>): Paged<A> => codec.paged ?? whole(codec)

const whole = <A>(codec: Codec<A>): Paged<A> => ({
  *write(value, writer, pages) {
    const rest = new Writer()
    const children: Array<PageName> = []
    const cut = (): void => {
      let at = 0
      for (; rest.length - at >= pieceBytes; at += pieceBytes) {
        children.push(pages.write({ children: [], bytes: rest.bytes.slice(at, at + pieceBytes) }))
      }
      if (at === 0) return
      rest.bytes.copyWithin(0, at, rest.length)
      rest.truncate(rest.length - at)
    }
    if (codec.steps === undefined) codec.encode(value, rest)
    else {
      for (const _ of codec.steps(value, rest)) {
        cut()
        yield
      }
    }
    cut()
    writer.varint(children.length)
    for (const name of children) writeName(name, writer)
    writer.blob(rest.bytes.subarray(0, rest.length))
    return children
  },
  read: (reader, pages) => {
    const names: Array<PageName> = []
    for (let count = reader.count(); count > 0; count--) names.push(readName(reader))
    const rest = reader.blob()
    const bytes = new Uint8Array(names.length * pieceBytes + rest.length)
    names.forEach((name, i) => bytes.set(piece(name, pages), i * pieceBytes))
    bytes.set(rest, names.length * pieceBytes)
    const whole = new Reader(bytes)
    whole.breaches = reader.breaches
    const value = codec.decode(whole)
    reader.breaches = whole.breaches
    return whole.remaining === 0 ? value : whole.fail(`${whole.remaining} bytes too many`)
  }
})

const piece = (name: PageName, pages: PageReader): Uint8Array =>
  readPage(name, pages, (reader) =>
    reader.remaining === pieceBytes
      ? reader.raw(pieceBytes)
      : reader.fail(`a piece of ${reader.remaining} bytes instead of ${pieceBytes}`))
