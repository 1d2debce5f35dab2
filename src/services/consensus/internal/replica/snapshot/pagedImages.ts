/**
 * Images that are too large for one array. They are written into the pages of the journal, and the snapshot of the
 * protocol holds only a reference to them. So an image costs what has changed since the last one.
 *
 * ```
 * SnapshotDue --> write pages, flush --> SnapshotMade{reference} --> SnapshotKept --> delete the pages of earlier images
 * ```
 * A crash in between loses nothing: the journal names an image only after its pages are durable, and the pages of the
 * earlier image are deleted only after the journal names the later one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { PageName, PageWriter } from "../../../../../core/Pages.js"
import { PageLost } from "../../../../../core/Pages.js"
import type { Codec } from "../../../../../network/Codec.js"
import { Reader, Writer } from "../../../../../network/Codec.js"
import { fromPages, toPages } from "../../../../../network/Paging.js"
import { digesting } from "../../../../../protocols/replication/Images.js"
import type { Pages, PagesError } from "../../../../../storage/Pages.js"
import type { Journal } from "../../../../../storage/Storage.js"
import type { OpenError } from "../../../../../storage/StorageError.js"
import type { Making } from "./writer.js"
import { bytesOf } from "./writer.js"

/** The content of a snapshot whose image is in pages. */
export interface Reference {
  readonly root: PageName
  /** Size of the image in bytes. */
  readonly size: number
  /** The number of bytes of commands that are applied before the next image is worth its cost. */
  readonly cost: number
  /** The Schemas under which the image was written (`Layout.text`). */
  readonly schemas: string
}

/** No image starts with these bytes, because an integer never has eight continuing bytes. */
const head = new Uint8Array(8).fill(255)

const format = 1

const costAt = head.length + 1

export const isReference = (data: Uint8Array): boolean => head.every((byte, i) => data[i] === byte)

export const writeReference = ({ cost, root, schemas, size }: Reference): Uint8Array => {
  const writer = new Writer()
  writer.raw(head)
  writer.u8(format)
  writer.f64(cost)
  writer.f64(size)
  writer.string(root)
  writer.string(schemas)
  return writer.finish()
}

/** Returns `undefined` for an image that is not in pages. */
export const readReference = (data: Uint8Array): Reference | undefined => {
  if (!isReference(data)) return undefined
  const reader = new Reader(data, head.length)
  if (reader.u8() !== format) return reader.fail("a reference to pages of a later release")
  return { cost: reader.f64(), size: reader.f64(), root: reader.string(), schemas: reader.string() }
}

/** Returns the number of bytes of commands that are applied before the next image is worth its cost. */
export const costOf = (data: Uint8Array): number =>
  isReference(data) ? new DataView(data.buffer, data.byteOffset).getFloat64(costAt) : data.length

/** Reads an image by a codec. */
export type Decode<A> = (codec: Codec<A>) => A

/** Calls `decode` with the codec for images that were written under these Schemas. */
export type ReadUnder<A> = (schemas: string, decode: Decode<A>) => A

/** Returns the size of the image that a snapshot holds, in bytes. */
export const sizeOf = (data: Uint8Array): number => readReference(data)?.size ?? data.length

/** An image, and what to do after the protocol has taken it. */
export interface Made {
  readonly data: Uint8Array
  /** The size of the image in bytes. */
  readonly size: number
  /** Ends the protection of its pages. */
  readonly release: () => void
  /**
   * Removes the state from memory until at most `keep` bytes of it remain. `undefined` if the image is not in pages.
   */
  readonly unload?: ((keep: number) => Iterable<void>) | undefined
}

/** The number of steps of `unload` between two pauses. They take a few milliseconds. */
const unloadSteps = 8
const pauseMillis = 8

const inSlices = (steps: Iterator<void>): Effect.Effect<void> =>
  Effect.suspend(() => {
    for (let i = 0; i < unloadSteps; i++) if (steps.next().done === true) return Effect.void
    return Effect.delay(inSlices(steps), pauseMillis)
  })

/**
 * The digest of a larger image is computed in slices, before a member needs the image. The protocol sends it with the
 * first part.
 */
const digestedAtOnce = 1_048_576

/** The number of bytes that are written before the free space of the disk is checked. */
const roomBytes = 1_048_576

export class PagedImages {
  /** The pages of the current journal. `undefined` if the storage has none. */
  pages: Pages | undefined
  /** The latest known snapshot. `undefined` if it is not in pages. */
  private current: Reference | undefined

