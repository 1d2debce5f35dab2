/**
 * The messages of replicas about pages, apart from their protocol: requests for missing pages, and their content.
 *
 * @internal
 */
import type { Page, PageName } from "../../../../../core/Pages.js"
import type { Codec } from "../../../../../network/Codec.js"
import type { Layout } from "../../../../../network/codec/combinators.js"
import { blob, list, pair, struct, varint } from "../../../../../network/codec/combinators.js"
import { readName, writeName } from "../../../../../network/codec/pages/content.js"
import { sideKind, withSideMessages } from "../sideMessages.js"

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

const name: Layout<PageName> = { encode: writeName, decode: readName }
const names = list(name)
/** The store copies a page, so a view does not keep its frame in memory for long. */
const content: Layout<Uint8Array> = { encode: blob.encode, decode: (reader) => reader.keptBlob(32) }
const page = struct<Page>({ children: names, bytes: content })

const kinds = [
  sideKind(246, PartWanted, { id: varint, root: name, name, offset: varint }),
  sideKind(247, PartSent, { id: varint, name, length: varint, bytes: blob }),
  sideKind(251, PagesWanted, { id: varint, root: name, names }),
  sideKind(252, PagesSent, { id: varint, pages: list(pair(name, page)), absent: names })
]

/** Adds messages about pages to the codec of a replica's messages. */
export const withPages = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)
