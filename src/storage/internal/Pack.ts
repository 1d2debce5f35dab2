/**
 * A pack file. While it is written, pages are collected in pieces, which are handed to the disk one after the other. It
 * has a temporary name until everything is on disk, so that it appears completely or not at all.
 */
import { Buffer } from "node:buffer"
import type { PageName } from "../../core/Pages.js"
import { nextTurn } from "../../time/EventLoop.js"
import { StorageCorrupt } from "../StorageError.js"
import { checksum } from "./Checksum.js"
import { type FileSystem, syncDirectory, writePromise } from "./FileSystem.js"
import {
  entriesOf,
  type Entry,
  entryBytes,
  getPackHeader,
  type PackHeader,
  packHeaderBytes,
  packName,
  putEntry,
  putPackHeader
} from "./PageFormat.js"

/** Written outside the event loop, because it is more than the file system copies there. */
const pieceBytes = 1_048_576

/** Commits of the journal wait for at most one sync of this size. */
const syncedBytes = 8_388_608

/** Pieces that may wait for the disk before writers are asked to wait. */
const maxWaiting = 8

interface Piece {
  /** Its position in the file. */
  readonly at: number
  readonly buffer: Buffer
  length: number
}

export class Pack {
  /** Size of its pages in bytes, and of those that still exist. */
  bytes = 0
  live = 0

  constructor(
    private readonly files: FileSystem,
    readonly path: string,
    /** The open file. */
    public fd = -1,
    /** Pieces that are not in the file yet. */
    readonly pieces: Array<Piece> = []
  ) {}

  /** Reads a part of the file. Returns fewer bytes if the file is shorter. */
  read(at: number, size: number): Buffer {
    const piece = this.pieces.find((one) => one.at <= at && at < one.at + one.length)
    if (piece !== undefined) return Buffer.from(piece.buffer.subarray(at - piece.at, at - piece.at + size))
    const buffer = Buffer.allocUnsafeSlow(size)
    let length = 0
    for (let count = -1; length < size && count !== 0; length += count) {
      count = this.files.read(this.fd, buffer.subarray(length), at + length)
    }
    return buffer.subarray(0, length)
  }

  close(): Promise<void> {
    return this.files.close(this.fd).catch(() => undefined)
  }

  async remove(): Promise<void> {
    await this.close()
    if (this.files.exists(this.path)) await this.files.unlink(this.path) // an open file outlives its name
  }
}

export class PackWriter {
  readonly pack: Pack
  private readonly index: Array<Piece> = []
  /** Buffers that the disk no longer needs. New ones would start the garbage collector. */
  private readonly spare: Array<Buffer> = []
  private position = packHeaderBytes
  private unsynced = 0
  /** Completes when everything that was handed to the disk so far is written. */
  private written: Promise<void>
  private readonly temporary: string

  constructor(private readonly files: FileSystem, private readonly directory: string, number: number) {
    const path = `${directory}/${packName(number)}`
    const pack = this.pack = new Pack(files, path)
    this.temporary = `${path}.tmp`
    this.written = files.open(this.temporary, "w+").then((fd) => {
      pack.fd = fd
    })
    this.written.catch(() => undefined) // `room` and `finish` tell
  }

  /** Adds a page, and returns its position. */
  add(name: PageName, content: Buffer, total: number): number {
    const { pack, position: at } = this
    const size = content.length
    const piece = bufferIn(pack.pieces, at, size, this.spare, (full) => this.hand(full))
    content.copy(piece.buffer, piece.length)
    piece.length += size
    this.position += size
    pack.bytes += size
    pack.live += size
    const bytes = entryBytes(content.readUInt32LE(0))
    const entries = bufferIn(this.index, 0, bytes, [])
    putEntry(entries.buffer, entries.length, { name, at, size, total }, content)
    entries.length += bytes
    return at
  }

  /** Waits while the disk has enough to do. */
  room(): Promise<void> {
    return this.pack.pieces.length > maxWaiting ? this.written : Promise.resolve()
  }

  /** Makes the pack durable. */
  async finish(): Promise<void> {
    const { directory, files, pack, temporary } = this
    const last = pack.pieces.at(-1)
    if (last !== undefined) this.hand(last)
    await this.written
    let at = this.position
    let crc = 0
    for (const { buffer, length } of this.index) {
      const entries = buffer.subarray(0, length)
      crc = checksum(entries, crc)
      await writePromise(files, pack.fd, entries, at)
      at += length
    }
    this.index.length = 0
    const header: PackHeader = { indexAt: this.position, indexBytes: at - this.position, crc }
    await writePromise(files, pack.fd, putPackHeader(header), 0)
    await files.fsync(pack.fd)
    await files.rename(temporary, pack.path)
    await syncDirectory(files, directory)
  }

  /** Removes the file. */
  async abandon(): Promise<void> {
    await this.written.catch(() => undefined)
    if (this.pack.fd < 0) return
    await this.pack.close()
    await this.files.unlink(this.temporary).catch(() => undefined)
  }

  private hand(piece: Piece): void {
    const { files, pack } = this
    this.written = this.written.then(async () => {
      await writePromise(files, pack.fd, piece.buffer.subarray(0, piece.length), piece.at)
      pack.pieces.shift()
      if (piece.buffer.length === pieceBytes && this.spare.length < maxWaiting) this.spare.push(piece.buffer)
      this.unsynced += piece.length
      if (this.unsynced < syncedBytes) return
      this.unsynced = 0
      await files.fsync(pack.fd)
    })
    this.written.catch(() => undefined) // `room` and `finish` tell
  }
}

/** Returns the last piece if it has room, or a new one at `at`. `full` is called for the last one if it has none. */
const bufferIn = (
  pieces: Array<Piece>,
  at: number,
  bytes: number,
  spare: Array<Buffer>,
  full?: (piece: Piece) => void
): Piece => {
  const last = pieces.at(-1)
  if (last !== undefined && last.length + bytes <= last.buffer.length) return last
  const buffer = (bytes <= pieceBytes ? spare.pop() : undefined) ?? Buffer.allocUnsafeSlow(Math.max(pieceBytes, bytes))
  const piece = { at, buffer, length: 0 }
  if (last !== undefined) full?.(last)
  pieces.push(piece)
  return piece
}

/** Opens a finished pack, and returns it with its pages. Throws `StorageCorrupt` if the file is damaged. */
export const openPack = async (
  files: FileSystem,
  path: string
): Promise<{ readonly pack: Pack; readonly entries: Iterable<Entry> }> => {
  const pack = new Pack(files, path, await files.open(path, "r"))
  const refuse = async (offset: number, detail: string): Promise<never> => {
    await pack.close()
    throw new StorageCorrupt({ file: path, offset, detail })
  }
  const header = getPackHeader(pack.read(0, packHeaderBytes))
  if (header === undefined) return refuse(0, "the header of the pages is damaged")
  const { crc, indexAt, indexBytes } = header
  const index = Buffer.allocUnsafeSlow(indexBytes)
  let found = 0
  for (let at = 0; at < indexBytes; at += pieceBytes) {
    const piece = pack.read(indexAt + at, Math.min(pieceBytes, indexBytes - at))
    piece.copy(index, at)
    found = checksum(piece, found)
    await nextTurn()
  }
  return found === crc ? { pack, entries: entriesOf(index) } : refuse(indexAt, "the index of the pages is damaged")
}
