/**
 * The open journal of a folder. It commits frames in groups, with one synced write at a time.
 *
 * Frames are copied into the next batch when they are appended, while the previous batch is written. Two buffers swap
 * roles, because allocating one for each batch costs more than the copy. A mark after the last frame says that it is
 * durable. It is written together with a small batch. After a larger batch it is written when nothing else is left to
 * write. Saving this extra write takes 8 % off the time of an uncontended lock.
 */
import * as Metric from "effect/Metric"
import { Buffer, constants } from "node:buffer"
import * as Metrics from "../../fibers/Metrics.js"
import {
  type AppendError,
  StorageClosed,
  StorageCorrupt,
  StorageFailed,
  StorageOverloaded,
  StorageTooLarge
} from "../StorageError.js"
import { bounded, CheckpointRefused, writeCheckpoint } from "./Checkpoint.js"
import { codeOf, type FileSystem, replaceFile, writeAll } from "./FileSystem.js"
import {
  type FolderHeader,
  frameBytes,
  getFolderHeader,
  markBytes,
  putFolderHeader,
  putFrame,
  putMark,
  sectorBytes,
  segmentHeaderBytes,
  viewOf
} from "./Format.js"
import {
  checkpointName,
  type Found,
  headerName,
  readCheckpoint,
  readIfThere,
  scrubSegment,
  type Segment
} from "./Recovery.js"
import { isLoss } from "./Salvage.js"
import { type Active, closeActive, openActive, SegmentFiles } from "./Segments.js"
import type { Frame, Limits, Stats } from "./types.js"

// How long the disk takes, as Effect metrics. An update takes less than a microsecond, and a commit at least 100.

/** From 0.1 ms to 6.6 s. */
const seconds = Metric.exponentialBoundaries({ start: 0.0001, factor: 2, count: 17 })

const syncs = Metrics.register(
  Metric.histogram("synod_journal_sync_seconds", {
    boundaries: seconds,
    description: "From the write of a batch to the journal until the disk has it."
  })
)
const checkpoints = Metrics.register(
  Metric.histogram("synod_journal_checkpoint_seconds", {
    boundaries: Metric.exponentialBoundaries({ start: 0.001, factor: 4, count: 10 }),
    description: "The time of a checkpoint of the journal."
  })
)
const queued = Metric.gauge("synod_journal_queued_bytes", {
  description: "Bytes that waited for the disk when the last batch was written."
})

/** Starts to measure. Returns how to end it. */
const measure = (metrics: Metrics.Recorder, histogram: typeof syncs): () => void => {
  const start = performance.now()
  return () => metrics.update(histogram, (performance.now() - start) / 1_000)
}

export interface Bounds extends Limits {
  readonly segmentBytes: number
}

interface Batch {
  buffer: Buffer
  view: DataView
  length: number
  first: number
  callbacks: Array<(error?: AppendError) => void>
}

const emptyBatch = (): Batch => {
  const buffer = Buffer.allocUnsafe(65_536)
  return { buffer, view: viewOf(buffer), length: 0, first: 0, callbacks: [] }
}

/**
 * A batch of at most this many frames is acknowledged before the next write starts on the same thread. Doing this for
 * every batch gave a seventh more hand-overs of a contended lock, but a twentieth fewer puts with 256 in flight,
 * because the disk was idle meanwhile.
 */
const shortBatch = 4

/** Commits look for the folder header at most this often, so that a busy journal does not pay for it. */
const headerMillis = 100

/** Calls a callback. If it throws, the other callbacks must still run, so the error becomes an uncaught exception. */
const call = (callback: (error?: AppendError) => void, error: AppendError | undefined): void => {
  try {
    callback(error)
  } catch (defect) {
    queueMicrotask(() => {
      throw defect
    })
  }
}

export class FileJournal {
  /** The Effect that has opened the journal replaces it with the recorder of its own registry. */
  metrics = Metrics.recorder()
  private forming = emptyBatch()
  private flying = emptyBatch()
  private busy = false
  private scheduled = false
  private marking = false
  /** Whether the last write ended with a mark. */
  private isSealed = false
  private readonly segmentFiles: SegmentFiles
  private dead: StorageFailed | StorageClosed | undefined
  private closing: Promise<void> | undefined
  private segments: Array<Segment>
  private active: Active | undefined
  private position: number
  private previous: number
  private last: number
  private durable: number
  private upTo: number
  private checkpointing: Promise<void> = Promise.resolve()
  private waiters: Array<{ readonly sequence: number; readonly done: () => void }> = []
  private idlers: Array<() => void> = []
  /**
   * Bytes of frames appended since the open, including recovered ones, with some points of this curve. Used by `size`.
   */
  private total: number
  private replaced = 0
  private marks: Array<{ readonly sequence: number; readonly total: number }> = []
  private counts = { batches: 0, frames: 0, bytes: 0, checkpoints: 0 }
  /** The last frame at the time when damage was found, until a checkpoint has replaced the files of that time. */
  private damagedAt: number | undefined
  private headerInode: bigint | undefined
  private headerSeenAt = -Infinity

  constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    private known: FolderHeader,
    private readonly bounds: Bounds,
    found: Found,
    active: Active | undefined
  ) {
    this.segmentFiles = new SegmentFiles(files, directory, bounds.segmentBytes)
    this.segments = [...found.segments]
    this.active = active
    this.position = found.position
    this.previous = found.previous
    this.last = found.last
    this.durable = found.last
    this.upTo = found.upTo
    this.total = found.bytes
    this.marks.push({ sequence: found.last, total: found.bytes })
    this.headerInode = this.findHeader()
  }

  append(frame: Frame, onDurable: (error?: AppendError) => void): number {
    const size = frameBytes(frame)
    const refusal = this.refusal(size)
    if (refusal !== undefined) {
      call(onDurable, refusal)
      return 0
    }
    const batch = this.forming
    if (batch.length + size > batch.buffer.length) {
      const usual = Math.min(batch.buffer.length * 2, constants.MAX_LENGTH)
      const grown = Buffer.allocUnsafe(Math.max(usual, batch.length + size))
      batch.buffer.copy(grown, 0, 0, batch.length)
      batch.buffer = grown
      batch.view = viewOf(grown)
    }
    const sequence = ++this.last
    if (batch.length === 0) batch.first = sequence
    this.previous = putFrame(batch.buffer, batch.view, batch.length, size, frame, {
      salt: this.known.salt,
      previous: this.previous,
      sequence,
      batch: batch.first
    })
    batch.length += size
    batch.callbacks.push(onDurable)
    this.schedule()
    return sequence
  }

  async checkpoint(bytes: Uint8Array | Iterable<Uint8Array>, upTo: number): Promise<void> {
    if (this.dead !== undefined) throw this.dead
    if (!Number.isSafeInteger(upTo) || upTo < this.upTo || upTo > this.last) {
      throw new RangeError(`a checkpoint up to ${upTo} is not between ${this.upTo} and ${this.last}`)
    }
    const turn = this.checkpointing.then(() => this.replace(bounded(bytes, this.bounds.maxCheckpointBytes), upTo))
    this.checkpointing = turn.catch(() => undefined)
    return turn
  }

  async *scrub(): AsyncGenerator<number, void> {
    try {
      yield* this.readFiles()
    } catch (error) {
      if (!(error instanceof StorageCorrupt || isLoss(error))) throw error
      this.damagedAt = this.last
      // a segment without capacity takes no further frame and is not reused; the next one also renews the header
      this.segments = this.segments.map((segment) => ({ ...segment, capacity: 0 }))
      throw isLoss(error) ? new StorageCorrupt({ file: this.directory, offset: 0, detail: String(error) }) : error
    }
  }

  private async *readFiles(): AsyncGenerator<number, void> {
    const { directory, files, known: { salt }, upTo } = this
    const refuse = (name: string) =>
      new StorageCorrupt({ file: `${directory}/${name}`, offset: 0, detail: "it is not the file that was written" })
    const header = await readIfThere(files, `${directory}/${headerName}`)
    if ((header && getFolderHeader(header))?.salt !== salt) throw refuse(headerName)
    yield await readCheckpoint(files, directory, salt).then((checkpoint) => {
      if ((checkpoint?.upTo ?? 0) < upTo) throw refuse(checkpointName)
      return checkpoint?.bytes.length ?? 0
    })
    const [segments, durable] = [this.segments.slice(), this.durable]
    for (const [i, segment] of segments.entries()) {
      const next = segments[i + 1]
      try {
        yield* scrubSegment(files, segment, { salt, isActive: !next, last: next ? next.first - 1 : durable })
      } catch (error) {
        if (this.segments.includes(segment)) throw error // otherwise a checkpoint has replaced it meanwhile
      }
    }
  }

  get id(): number {
    return this.known.salt
  }

  isRepairedBy(upTo: number): boolean {
    return this.damagedAt !== undefined && upTo > this.damagedAt
  }

  size(): number {
    return this.total - this.replaced
  }

  stats(): Stats {
    const { batches, bytes, checkpoints, frames } = this.counts
    return {
      batches,
      frames,
      bytes,
      checkpoints,
      lastSequence: this.last,
      durableSequence: this.durable,
      queuedBytes: this.queued(),
      segments: this.segments.length
    }
  }

  /** Flushes and closes the journal. It never fails, because errors of appends were reported to their callers. */
  close(): Promise<void> {
    return this.closing ??= (async () => {
      if (this.last > this.durable) await this.durableAt(this.last)
      this.dead ??= new StorageClosed({ node: this.known.node })
      await this.checkpointing
      while (this.busy) await new Promise<void>((done) => this.idlers.push(done))
      // if a copy has replaced the segment, the header tells the next start whether that copy is complete
      const isWritable = this.dead._tag === "StorageClosed" || this.dead.code === "ESTALE"
      const isOutdated = this.known.durable < this.durable || this.findHeader() !== this.headerInode
      if (isWritable && isOutdated) await this.remember().catch(() => {})
      const { active } = this
      this.active = undefined
      await this.segmentFiles.close()
      if (active !== undefined) await closeActive(this.files, active).catch(() => undefined)
    })()
  }

  private refusal(size: number): AppendError | undefined {
    if (this.dead !== undefined) return this.dead
    if (this.closing !== undefined) return new StorageClosed({ node: this.known.node })
    if (size > this.bounds.maxFrameBytes) {
      return new StorageTooLarge({ what: "frame", bytes: size, limit: this.bounds.maxFrameBytes })
    }
    const queuedBytes = this.queued()
    return queuedBytes + size > this.bounds.maxQueuedBytes
      ? new StorageOverloaded({ queuedBytes, limit: this.bounds.maxQueuedBytes })
      : undefined
  }

  private queued(): number {
    return this.forming.length + this.flying.length
  }

  /** Flushes at the end of the current microtasks, so that appends in a loop form one batch. */
  private schedule(): void {
    if (this.busy || this.scheduled) return
    this.scheduled = true
    queueMicrotask(() => {
      this.scheduled = false
      this.flush()
    })
  }

  private flush(): void {
    if (this.busy || this.dead !== undefined || this.forming.length === 0) return
    this.busy = true
    const batch = this.forming
    this.forming = this.flying
    this.flying = batch
    const segment = this.segments.at(-1)
    if (segment !== undefined && this.active !== undefined && this.position + batch.length <= segment.capacity) {
      this.write(this.active, segment.path)
    } else {
      this.roll(batch).then(
        ({ active, path }) => this.write(active, path),
        (error: unknown) => this.broke("the creation of a segment", this.directory, error)
      )
    }
  }

  private write({ frames }: Active, path: string): void {
    const batch = this.flying
    const length = batch.length + this.seal(batch)
    this.metrics.update(queued, this.queued())
    const synced = measure(this.metrics, syncs)
    writeAll(this.files.commit, frames, batch.buffer, length, this.position, (error) => {
      synced()
      if (error !== null) return this.broke("the write", path, error)
      if (!this.missesHeader()) return this.committed()
      // No start opens a journal without its header. The commit has just shown that the folder is still this journal's.
      this.remember().then(
        () => this.committed(),
        (cause: unknown) => this.broke("the write", `${this.directory}/${headerName}`, cause)
      )
    })
  }

  private findHeader(): bigint | undefined {
    return this.files.inodeOf?.(`${this.directory}/${headerName}`)
  }

  /** True if a look is due, and shows that another program has deleted or replaced the folder header. */
  private missesHeader(): boolean {
    const now = performance.now()
    if (now - this.headerSeenAt < headerMillis) return false
    this.headerSeenAt = now
    return this.findHeader() !== this.headerInode
  }

  /**
   * Adds a mark to the write if both fit into one sector, because the disk then writes both or none. Returns the length
   * of the mark, or 0.
   */
  private seal({ buffer, callbacks, first, length }: Batch): number {
    const end = this.position + length + markBytes
    const fits = end <= this.segments.at(-1)!.capacity // a write always goes to a segment
    this.isSealed = fits && Math.floor(this.position / sectorBytes) === Math.floor((end - 1) / sectorBytes)
    if (this.isSealed) buffer.set(putMark(this.known.salt, first + callbacks.length - 1), length)
    return this.isSealed ? markBytes : 0
  }

  private committed(): void {
    if (this.dead !== undefined) return this.rest()
    const batch = this.flying
    const callbacks = batch.callbacks
    this.position += batch.length
    this.durable = batch.first + callbacks.length - 1
    this.counts.batches++
    this.counts.frames += callbacks.length
    this.counts.bytes += batch.length
    this.total += batch.length
    const mark = this.marks.at(-1)
    if (mark === undefined || this.total - mark.total >= this.bounds.segmentBytes / 64) {
      this.marks.push({ sequence: this.durable, total: this.total })
    }
    batch.callbacks = []
    batch.length = 0
    const segment = this.segments.at(-1)
    // before the flush: a flush that starts a new segment uses the prepared file, which must not be prepared again
    // meanwhile
    if (!this.segmentFiles.isPrepared && segment !== undefined && this.position * 2 > segment.capacity) {
      this.segmentFiles.prepare(segment.index + 1)
    }
    this.rest()
    const isShort = callbacks.length <= shortBatch
    if (!isShort) this.flush()
    for (const callback of callbacks) call(callback, undefined)
    this.wake()
    if (isShort) this.flush()
    if (!this.busy && !this.marking && !this.isSealed) {
      this.marking = true
      setImmediate(() => setImmediate(this.mark)) // after everything that the callbacks send
    }
  }

  /**
   * Writes a mark after the last frame if nothing was appended meanwhile. It is not synced, because it protects against
   * a crash of the process, not of the host.
   */
  private readonly mark = (): void => {
    this.marking = false
    const { active } = this
    const segment = this.segments.at(-1)
    if (this.busy || this.dead !== undefined || this.closing !== undefined || this.forming.length > 0) return
    if (segment === undefined || active === undefined || this.position + markBytes > segment.capacity) return
    this.busy = true
    const bytes = putMark(this.known.salt, this.durable)
    writeAll(this.files.write, active.marks, bytes, bytes.length, this.position, (error) => {
      if (error !== null) return this.broke("the write", segment.path, error)
      this.rest()
      this.flush()
    })
  }

  /** Records in the folder header how far the journal goes. */
  private async remember(): Promise<void> {
    this.known = { ...this.known, segment: this.segments.at(-1)?.index ?? 0, durable: this.durable }
    await replaceFile(this.files, this.directory, headerName, putFolderHeader(this.known))
    this.headerInode = this.findHeader()
  }

  /** The file is no longer in use and may be closed. */
  private rest(): void {
    this.busy = false
    const idlers = this.idlers
    this.idlers = []
    for (const done of idlers) done()
  }

  private broke(operation: string, file: string, cause: unknown): void {
    this.rest()
    this.fail(operation, file, cause)
  }

  private fail(operation: string, file: string, cause: unknown): void {
    if (this.dead !== undefined) return
    const failure = new StorageFailed({ operation, file, code: codeOf(cause), cause })
    this.dead = failure
    const pending = [...this.flying.callbacks, ...this.forming.callbacks]
    this.flying = emptyBatch()
    this.forming = emptyBatch()
    for (const callback of pending) call(callback, failure)
    this.wake()
  }

  private wake(): void {
    const due = this.waiters.filter((waiter) => this.dead !== undefined || waiter.sequence <= this.durable)
    if (due.length === 0) return
    this.waiters = this.waiters.filter((waiter) => !due.includes(waiter))
    for (const waiter of due) waiter.done()
  }

  private durableAt(sequence: number): Promise<void> {
    if (this.dead !== undefined || sequence <= this.durable) return Promise.resolve()
    return new Promise((done) => this.waiters.push({ sequence, done }))
  }

  private async roll(batch: Batch): Promise<{ readonly active: Active; readonly path: string }> {
    const segment = await this.segmentFiles.make({
      salt: this.known.salt,
      index: (this.segments.at(-1)?.index ?? 0) + 1,
      first: batch.first,
      // The first frame refers to the one before it, so the new segment continues the same chain.
      previous: batch.buffer.readUInt32LE(12)
    }, segmentHeaderBytes + batch.length)
    const old = this.active
    const active = await openActive(this.files, segment.path)
    this.active = active
    if (old !== undefined) await closeActive(this.files, old)
    this.segments.push(segment)
    await this.remember()
    this.position = segmentHeaderBytes
    return { active, path: segment.path }
  }

  private async replace(pieces: Iterator<Uint8Array>, upTo: number): Promise<void> {
    await this.durableAt(upTo)
    if (this.dead !== undefined) throw this.dead
    if (upTo < this.upTo) return
    try {
      const written = measure(this.metrics, checkpoints)
      await writeCheckpoint(this.files, this.directory, { salt: this.known.salt, upTo }, pieces)
      written()
      this.upTo = upTo
      this.counts.checkpoints++
      let mark = this.marks[0]
      while (mark !== undefined && mark.sequence <= upTo) {
        this.replaced = mark.total
        this.marks.shift()
        mark = this.marks[0]
      }
      if (upTo === this.last) this.replaced = this.total
      let obsolete = 0
      while ((this.segments[obsolete + 1]?.first ?? Infinity) <= upTo + 1) obsolete++
      await this.segmentFiles.retire(this.segments.splice(0, obsolete))
      if (this.isRepairedBy(upTo)) this.damagedAt = undefined
    } catch (error) {
      this.damagedAt = undefined // the next search asks for another attempt
      if (error instanceof CheckpointRefused) throw error.cause
      this.fail("the checkpoint", `${this.directory}/${checkpointName}`, error)
      throw this.dead
    }
  }
}
