/** Pages on a memory disk. */
import type { Buffer } from "node:buffer"
import { type Page, PageLost, type PageName } from "../../core/Pages.js"
import type { PageStats } from "../Pages.js"
import { StorageClosed } from "../StorageError.js"
import { contentOf, nameOf, pageOf } from "./PageFormat.js"
import { type Indexed, PageIndex } from "./PageIndex.js"
import type { PageStore } from "./pageStore.js"

interface Stored extends Indexed {
  readonly content: Buffer
}

/** The pages that survive a crash. */
export type DurablePages = Map<PageName, Pick<Stored, "children" | "content" | "total">>

export class MemoryPages implements PageStore {
  private readonly index = new PageIndex<Stored>(({ content }) => {
    this.bytes -= content.length
  })
  onDamage: ((error: PageLost) => void) | undefined
  private bytes = 0
  private writtenBytes = 0
  private unsynced: Array<PageName> = []
  private waiting: Array<(error?: StorageClosed) => void> = []
  private closed: StorageClosed | undefined

  /** `schedule` decides when a flush syncs. Defaults to the next microtask. */
  constructor(
    private readonly disk: DurablePages,
    private readonly node: string,
    private readonly schedule?: (sync: () => void) => void
  ) {
    for (const [name, { children, content, total }] of disk) {
      this.bytes += content.length
      this.index.recover(name, { children, content, total, round: 0 })
    }
    for (const _ of this.index.complete()) continue
  }

  readonly has = (name: PageName): boolean => this.index.has(name)
  readonly sizeOf = (name: PageName): number => this.index.find(name)?.total ?? 0
  readonly hold = (): () => void => this.index.hold()

  readonly read = (name: PageName): Buffer => {
    const entry = this.index.find(name)
    if (entry !== undefined && nameOf(entry.content) === name) return entry.content
    const error = new PageLost(name, `it is ${entry ? "damaged" : "not"} on the memory disk of ${this.node}`)
    if (this.closed === undefined) this.onDamage?.(error)
    throw error
  }

  readonly readUnchecked = (name: PageName): Page => pageOf(this.index.find(name)?.content ?? this.read(name))

  readonly orphan = (name: PageName): Buffer | undefined => {
    const content = this.index.orphans.get(name)?.content
    return content !== undefined && nameOf(content) === name ? content : undefined
  }

  async *scrub(): AsyncGenerator<number, void> {
    for (const name of this.index.names()) yield this.read(name).length
  }

  /** A memory disk has no files to keep. */
  readonly setAside = async (checksPages: boolean): Promise<ReadonlyArray<string>> => {
    for (const [name, { content }] of checksPages ? this.disk : []) {
      if (nameOf(content) === name) continue
      this.index.discard(name)
      this.disk.delete(name)
    }
    for (const _ of this.index.complete()) continue
    return []
  }

  readonly write = (page: Page): PageName => {
    const { children } = page
    const content = contentOf(page)
    const name = nameOf(content)
    if (this.closed !== undefined || this.index.has(name)) return name
    this.index.add(name, { content, children, total: this.index.totalOf(content.length, children), round: 0 })
    this.unsynced.push(name)
    this.bytes += content.length
    this.writtenBytes += content.length
    return name
  }

  readonly room = (): Promise<void> => this.closed === undefined ? Promise.resolve() : Promise.reject(this.closed)

  readonly flush = (): Promise<void> =>
    new Promise((resolve, reject) => {
      this.waiting.push((error) => error === undefined ? resolve() : reject(error))
      const schedule = (this.closed === undefined ? this.schedule : undefined) ?? queueMicrotask
      schedule(() => this.sync())
    })

  readonly retain = async (roots: () => ReadonlyArray<PageName>): Promise<void> => {
    if (this.closed !== undefined) throw this.closed
    const deleting = this.index.retain(roots())
    let step = deleting.next()
    while (step.done !== true) step = deleting.next()
    if (step.value !== undefined) throw new PageLost(step.value, "it is a root, and does not exist")
    for (const name of this.disk.keys()) if (this.index.find(name) === undefined) this.disk.delete(name)
  }

  readonly stats = (): PageStats => ({
    pages: this.index.size,
    bytes: this.bytes,
    usedBytes: this.bytes,
    writtenBytes: this.writtenBytes
  })

  sync(): void {
    if (this.closed === undefined) this.keep(() => true)
    const waiting = this.waiting
    this.waiting = []
    for (const done of waiting) done(this.closed)
  }

  /** Of the pages that were not flushed, those for which `keeps` returns true survive. */
  stop(keeps: (page: number) => boolean): void {
    if (this.closed !== undefined) return
    this.keep(keeps)
    this.closed = new StorageClosed({ node: this.node })
    this.sync()
  }

  private keep(keeps: (page: number) => boolean): void {
    for (const [i, name] of this.unsynced.entries()) {
      const entry = this.index.find(name)
      if (entry !== undefined && keeps(i)) this.disk.set(name, entry)
    }
    this.unsynced = []
  }
}
