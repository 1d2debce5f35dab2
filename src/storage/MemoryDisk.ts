/**
 * An in-memory disk for tests and demonstrations. Journals survive when they are closed and opened again, and a
 * simulated crash loses unsynced frames.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Choice } from "../core/Choice.js"
import type { NodeId } from "../core/NodeId.js"
import * as Microtask from "../fibers/Microtask.js"
import { bounded, joined } from "./internal/Checkpoint.js"
import { frameBytes } from "./internal/Format.js"
import { limitsOf } from "./internal/limits.js"
import { type DurablePages, MemoryPages } from "./internal/MemoryPages.js"
import { pagesOf } from "./internal/pageStore.js"
import type { Frame, Journal, StorageService } from "./internal/types.js"
import {
  type AppendError,
  type CheckpointError,
  type OpenError,
  StorageClosed,
  StorageCorrupt,
  StorageForeign,
  StorageLocked,
  StorageOverloaded,
  StorageTooLarge
} from "./StorageError.js"

/**
 * Options of a memory disk.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /**
   * When frames become durable: `auto` at the end of the current microtasks, `manual` when `sync` is called. A
   * function is called when a write waits, and decides when to call its argument. Defaults to `auto`.
   */
  readonly sync?: "auto" | "manual" | ((sync: () => void) => void)
  /** Maximum frame size in bytes. Defaults to 8 MiB. */
  readonly maxFrameBytes?: number
  /** Maximum number of bytes that may wait for a sync. Defaults to 64 MiB. */
  readonly maxQueuedBytes?: number
  /** Maximum checkpoint size in bytes. Defaults to the size of Node's largest buffer. */
  readonly maxCheckpointBytes?: number
}

/**
 * The disk, with functions to simulate faults.
 *
 * @since 0.1.0
 * @category models
 */
export interface MemoryDisk {
  readonly storage: StorageService
  /** Makes everything that the node has appended durable. */
  readonly sync: (node: NodeId) => void
  /**
   * Closes the node's open journals as in a crash. Of the unsynced frames of each journal, only the first `keep`
   * survive, without an acknowledgement. Defaults to 0. Of the pages that were not flushed, those survive for which
   * `keepsPage` returns true. It gets their numbers in the order in which they were written. Defaults to none.
   */
  readonly crash: (node: NodeId, keep?: number, keepsPage?: (page: number) => boolean) => void
  /**
   * Damages one page of a node whose journals are closed, or one journal if it has no pages. A read of that page throws
   * `PageLost`, and that journal fails to open with `StorageCorrupt`. Returns undefined if the node has no data.
   *
   * @since 0.3.0
   */
  readonly damage: (node: NodeId, choice: Choice) => "page" | "journal" | undefined
  /**
   * Copies what is durable. Returns a function that puts the copy back, once, while all journals are closed.
   *
   * @internal
   */
  readonly copy: () => () => void
  /**
   * Creates another disk with a copy of what is durable.
   *
   * @internal
   */
  readonly clone: (options: Options) => MemoryDisk
}

interface Pending {
  readonly frame: Frame
  readonly bytes: number
  readonly done: (error?: AppendError) => void
}

interface Disk {
  readonly cluster: string
  incarnation: number
  checkpoint: Uint8Array | undefined
  upTo: number
  frames: Array<{ readonly frame: Frame; readonly bytes: number }>
  readonly pages: DurablePages
  open: OpenDisk | undefined
  isDamaged: boolean
}

interface OpenDisk {
  readonly sync: () => void
  readonly stop: (keep: number, keepsPage?: (page: number) => boolean) => void
}

