/**
 * Reads the journal in a folder without changing it. Damage is an error with file and offset. What a crash interrupted
 * is returned, and the caller removes it after everything was checked.
 */
import type { Buffer } from "node:buffer"
import { nextTurn } from "../../time/EventLoop.js"
import { StorageCorrupt } from "../StorageError.js"
import { checksum } from "./Checksum.js"
import { codeOf, type FileSystem } from "./FileSystem.js"
import {
  asBuffer,
  checkpointHeaderBytes,
  type FolderHeader,
  getCheckpoint,
  getFrame,
  getMark,
  getSegmentHeader,
  markBytes,
  segmentHeaderBytes
} from "./Format.js"
import type { Frame } from "./types.js"

export interface Segment {
  readonly path: string
  readonly index: number
  readonly first: number
  readonly capacity: number
}

export interface Found {
  readonly checkpoint: Uint8Array | undefined
  readonly upTo: number
  readonly frames: ReadonlyArray<Frame>
  /** Size of `frames` on disk in bytes. */
  readonly bytes: number
  readonly last: number
  readonly previous: number
  readonly segments: ReadonlyArray<Segment>
  /** The position of the next frame in the last segment. */
  readonly position: number
  /**
   * The end of the non-zero bytes after `position` in the last segment. These belong to an interrupted write, or to an
   * earlier use of the file. Equals `position` if the end is clean.
   */
  readonly tornEnd: number
  /**
   * The last batch with its mark. It may exist only in the page cache: after a failed write, Linux marks the page as
   * clean, and a later sync does not write it. Everything before this batch was durable when it was written.
   */
  readonly tail: { readonly at: number; readonly bytes: Uint8Array }
}

