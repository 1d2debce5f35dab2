/**
 * The format of pages and of pack files. All numbers are little endian.
 *
 * Page: number of children u32 | their names, 16 bytes each | bytes. The name of a page is the hash of all this, so a
 * page needs no other checksum.
 *
 * Pack: header | pages | index. The header is written last. Each entry of the index describes one page: its name, 16
 * bytes | its position f64 | its size with everything below it f64 | its size u32 | number of children u32 | their
 * names.
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { Page, PageName } from "../../core/Pages.js"
import { checksum } from "./Checksum.js"
import { viewOf } from "./Format.js"

/** The length of a name in bytes. In hexadecimal it has twice as many characters. */
export const nameBytes = 16

/** Returns the length of a page as it is stored. */
export const sizeOf = ({ bytes, children }: Page): number => 4 + nameBytes * children.length + bytes.length

/** Returns a page as it is stored. The result is a part of `target` if it fits there. */
export const contentOf = (page: Page, target?: Buffer): Buffer => {
  const { bytes, children } = page
  const size = sizeOf(page)
  const content = target !== undefined && size <= target.length ? target.subarray(0, size) : Buffer.allocUnsafe(size)
  content.writeUInt32LE(children.length, 0)
  let at = 4
  for (const child of children) {
    content.write(child, at, nameBytes, "hex")
    at += nameBytes
  }
  content.set(bytes, at)
  return content
}

export const nameOf = (content: Uint8Array): PageName =>
  createHash("sha256").update(content).digest("hex").slice(0, 2 * nameBytes)

/** Reads what `contentOf` made. The bytes are a view of `content`. */
export const pageOf = (content: Buffer): Page => {
  const [children] = namesAt(content, 0)
  return { children, bytes: bytesOf(content, children.length) }
}

/** Returns a view of the bytes of a page that has this number of children. */
export const bytesOf = (content: Buffer, children: number): Uint8Array => {
  const at = 4 + nameBytes * children
  return new Uint8Array(content.buffer, content.byteOffset + at, content.length - at)
}

/** Reads a counted list of names. Also returns where it ends. */
const namesAt = (buffer: Buffer, start: number): readonly [ReadonlyArray<PageName>, number] => {
  const names: Array<PageName> = []
  const end = start + 4 + nameBytes * buffer.readUInt32LE(start)
  for (let at = start + 4; at < end; at += nameBytes) names.push(buffer.toString("hex", at, at + nameBytes))
  return [names, end]
}

export interface Entry {
  readonly name: PageName
  readonly at: number
  readonly size: number
  readonly total: number
  readonly children: ReadonlyArray<PageName>
}

/** The length of an entry without the names of the children. */
const entryHeadBytes = nameBytes + 24

export const entryBytes = (children: number): number => entryHeadBytes + nameBytes * children

/** Writes an entry of the index. The names of the children are copied from the content of the page. */
export const putEntry = (
  into: Buffer,
  start: number,
  { at, name, size, total }: Omit<Entry, "children">,
  content: Buffer
): void => {
  into.write(name, start, nameBytes, "hex")
  into.writeDoubleLE(at, start + nameBytes)
  into.writeDoubleLE(total, start + nameBytes + 8)
  into.writeUInt32LE(size, start + nameBytes + 16)
  content.copy(into, start + nameBytes + 20, 0, 4 + nameBytes * content.readUInt32LE(0))
}

/** Reads the entries of an index. */
export function* entriesOf(index: Buffer): Generator<Entry> {
  for (let start = 0; start < index.length;) {
    const [children, end] = namesAt(index, start + nameBytes + 20)
    yield {
      name: index.toString("hex", start, start + nameBytes),
      at: index.readDoubleLE(start + nameBytes),
      total: index.readDoubleLE(start + nameBytes + 8),
      size: index.readUInt32LE(start + nameBytes + 16),
      children
    }
    start = end
  }
}

const packVersion = 1
export const packHeaderBytes = 48

/** Where the index of a pack is, and the checksum of its bytes. */
export interface PackHeader {
  readonly indexAt: number
  readonly indexBytes: number
  readonly crc: number
}

export const putPackHeader = ({ crc, indexAt, indexBytes }: PackHeader): Buffer => {
  const block = Buffer.alloc(packHeaderBytes)
  block.write("SYNODPAK", 0, "latin1")
  block.writeUInt32LE(packVersion, 8)
  const view = viewOf(block)
  view.setFloat64(16, indexAt, true)
  view.setFloat64(24, indexBytes, true)
  block.writeUInt32LE(crc, 32)
  block.writeUInt32LE(checksum(block.subarray(0, packHeaderBytes - 4), 0), packHeaderBytes - 4)
  return block
}

/** Returns the header, or `undefined` if it is damaged or has another version. */
export const getPackHeader = (block: Buffer): PackHeader | undefined =>
  block.length === packHeaderBytes && block.toString("latin1", 0, 8) === "SYNODPAK" &&
    block.readUInt32LE(packHeaderBytes - 4) === checksum(block.subarray(0, packHeaderBytes - 4), 0) &&
    block.readUInt32LE(8) === packVersion
    ? { indexAt: block.readDoubleLE(16), indexBytes: block.readDoubleLE(24), crc: block.readUInt32LE(32) }
    : undefined

const packPattern = /^pages-(\d{16})\.pack$/

export const packName = (number: number): string => `pages-${String(number).padStart(16, "0")}.pack`

/** Returns the number of a pack from its file name, or `undefined` for other names. */
export const packNumber = (name: string): number | undefined => {
  const digits = packPattern.exec(name)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Whether the file is a pack that was not finished. */
export const isUnfinishedPack = (name: string): boolean => /^pages-\d{16}\.pack\.tmp$/.test(name)