/**
 * Creates an empty disk.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { MemoryDisk, NodeId } from "synod"
 *
 * const node = NodeId.make("a")
 * const disk = MemoryDisk.make({ sync: "manual" })
 * const open = disk.storage.open({ node, cluster: "test" })
 * const program = Effect.gen(function*() {
 *   const journal = yield* open
 *   journal.unsafeAppend([new Uint8Array([1])], () => {})
 *   disk.sync(node)
 *   journal.unsafeAppend([new Uint8Array([2])], () => {})
 *   disk.crash(node)
 *   return (yield* open).recovered.frames // [[Uint8Array [1]]]: the second frame was not synced
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (options: Options = {}): MemoryDisk => holding(new Map(), options)

const holding = (disks: Map<NodeId, Map<string | undefined, Disk>>, options: Options): MemoryDisk => {
  const openOf = (node: NodeId) =>
    [...disks.get(node)?.values() ?? []].flatMap(({ open }) => open === undefined ? [] : [open])
  return {
    storage: {
      journals: (node, except) =>
        Effect.sync(() =>
          [...disks.get(node)?.keys() ?? []].flatMap((name) =>
            name === undefined || except.includes(name) ? [] : [name]
          )
        ),
      limits: limitsOf(options),
      open: ({ cluster, journal, node }) =>
        Effect.map(
          Effect.acquireRelease(
            Effect.suspend((): Effect.Effect<ReturnType<typeof openDisk>, OpenError> => {
              const journals = disks.get(node) ?? new Map<string | undefined, Disk>()
              const disk = journals.get(journal) ??
                {
                  cluster,
                  incarnation: 0,
                  checkpoint: undefined,
                  upTo: 0,
                  frames: [],
                  pages: new Map(),
                  open: undefined,
                  isDamaged: false
                }
              const file = journal === undefined ? `memory:${node}` : `memory:${node}/${journal}`
              if (disk.open !== undefined) return Effect.fail(new StorageLocked({ file, pid: 0 }))
              if (disk.isDamaged) return Effect.fail(new StorageCorrupt({ file, offset: 0, detail: "injected damage" }))
              if (disk.cluster !== cluster) {
                return Effect.fail(
                  new StorageForeign({
                    file,
                    expected: { cluster, node, version: 1 },
                    found: { cluster: disk.cluster, node, version: 1 }
                  })
                )
              }
              disks.set(node, journals.set(journal, disk))
              disk.incarnation++
              return Effect.succeed(openDisk(disk, node, options))
            }),
            ({ close }) => Effect.sync(close)
          ),
          ({ journal }) => journal
        )
    },
    sync: (node) => openOf(node).forEach((journal) => journal.sync()),
    crash: (node, keep = 0, keepsPage = () => false) =>
      openOf(node).forEach((journal) => journal.stop(keep, keepsPage)),
    damage: (node, choice) => damage([...disks.get(node)?.values() ?? []], choice),
    copy: () => {
      const copies = [...disks].map(([node, journals]) => [node, copyOf(journals)] as const)
      return () => {
        disks.clear()
        for (const [node, journals] of copies) disks.set(node, journals)
      }
    },
    clone: (given) => holding(new Map(Array.from(disks, ([node, journals]) => [node, copyOf(journals)])), given)
  }
}

const copyOf = (journals: Map<string | undefined, Disk>): typeof journals =>
  new Map(
    Array.from(
      journals,
      ([name, disk]) => [name, { ...disk, frames: [...disk.frames], pages: new Map(disk.pages), open: undefined }]
    )
  )

const damage = (disks: ReadonlyArray<Disk>, choice: Choice): ReturnType<MemoryDisk["damage"]> => {
  const all = disks.flatMap(({ pages }) => [...pages].map(([name, page]) => ({ name, page, pages })))
  if (all.length > 0) {
    const { name, page, pages } = all[choice.below(all.length, "page")]!
    const content = Buffer.from(page.content)
    content[content.length - 1]!++
    pages.set(name, { ...page, content })
    return "page"
  }
  const disk = disks[choice.below(disks.length, "journal")]
  if (disk === undefined) return undefined
  disk.isDamaged = true
  return "journal"
}

const openDisk = (
  disk: Disk,
  node: NodeId,
  options: Options
): { readonly journal: Journal; readonly close: () => void } => {
  const open = new MemoryJournal(disk, node, options)
  disk.open = open
  return {
    journal: open.journal,
    close: () => {
      open.syncFrames()
      open.stop(0)
    }
  }
}

/** An open journal. Its frames wait in memory until they are synchronised, and are then on the disk. */
class MemoryJournal implements OpenDisk {
  private readonly counts = { batches: 0, frames: 0, bytes: 0, checkpoints: 0 }
  private readonly closed: StorageClosed
  private readonly limits: ReturnType<typeof limitsOf>
  private readonly pages: MemoryPages
  private pending: Array<Pending> = []
  private queuedBytes = 0
  private isScheduled = false
  private isClosed = false
  /** Checkpoints that wait until their frames are durable. */
  private waiters: Array<{ readonly upTo: number; readonly done: () => void }> = []

  constructor(private readonly disk: Disk, node: NodeId, private readonly options: Options) {
    this.closed = new StorageClosed({ node })
    this.limits = limitsOf(options)
    const { sync } = options
    this.pages = new MemoryPages(
      disk.pages,
      node,
      sync === "manual" ? () => {} : typeof sync === "function" ? sync : undefined
    )
  }