export const segmentName = (index: number): string => `segment-${String(index).padStart(16, "0")}.log`
/** Returns the number of a segment from its file name, or `undefined` for other names. */
export const indexOf = (name: string): number | undefined => {
  const digits = /^segment-(\d{16})\.log$/.exec(name)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** The number of bytes that are checked between two pauses. They take about a millisecond. */
const pauseBytes = 262_144

export const checkpointName = "CHECKPOINT"
export const headerName = "HEADER"

const zeroPage = new Uint8Array(4_096)

const dirtyEnd = (buffer: Buffer, from: number): number => {
  let end = buffer.length
  // most of a new segment is zeros, and comparing pages is much faster than reading each byte
  const { length } = zeroPage
  while (end - length >= from && buffer.compare(zeroPage, 0, length, end - length, end) === 0) end -= length
  while (end > from && buffer[end - 1] === 0) end--
  return end
}

/** Returns `undefined` only if the name does not exist. A link to a missing file, as on an unmounted disk, is damage. */
export const readIfThere = async (files: FileSystem, path: string): Promise<Buffer | undefined> => {
  // a running journal may create the file between the first read and the look at its name
  for (let attempt = 0; attempt < 2; attempt++) {
    try {
      return asBuffer(await files.readFile(path))
    } catch (error) {
      if (codeOf(error) !== "ENOENT") throw error
      if (!files.exists(path)) return undefined
    }
  }
  throw new StorageCorrupt({ file: path, offset: 0, detail: "it is a link to a missing file; is a disk not mounted?" })
}

/**
 * Throws if a valid frame or mark from `from` on proves that a missing frame was durable. Otherwise the gap is the
 * result of a crash. `missing` is the sequence number that should have been at `from`. Frames below `oldest` belong to
 * an earlier use of the file.
 */
const refuseDurableAfter = (
  file: string,
  buffer: Buffer,
  [from, end]: readonly [number, number],
  salt: number,
  missing: number,
  oldest: number
) => {
  for (let at = from; at < end; at += 8) {
    const frame = getFrame(buffer, at, salt)
    if (frame !== undefined && frame.sequence < oldest) {
      at += frame.size - 8
      continue
    }
    const marked = frame === undefined ? getMark(buffer, at, salt) ?? 0 : 0
    const isLater = frame !== undefined && (frame.batch > missing || frame.sequence <= missing)
    if (isLater || marked >= missing) {
      const witness = frame === undefined ? "a mark, written after it" : `frame ${frame.sequence}, written after it`
      throw new StorageCorrupt({
        file,
        offset: from,
        detail: `frame ${missing} is missing or damaged, and ${witness} was durable, follows at byte ${at}`
      })
    }
  }
}

/** Returns the end of the mark for frame `last` at `position`, or `position` if the frame has no mark. */
const cleanEndOf = (buffer: Buffer, position: number, salt: number, last: number): number =>
  getMark(buffer, position, salt) === last ? position + markBytes : position

/**
 * Returns the end of what a crash interrupted after `position`, or `position` if everything from `clean` on is zero.
 */
const tornEndOf = (buffer: Buffer, position: number, clean: number): number => {
  const end = dirtyEnd(buffer, clean)
  return end > clean ? end : position
}

/** Returns the checkpoint of a folder. Throws `StorageCorrupt` if it is damaged. */
export const readCheckpoint = async (files: FileSystem, directory: string, salt: number) => {
  const file = `${directory}/${checkpointName}`
  const stored = await readIfThere(files, file)
  if (stored === undefined) return undefined
  const checkpoint = getCheckpoint(stored, salt)
  const refuse = (offset: number) =>
    new StorageCorrupt({ file, offset, detail: "not a whole checkpoint of this folder" })
  if ("badAt" in checkpoint) throw refuse(checkpoint.badAt)
  const { bytes, crc } = checkpoint
  let found = salt
  for (let at = 0; at < bytes.length; at += pauseBytes) {
    if (at > 0) await nextTurn()
    found = checksum(bytes.subarray(at, at + pauseBytes), found)
  }
  if (found !== crc) throw refuse(checkpointHeaderBytes)
  return checkpoint
}

/** Returns the header of a segment, and throws if the segment does not belong here. */
const headerOf = (
  buffer: Buffer,
  salt: number,
  index: number,
  refuse: (offset: number, detail: string) => StorageCorrupt
) => {
  const header = getSegmentHeader(buffer)
  if (header === undefined) throw refuse(0, "the segment header is damaged")
  if (header.salt !== salt) throw refuse(12, "the segment was written for another folder")
  if (header.index !== index) throw refuse(16, `its header says that it is segment ${header.index}`)
  if (header.capacity !== buffer.length) {
    throw refuse(
      Math.min(buffer.length, header.capacity),
      `${buffer.length} bytes long, but should be ${header.capacity}`
    )
  }
  return header
}

/** Checks a segment of an open journal up to frame `last`, and yields the sizes of its slices. */
export async function* scrubSegment(
  files: FileSystem,
  { index, path: file }: Segment,
  { isActive, last, salt }: { readonly isActive: boolean; readonly last: number; readonly salt: number }
): AsyncGenerator<number, void> {
  const buffer = asBuffer(await files.readFile(file))
  const refuse = (offset: number, detail: string) => new StorageCorrupt({ file, offset, detail })
  const { first, isRecycled } = headerOf(buffer, salt, index, refuse)
  let [position, paused] = [segmentHeaderBytes, 0]
  for (let next = first; next <= last; next++) {
    const frame = getFrame(buffer, position, salt)
    if (frame?.sequence !== next) throw refuse(position, `frame ${next} is missing or damaged`)
    position += frame.size
    if (position - paused < pauseBytes) continue
    yield position - paused
    paused = position
  }
  if (!isActive && !isRecycled && tornEndOf(buffer, position, cleanEndOf(buffer, position, salt, last)) > position) {
    throw refuse(position, "it has bytes after its last frame")
  }
  yield buffer.length - paused
}

export const recover = async (files: FileSystem, directory: string, known: FolderHeader): Promise<Found> => {
  const { salt } = known
  const names = await files.readdir(directory)
  const checkpoint = await readCheckpoint(files, directory, salt)
  const upTo = checkpoint?.upTo ?? 0
  const indices = names.flatMap((name) => indexOf(name) ?? []).toSorted((a, b) => a - b)

  const segments: Array<Segment> = []
  const frames: Array<Frame> = []
  let bytes = 0
  let next = 1
  let previous = 0
  let position = 0
  let tornEnd = 0
  let tail: Found["tail"] = { at: 0, bytes: new Uint8Array() }
  let isTailClean = true
  for (const index of indices) {
    const file = `${directory}/${segmentName(index)}`
    const buffer = asBuffer(await files.readFile(file))
    const refuse = (offset: number, detail: string) => new StorageCorrupt({ file, offset, detail })
    const header = headerOf(buffer, salt, index, refuse)
    const before = segments.at(-1)
    const isBegin = before === undefined || (before.index + 1 !== index && header.first <= upTo + 1)
    if (isBegin) {
      if (header.first > upTo + 1) {
        throw refuse(
          24,
          `it begins with frame ${header.first}, and the frames before it are missing (the checkpoint ends at ${upTo})`
        )
      }
      // the checkpoint replaced the segments before the gap, but their removal did not reach the disk
      segments.length = frames.length = bytes = 0
      next = header.first
      previous = header.previous
    } else if (before.index + 1 !== index) {
      throw refuse(0, `segment ${before.index + 1} before it is missing`)
    } else if (header.first !== next || header.previous !== previous || !isTailClean) {
      throw new StorageCorrupt({
        file: before.path,
        offset: position,
        detail: `frame ${next} should be here, because the next segment begins with frame ${header.first}`
      })
    }
    segments.push({ path: file, index, first: header.first, capacity: header.capacity })
    position = segmentHeaderBytes
    let [batch, batchAt] = [next, position]
    let paused = position
    for (;;) {
      if (position - paused >= pauseBytes) {
        paused = position
        await nextTurn()
      }
      const frame = getFrame(buffer, position, salt)
      if (frame === undefined || frame.sequence !== next || frame.previous !== previous) break
      if (frame.batch !== batch) [batch, batchAt] = [frame.batch, position]
      position += frame.size
      previous = frame.crc
      if (next > upTo) {
        frames.push(frame.records)
        bytes += frame.size
      }
      next++
    }
    const clean = cleanEndOf(buffer, position, salt, next - 1)
    tail = { at: batchAt, bytes: buffer.subarray(batchAt, clean) }
    tornEnd = tornEndOf(buffer, position, clean)
    refuseDurableAfter(file, buffer, [position, tornEnd], salt, next, header.isRecycled ? header.first : 0)
    isTailClean = tornEnd === position || header.isRecycled
  }
  const last = next - 1
  const newest = segments.at(-1)
  if (known.segment > (newest?.index ?? 0)) {
    throw new StorageCorrupt({
      file: `${directory}/${segmentName(known.segment)}`,
      offset: 0,
      detail: `the segment is missing, and so is ${
        newest === undefined ? "every segment before it" : "every segment after it"
      }`
    })
  }
  if (last < known.durable) {
    throw new StorageCorrupt({
      file: newest?.path ?? directory,
      offset: position,
      detail: `the log ends at frame ${last}, but frame ${known.durable} was durable`
    })
  }
  if (last < upTo) {
    throw new StorageCorrupt({
      file: newest?.path ?? directory,
      offset: position,
      detail: `the log ends at frame ${last}, but the checkpoint contains frame ${upTo}, which was durable before it`
    })
  }
  const bytesOf = checkpoint === undefined ? undefined : checkpoint.bytes
  return { checkpoint: bytesOf, upTo, frames, bytes, last, previous, segments, position, tornEnd, tail }
}
