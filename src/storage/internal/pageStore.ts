/** The public face of a store of pages, over files or memory. */
import * as Effect from "effect/Effect"
import type { Buffer } from "node:buffer"
import { type Page, PageLost, type PageName, type PageReader } from "../../core/Pages.js"
import type { Pages, PagesError, PageStats } from "../Pages.js"
import type { StorageCorrupt } from "../StorageError.js"
import { StorageClosed, StorageFailed } from "../StorageError.js"
import { pageOf } from "./PageFormat.js"
import type { Scrub } from "./Salvage.js"

/** What a store does with the content of pages. Promises fail with `PagesError` or `PageLost`. */
export interface PageStore {
  readonly has: (name: PageName) => boolean
  readonly sizeOf: (name: PageName) => number
  readonly hold: () => () => void
  readonly read: (name: PageName) => Buffer
  readonly readUnchecked: (name: PageName) => Page
  /** Absent if reads never wait. */
  readonly preload?: (names: ReadonlyArray<PageName>, bytes: number) => Promise<void>
  readonly write: (page: Page) => PageName
  readonly room: () => Promise<void>
  readonly flush: () => Promise<void>
  /** `roots` is called when the search begins. */
  readonly retain: (roots: () => ReadonlyArray<PageName>) => Promise<void>
  readonly stats: () => PageStats
  /** See `Salvage`. */
  readonly scrub: Scrub
  readonly unreadable?: () => StorageCorrupt | undefined
  onDamage: ((error: PageLost) => void) | undefined
  readonly setAside: (checksPages: boolean) => Promise<ReadonlyArray<string>>
  readonly orphan: (name: PageName) => Buffer | undefined
}

const isPagesError = (error: unknown): error is PagesError =>
  error instanceof StorageFailed || error instanceof StorageClosed

const waiting = <A>(work: () => Promise<A>): Effect.Effect<A, PagesError> =>
  Effect.catch(
    Effect.tryPromise({ try: work, catch: (error) => error }),
    (error) => isPagesError(error) ? Effect.fail(error) : Effect.die(error)
  )

export const pagesOf = (store: PageStore): Pages => {
  /** The readers that may still be used, with their roots. */
  const readers = new Map<WeakRef<PageReader["read"]>, PageName>()
  const rootsRead = (): ReadonlyArray<PageName> => {
    for (const reader of readers.keys()) if (reader.deref() === undefined) readers.delete(reader)
    return [...readers.values()].filter((root) => store.has(root))
  }
  /** The roots of the last call of `retain`. */
  let retained: ReadonlyArray<PageName> = []
  const read: PageReader["read"] = (name) => pageOf(store.read(name))
  return {
    read,
    readUnchecked: (name) => store.readUnchecked(name),
    preload: (names, bytes) =>
      store.preload === undefined ? Effect.void : Effect.promise(async () => store.preload?.(names, bytes)),
    write: (page) => store.write(page),
    has: (name) => store.has(name),
    sizeOf: (name) => store.sizeOf(name),
    hold: () => store.hold(),
    room: waiting(() => store.room()),
    flush: waiting(() => store.flush()),
    readerOf: (root) => {
      const own: PageReader["read"] = (name) => read(name)
      readers.set(new WeakRef(own), root)
      return { read: own }
    },
    retain: (roots) =>
      Effect.catch(
        Effect.tryPromise({
          try: () => {
            retained = roots
            return store.retain(() => [...retained, ...rootsRead()])
          },
          catch: (error) => error
        }),
        (error) => isPagesError(error) || error instanceof PageLost ? Effect.fail(error) : Effect.die(error)
      ),
    stats: () => store.stats(),
    salvage: {
      scrub: () => store.scrub(),
      unreadable: () => store.unreadable?.(),
      onDamage: (listener) => {
        store.onDamage = listener
      },
      setAside: (checksPages) => waiting(() => store.setAside(checksPages)),
      orphan: (name) => {
        const content = store.orphan(name)
        return content && pageOf(content)
      }
    }
  }
}