  get journal(): Journal {
    const { disk } = this
    return {
      recovered: {
        checkpoint: disk.checkpoint,
        checkpointUpTo: disk.upTo,
        frames: disk.frames.map(({ frame }) => frame),
        incarnation: disk.incarnation
      },
      unsafeAppend: (frame, done) => this.append(frame, done),
      append: (frame) =>
        Microtask.callback((resume) => {
          this.append(frame, (error) => resume(error === undefined ? Effect.void : Effect.fail(error)))
        }),
      checkpoint: (bytes, upTo) => Effect.suspend(() => this.checkpoint(bytes, upTo)),
      pages: Effect.succeed(pagesOf(this.pages)),
      size: () => disk.frames.reduce((sum, { bytes }) => sum + bytes, 0),
      stats: () => ({
        ...this.counts,
        lastSequence: this.durable + this.pending.length,
        durableSequence: this.durable,
        queuedBytes: this.queuedBytes,
        segments: 1
      })
    }
  }

  /** The number of the last durable frame. */
  private get durable(): number {
    return this.disk.upTo + this.disk.frames.length
  }

  sync(): void {
    this.pages.sync()
    this.syncFrames()
  }

  syncFrames(): void {
    if (this.isClosed || this.pending.length === 0) return
    const kept = this.keepFrames(this.pending.length)
    this.counts.batches++
    this.counts.frames += kept.length
    this.counts.bytes += this.queuedBytes
    this.queuedBytes = 0
    for (const { done } of kept) done()
    this.wake()
  }

  stop(keep: number, keepsPage: Parameters<OpenDisk["stop"]>[1] = () => false): void {
    if (this.isClosed) return
    this.isClosed = true
    this.pages.stop(keepsPage)
    this.disk.open = undefined
    const unheard = this.pending
    this.keepFrames(keep)
    this.pending = []
    for (const { done } of unheard) done(this.closed)
    this.wake()
  }

  private keepFrames(count: number): ReadonlyArray<Pending> {
    const kept = this.pending.slice(0, count)
    for (const { bytes, frame } of kept) this.disk.frames.push({ frame, bytes })
    this.pending = this.pending.slice(count)
    return kept
  }

  private wake(): void {
    const due = this.waiters.filter((waiter) => this.isClosed || waiter.upTo <= this.durable)
    this.waiters = this.waiters.filter((waiter) => !due.includes(waiter))
    for (const waiter of due) waiter.done()
  }

  private append(frame: Frame, done: (error?: AppendError) => void): number {
    const { closed, limits: { maxFrameBytes, maxQueuedBytes }, queuedBytes } = this
    const bytes = frameBytes(frame)
    const refusal = this.isClosed
      ? closed
      : bytes > maxFrameBytes
      ? new StorageTooLarge({ what: "frame", bytes, limit: maxFrameBytes })
      : queuedBytes + bytes > maxQueuedBytes
      ? new StorageOverloaded({ queuedBytes, limit: maxQueuedBytes })
      : undefined
    if (refusal !== undefined) {
      done(refusal)
      return 0
    }
    this.pending.push({ frame: frame.map((record) => record.slice()), bytes, done })
    this.queuedBytes += bytes
    const { sync } = this.options
    if (sync !== "manual" && !this.isScheduled) {
      this.isScheduled = true
      const schedule = typeof sync === "function" ? sync : queueMicrotask
      schedule(() => {
        this.isScheduled = false
        this.syncFrames()
      })
    }
    return this.durable + this.pending.length
  }

  private checkpoint(bytes: Parameters<Journal["checkpoint"]>[0], upTo: number): Effect.Effect<void, CheckpointError> {
    if (this.isClosed) return Effect.fail(this.closed)
    if (!Number.isSafeInteger(upTo) || upTo < this.disk.upTo || upTo > this.durable + this.pending.length) {
      return Effect.die(new RangeError(`a checkpoint up to ${upTo} is outside the journal`))
    }
    let copy: Uint8Array
    try {
      copy = joined(bounded(bytes, this.limits.maxCheckpointBytes))
    } catch (error) {
      return error instanceof StorageTooLarge ? Effect.fail(error) : Effect.die(error)
    }
    const replacing = Effect.suspend(() => this.replace(copy, upTo))
    if (upTo <= this.durable) return replacing
    return Effect.andThen(
      Microtask.callback<void>((resume) => {
        this.waiters.push({ upTo, done: () => resume(Effect.void) })
        this.wake() // Effect may have run other fibers in between
      }),
      replacing
    )
  }

  /** Replaces the frames up to a number by a checkpoint. */
  private replace(bytes: Uint8Array, upTo: number): Effect.Effect<void, CheckpointError> {
    const { disk } = this
    if (this.isClosed) return Effect.fail(this.closed)
    if (upTo >= disk.upTo) {
      disk.frames = disk.frames.slice(upTo - disk.upTo)
      disk.upTo = upTo
      disk.checkpoint = bytes
      this.counts.checkpoints++
    }
    return Effect.void
  }
}
