/**
 * The messages of replicas about pages, apart from their protocol: requests for missing pages, and their content. Only
 * nodes that declare support for snapshots in pages receive such a message.
 *
 * @internal
 */
import { readName, writeName } from "../../../../codec/pages/content.js"
import type { Page, PageName } from "../../../../core/Pages.js"
import type { Codec, Reader, Writer } from "../../../../network/Codec.js"

/** A node requests pages below `root`. */
export class PagesWanted {
  constructor(readonly id: number, readonly root: PageName, readonly names: ReadonlyArray<PageName>) {}
}

/**
 * The answer: some of these pages, and the names of those that the sender does not have. The other pages are requested
 * again.
 */
export class PagesSent {
  constructor(
    readonly id: number,
    readonly pages: ReadonlyArray<readonly [name: PageName, page: Page]>,
    readonly absent: ReadonlyArray<PageName>
  ) {}
}

/** A node requests the rest of a page that is too long for one message. */
export class PartWanted {
  constructor(readonly id: number, readonly root: PageName, readonly name: PageName, readonly offset: number) {}
}

/**
 * A part of such a page, as it is stored. `length` is that of the whole page. The first part answers `PagesWanted`.
 */
export class PartSent {
  constructor(readonly id: number, readonly name: PageName, readonly length: number, readonly bytes: Uint8Array) {}
}

export type PageMessage = PagesWanted | PagesSent | PartWanted | PartSent

/** No message of a protocol and no report starts with these numbers. */
const PART_WANTED = 246
const PART_SENT = 247
const WANTED = 251
const SENT = 252

const writeNames = (names: ReadonlyArray<PageName>, writer: Writer): void => {
  writer.varint(names.length)
  for (const name of names) writeName(name, writer)
}

const readNames = (reader: Reader): ReadonlyArray<PageName> =>
  Array.from({ length: reader.count() }, () => readName(reader))

const readSent = (reader: Reader): PagesSent => {
  const id = reader.varint()
  const pages = Array.from({ length: reader.count() }, () => {
    const name = readName(reader)
    const children = readNames(reader)
    return [name, { children, bytes: reader.blob() }] as const
  })
  return new PagesSent(id, pages, readNames(reader))
}

const readers = new Map<number | undefined, (reader: Reader) => PageMessage>([
  [WANTED, (reader) => new PagesWanted(reader.varint(), readName(reader), readNames(reader))],
  [SENT, readSent],
  [PART_WANTED, (reader) => new PartWanted(reader.varint(), readName(reader), readName(reader), reader.varint())],
  [PART_SENT, (reader) => new PartSent(reader.varint(), readName(reader), reader.varint(), reader.blob())]
])

/**
 * Adds messages about pages to the codec of a replica's messages. The node handles them (`NodeOptions.aside`) before
 * the protocol sees them.
 */
export const withPages = <M>(messages: Codec<M>): Codec<M> => {
  const reading = (decode: (reader: Reader) => M) => (reader: Reader): M => {
    const read = readers.get(reader.bytes[reader.offset])
    if (read === undefined) return decode(reader)
    reader.u8()
    return read(reader) as M // see above
  }
  const { under } = messages
  return {
    ...messages,
    encode: (message, writer) => {
      if (message instanceof PagesWanted) {
        writer.u8(WANTED)
        writer.varint(message.id)
        writeName(message.root, writer)
        writeNames(message.names, writer)
      } else if (message instanceof PagesSent) {
        writer.u8(SENT)
        writer.varint(message.id)
        writer.varint(message.pages.length)
        for (const [name, { bytes, children }] of message.pages) {
          writeName(name, writer)
          writeNames(children, writer)
          writer.blob(bytes)
        }
        writeNames(message.absent, writer)
      } else if (message instanceof PartWanted) {
        writer.u8(PART_WANTED)
        writer.varint(message.id)
        writeName(message.root, writer)
        writeName(message.name, writer)
        writer.varint(message.offset)
      } else if (message instanceof PartSent) {
        writer.u8(PART_SENT)
        writer.varint(message.id)
        writeName(message.name, writer)
        writer.varint(message.length)
        writer.blob(message.bytes)
      } else messages.encode(message, writer)
    },
    decode: reading((reader) => messages.decode(reader)),
    ...(under !== undefined && { under: (text) => reading(under(text)) })
  }
}