  /**
   * Images that are larger than `threshold` bytes are written into pages. Without it no image is. After such an image
   * at most `loadedBytes` of the state remain in memory. By default there is no limit.
   */
  constructor(readonly threshold = Infinity, private readonly loadedBytes = Infinity) {}

  /** Opens the pages of a journal, before any of its records is read. */
  readonly open = ({ pages }: Journal): Effect.Effect<void, OpenError, Scope.Scope> =>
    pages === undefined ? Effect.void : Effect.acquireRelease(
      Effect.map(pages, (opened) => {
        this.pages = opened
      }),
      () =>
        Effect.sync(() => {
          this.pages = undefined
        })
    )

  /** Reads the image of a snapshot, if it is in pages. Parts of the image may be read later. */
  read<A>(data: Uint8Array, readUnder: ReadUnder<A>): { readonly image: A; readonly size: number } | undefined {
    const reference = this.current = readReference(data)
    if (reference !== undefined) return this.imageOf(reference, readUnder)
    if (data.length > digestedAtOnce) { for (const _ of digesting(data)) continue // the node serves nobody yet
     }
    return undefined
  }

  /** Reads the image of a reference. */
  imageOf<A>(
    { root, schemas, size }: Reference,
    readUnder: ReadUnder<A>
  ): { readonly image: A; readonly size: number } {
    const { pages } = this
    if (pages === undefined) throw new PageLost(root, "the storage has no pages")
    const reader = pages.readerOf(root)
    return { image: readUnder(schemas, (codec) => fromPages(codec, root, reader)), size }
  }

  /** Makes an image: as bytes if it is small or pages are not allowed, and otherwise in pages. */
  *make<A>(
    codec: Codec<A> & Required<Pick<Codec<A>, "steps">>,
    image: A,
    schemas: string,
    { expected, isAllowed }: { readonly expected: number; readonly isAllowed: boolean }
  ): Making<Made> {
    const { current, pages, threshold } = this
    const mayPage = pages !== undefined && (current !== undefined || isAllowed)
    if (!mayPage || current === undefined || expected <= threshold) {
      const data = yield* bytesOf((writer) => codec.steps(image, writer), mayPage ? threshold : Infinity)
      if (data !== undefined) {
        if (data.length > digestedAtOnce) yield* digesting(data)
        return { data, size: data.length, release: () => {} }
      }
    }
    return yield* write(pages!, codec, image, schemas) // `mayPage` is true
  }

  /**
   * The protocol has made this snapshot durable. Deletes the pages that only earlier snapshots need. Parts of the state
   * that are not loaded yet are read from the pages of this snapshot from now on.
   */
  kept({ data, release, unload }: Made): Effect.Effect<void, PagesError | PageLost> {
    return Effect.suspend(() => {
      const { pages } = this
      this.current = readReference(data)
      const roots = this.current === undefined ? [] : [this.current.root]
      return pages === undefined || (roots.length === 0 && pages.stats().pages === 0)
        ? Effect.void
        : Effect.andThen(
          unload === undefined ? Effect.void : inSlices(unload(this.loadedBytes)[Symbol.iterator]()),
          pages.retain(roots)
        )
    }).pipe(Effect.ensuring(Effect.sync(release)))
  }
}

function* write<A>(pages: Pages, codec: Codec<A>, image: A, schemas: string): Making<Made> {
  const release = pages.hold()
  const before = pages.stats().writtenBytes
  let isMade = false
  let handed = 0
  const writer: PageWriter = {
    has: pages.has,
    write: (page) => {
      handed += page.bytes.length
      return pages.write(page)
    }
  }
  try {
    const steps = toPages(codec, image, writer)
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) {
      if (handed < roomBytes) yield
      else {
        handed = 0
        yield pages.room
      }
    }
    const root = step.value
    const size = pages.sizeOf(root)
    // An image costs at most twice as much as the log. With the factor 1, the distance between two images of which a
    // constant part of the log is new would never become shorter again.
    const cost = Math.floor((pages.stats().writtenBytes - before) / 2)
    yield pages.flush
    isMade = true
    const unload = codec.paged?.unload
    return {
      data: writeReference({ root, size, cost, schemas }),
      size,
      release,
      unload: unload && ((keep) => unload(image, pages.readerOf(root), keep))
    }
  } finally {
    if (!isMade) release()
  }
}
