/**
 * Manages the segment files of a journal. They are created before they are needed, and reused after a checkpoint has
 * replaced their frames.
 *
 * A new file gets a temporary name, is filled with zeros and synced piece by piece, and then gets its header and its
 * final name. So a segment appears completely. A file whose frames a checkpoint has replaced is set aside, and later
 * becomes a new segment without being filled: it keeps its blocks, and its old bytes follow the new ones.
 *
 * Old bytes are never taken for records:
 * - A file is set aside only if all its frames are covered by the checkpoint, which is durable by then. A later segment
 *   begins with a frame after the checkpoint. So every old frame and mark has a number below `first` in the new header.
 * - Recovery accepts only the frame with exactly the next number, which is at least `first`. So it accepts no old
 *   frame, even a complete one.
 * - A gap is damage if a frame or mark after it proves that the missing frame was durable. In a recycled segment,
 *   frames below `first` prove nothing and are skipped, and a mark below `first` is lower than any number that can be
 *   missing. Everything else counts as in a new segment, so the same damage is detected.
 * - Numbers are used a second time only after an interrupted write was removed. This overwrites all bytes after the
 *   last frame with zeros, including the old ones.
 *
 * A crash between any two of these steps leaves the log complete, because only files with a segment's name belong to
 * it:
 * 1. The checkpoint is durable. The segment is obsolete, whatever its name is.
 * 2. The file is renamed to `retired-*.tmp`, oldest first. It no longer belongs to the log, and an open removes every
 *    temporary file.
 * 3. The folder is synced. Only now may the file be written, because its old name could otherwise come back after a
 *    crash of the host.
 * 4. The file is renamed to the temporary name of the new segment.
 * 5. Its header is written and synced. With the old or the new header, it is still a temporary file.
 * 6. The file is renamed to its final name and the folder is synced, before any of its frames is acknowledged.
 */
import { type FileSystem, syncDirectory, withFile, writePromise } from "./FileSystem.js"
import { putSegmentHeader, type SegmentHeader } from "./Format.js"
import { type Segment, segmentName } from "./Recovery.js"

/** Size of the pieces in which a file is synced, so that commits of the journal wait for at most one piece. */
const pieceBytes = 1 << 20

/**
 * Maximum number of files that are set aside. They belonged to the log before its checkpoint, so the folder never takes
 * more space than the log at its longest.
 */
const maxRetired = 4

/** The size of the first segment. A node has many journals, and most of them never fill it. */
const firstBytes = 256 * 1024

/** Each segment is this many times as large as the one before it, so a busy journal has only three below 16 MiB. */
const growth = 4

const fill = (files: FileSystem, path: string, capacity: number): Promise<void> =>
  withFile(files, path, "w", async (fd) => {
    const zeros = new Uint8Array(Math.min(capacity, pieceBytes))
    for (let at = 0; at < capacity; at += zeros.length) {
      await writePromise(files, fd, zeros.subarray(0, Math.min(zeros.length, capacity - at)), at)
      await files.fsync(fd)
    }
  })

/**
 * The open files of the current segment. Writes to `frames` are durable when they complete, and writes to `marks` need
 * not be.
 */
export interface Active {
  readonly frames: number
  readonly marks: number
}

export const openActive = async (files: FileSystem, path: string): Promise<Active> => {
  const marks = await files.open(path, "r+")
  try {
    return { frames: await files.open(path, "r+d"), marks }
  } catch (error) {
    await files.close(marks).catch(() => undefined)
    throw error
  }
}

export const closeActive = async (files: FileSystem, { frames, marks }: Active): Promise<void> => {
  await files.close(frames).finally(() => files.close(marks))
}

/** Whether an open removes the file. Temporary files contain nothing that belongs to the log. */
export const isTemporary = (name: string): boolean =>
  /^(HEADER|CHECKPOINT|(segment|retired)-\d{16}\.log)\.tmp$/.test(name)

const temporaryOf = (path: string): string => `${path}.tmp`

type Content = "zeros" | "recycled" | "none"

export class SegmentFiles {
  private readonly retired: Array<string> = []
  private prepared: { readonly path: string; readonly content: Promise<Content> } | undefined

  constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    /** The size to which segments grow. Only files of this size are set aside. */
    private readonly capacity: number
  ) {}

  get isPrepared(): boolean {
    return this.prepared !== undefined
  }

  /** Prepares the file of a later segment, because filling 16 MiB with zeros when it is needed would delay a commit. */
  prepare(index: number): void {
    const path = `${this.directory}/${segmentName(index)}`
    this.prepared = { path, content: this.ready(temporaryOf(path), this.capacityOf(index)) }
  }

  /** Creates a segment that can hold `needed` bytes. */
  async make(header: Omit<SegmentHeader, "capacity" | "isRecycled">, needed: number): Promise<Segment> {
    const { directory, files, prepared } = this
    const path = `${directory}/${segmentName(header.index)}`
    const temporary = temporaryOf(path)
    this.prepared = undefined
    let capacity = this.capacityOf(header.index)
    // if the preparation failed, the file is created again, and the error shows then
    let content = prepared?.path === path ? await prepared.content : "none"
    if (content === "none" || capacity < needed) {
      content = "zeros"
      capacity = Math.max(capacity, needed)
      await fill(files, temporary, capacity)
    }
    await withFile(files, temporary, "r+", async (fd) => {
      await writePromise(files, fd, putSegmentHeader({ ...header, capacity, isRecycled: content === "recycled" }), 0)
      await files.fsync(fd)
    })
    await files.rename(temporary, path)
    await syncDirectory(files, directory)
    return { path, index: header.index, first: header.first, capacity }
  }

  /** Removes obsolete segments from the log, oldest first, so that a crash in between leaves no gap. */
  async retire(segments: ReadonlyArray<Segment>): Promise<void> {
    if (segments.length === 0) return
    const kept: Array<string> = []
    for (const { capacity, index, path } of segments) {
      if (capacity === this.capacity && this.retired.length + kept.length < maxRetired) {
        const aside = temporaryOf(`${this.directory}/retired-${segmentName(index).slice("segment-".length)}`)
        await this.files.rename(path, aside)
        kept.push(aside)
      } else if (capacity > 0 || this.files.exists(path)) { // a damaged one may be missing
        await this.files.unlink(path)
      }
    }
    await syncDirectory(this.files, this.directory)
    for (const path of kept) this.retired.push(path)
  }

  /** Removes the files that do not belong to the log. */
  async close(): Promise<void> {
    const { prepared } = this
    this.prepared = undefined
    const paths = this.retired.splice(0)
    if (prepared !== undefined) {
      await prepared.content
      paths.push(temporaryOf(prepared.path))
    }
    for (const path of paths) await this.files.unlink(path).catch(() => undefined)
  }

  private capacityOf(index: number): number {
    return Math.min(firstBytes * growth ** (index - 1), this.capacity)
  }

  private async ready(path: string, capacity: number): Promise<Content> {
    // earlier releases began with segments of the full size
    const old = capacity === this.capacity ? this.retired.shift() : undefined
    try {
      if (old !== undefined) {
        await this.files.rename(old, path)
        return "recycled"
      }
      await fill(this.files, path, capacity)
      return "zeros"
    } catch {
      return "none"
    }
  }
}
