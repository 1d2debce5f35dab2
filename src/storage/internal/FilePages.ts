/**
 * Pages in pack files, in the folder of their journal and under its lock. Each `flush` finishes one pack.
 *
 * An index in memory says where each page is. Packs that are mostly garbage are written again without it: the new pack
 * is durable before the old one is removed, so a crash in between leaves some pages twice. A pack with a damaged page is
 * replaced in the same way, and is set aside and not removed.
 */
import { Buffer } from "node:buffer"
import { type Page, PageLost, type PageName } from "../../core/Pages.js"
import { nextTurn } from "../../time/EventLoop.js"
import type { PageStats } from "../Pages.js"
import { StorageClosed, StorageCorrupt, StorageFailed } from "../StorageError.js"
import { codeOf, type FileSystem, setAside, syncDirectory } from "./FileSystem.js"
import { openPack, type Pack, PackWriter } from "./Pack.js"
import { bytesOf, contentOf, isUnfinishedPack, nameOf, packName, packNumber } from "./PageFormat.js"
import { type Indexed, PageIndex } from "./PageIndex.js"
import type { PageStore } from "./pageStore.js"
import { isLoss, sliceBytes } from "./Salvage.js"

interface Stored extends Indexed {
  pack: Pack
  at: number
  readonly size: number
}

/** Between two pauses: pages of an index that are visited, and pages that are read and written again. */
const pagesOfStep = 2_048
const movedOfStep = 32

const scratchBytes = 262_144

/** Pages that are at most this far apart are preloaded by one read. */
const gapBytes = 32_768

/** More packs are merged, since each is an open file. */
const maxPacks = 16

export class FilePages implements PageStore {
  private readonly index = new PageIndex<Stored>((entry) => {
    entry.pack.live -= entry.size
  })
  onDamage: ((error: PageLost) => void) | undefined
  private packs: Array<Pack> = []
  /** The packs whose header or index is damaged. */
  private refused: Array<StorageCorrupt> = []
  private nextNumber = 1
  /** Gets the pages that are written until the next flush. */
  private forming: PackWriter | undefined
  private flushing: Promise<void> = Promise.resolve()
  private tidying: Promise<unknown> = Promise.resolve()
  private dead: StorageFailed | StorageClosed | undefined
  private writtenBytes = 0
  /** Holds the page that is being written, until its pack has copied it. */
  private scratch: Buffer | undefined

  private constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    private readonly node: string
  ) {}

  /** Fails if a pack cannot be opened, unless `toleratesDamage` is set. Then the pages of that pack are missing. */
  static async open(files: FileSystem, directory: string, node: string, toleratesDamage = false): Promise<FilePages> {
    const store = new FilePages(files, directory, node)
    try {
      await store.recover(toleratesDamage)
    } catch (error) {
      await store.close()
      throw error
    }
    return store
  }

  private async recover(toleratesDamage: boolean): Promise<void> {
    const { directory, files, index, packs } = this
    const names = await files.readdir(directory)
    for (const name of names) if (isUnfinishedPack(name)) await files.unlink(`${directory}/${name}`)
    const numbers = names.flatMap((name) => packNumber(name) ?? []).toSorted((a, b) => a - b)
    if (numbers.length === 0) return
    this.nextNumber = numbers.at(-1)! + 1
    for (const number of numbers) {
      // If the sync of a name failed, no later sync writes it. A name that was given anew is written by the next one.
      // A crash in between leaves the other name, which is that of a pack too.
      const path = `${directory}/${packName(number)}`
      const other = `${directory}/${packName(this.nextNumber++)}`
      await files.rename(path, other)
      await files.rename(other, path)
      const opened = await openPack(files, path).catch((error: unknown) => {
        if (!toleratesDamage || !(error instanceof StorageCorrupt)) throw error
        this.refused.push(error)
      })
      if (opened === undefined) continue
      const { entries, pack } = opened
      packs.push(pack)
      let steps = 0
      for (const { at, children, name, size, total } of entries) {
        pack.bytes += size
        pack.live += size
        index.recover(name, { pack, at, size, total, children, round: 0 })
        if (++steps % pagesOfStep === 0) await nextTurn()
      }
    }
    await syncDirectory(files, directory)
    for (const _ of index.complete()) await nextTurn()
  }

  has(name: PageName): boolean {
    return this.index.has(name)
  }

  sizeOf(name: PageName): number {
    return this.index.find(name)?.total ?? 0
  }

  hold(): () => void {
    return this.index.hold()
  }

  read(name: PageName): Buffer {
    return this.contentAt(name, this.entryOf(name))
  }

  /** The children are those of the index, which was checked. A damaged page could claim billions of them. */
  readUnchecked(name: PageName): Page {
    const entry = this.entryOf(name)
    const { children } = entry
    return { children, bytes: bytesOf(this.contentAt(name, entry, false), children.length) }
  }

  async preload(names: ReadonlyArray<PageName>, bytes: number): Promise<void> {
    const entries: Array<Stored> = []
    let left = bytes
    for (const entry of names.flatMap((name) => this.index.find(name) ?? [])) {
      left -= entry.size
      if (left < 0 && entries.length > 0) break
      entries.push(entry)
    }
    const parts: Array<{ readonly fd: number; readonly at: number; end: number }> = []
    for (const { at, pack: { fd }, size } of entries.toSorted((a, b) => a.pack.fd - b.pack.fd || a.at - b.at)) {
      const last = parts.at(-1)
      if (last?.fd === fd && at - last.end <= gapBytes) last.end = at + size
      else if (fd >= 0) parts.push({ fd, at, end: at + size })
    }
    for (const { at, end, fd } of parts) await this.files.preload?.(fd, at, end - at)
  }

  private entryOf(name: PageName): Stored {
    const entry = this.index.find(name)
    if (entry === undefined) throw this.lost(name, `it is not in ${this.directory}`)
    return entry
  }

  private contentAt(name: PageName, { at, pack, size }: Stored, isChecked = true): Buffer {
    let detail = "its bytes are damaged"
    try {
      const content = pack.read(at, size)
      if (isChecked ? nameOf(content) === name : content.length === size) return content
    } catch (error) {
      detail = String(error)
    }
    throw this.lost(name, `${pack.path} at byte ${at}: ${detail}`)
  }

  private lost(name: PageName, reason: string): PageLost {
    const error = new PageLost(name, reason)
    if (this.dead === undefined) this.onDamage?.(error)
    return error
  }

  async *scrub(): AsyncGenerator<number, void> {
    for (const pack of this.packs.slice()) {
      try {
        await (await openPack(this.files, pack.path)).pack.close()
      } catch (error) {
        if (!(error instanceof StorageCorrupt || isLoss(error))) throw error
        if (this.packs.includes(pack)) throw this.lost("index", `${pack.path}: ${String(error)}`)
      }
      yield sliceBytes
    }
    for (const name of this.index.names()) {
      await this.preload([name], 0)
      if (this.index.find(name) !== undefined) yield this.read(name).length
    }
  }

  unreadable(): StorageCorrupt | undefined {
    return this.refused[0]
  }

  orphan(name: PageName): Buffer | undefined {
    const entry = this.index.orphans.get(name)
    return entry && intact(name, entry)
  }

  async setAside(checksPages: boolean): Promise<ReadonlyArray<string>> {
    const paths: Array<string> = []
    const turn = this.tidying.then(() =>
      this.guarded("the repair", async () => {
        const damaged = checksPages ? await this.replaceDamaged() : []
        for (const path of [...this.refused.splice(0).map(({ file }) => file), ...damaged]) {
          paths.push(await setAside(this.files, path))
        }
      })
    )
    this.tidying = turn.catch(() => undefined)
    await turn
    return paths
  }

  /** Reads every page, and writes the packs with damage again without it. Returns the paths of the old packs. */
  private async replaceDamaged(): Promise<ReadonlyArray<string>> {
    const { index } = this
    const old = new Set<Pack>()
    let steps = 0
    for (const [name, entry] of [...index, ...index.orphans]) {
      if (++steps % movedOfStep === 0) await this.breathe()
      if (intact(name, entry) !== undefined) continue
      old.add(entry.pack)
      index.discard(name)
    }
    if (old.size === 0) return []
    const orphans = [...index.orphans].filter(([, { pack }]) => old.has(pack))
    await this.rewrite(old, [...index, ...orphans])
    for (const [, { pack, size }] of orphans) pack.live -= size
    for (const _ of index.complete()) await nextTurn()
    this.packs = this.packs.filter((pack) => !old.has(pack))
    for (const pack of old) await pack.close()
    return Array.from(old, ({ path }) => path)
  }

  write(page: Page): PageName {
    const { children } = page
    const content = contentOf(page, this.scratch ??= Buffer.allocUnsafeSlow(scratchBytes))
    const name = nameOf(content)
    if (this.dead !== undefined || this.index.has(name)) return name
    const missing = children.find((child) => !this.index.has(child))
    if (missing !== undefined) throw new PageLost(missing, `page ${name} was written before it`)
    this.forming ??= this.newPack()
    const { pack } = this.forming
    const size = content.length
    const total = this.index.totalOf(size, children)
    const at = this.forming.add(name, content, total)
    this.index.add(name, { pack, at, size, total, children, round: 0 })
    this.writtenBytes += size
    return name
  }

  room(): Promise<void> {
    return this.guarded("the write", async () => this.forming?.room())
  }

  flush(): Promise<void> {
    const turn = this.flushing.then(() =>
      this.guarded("the write", async () => {
        const { forming } = this
        this.forming = undefined
        if (forming === undefined) return
        try {
          await forming.finish()
        } catch (error) {
          await forming.abandon()
          throw error
        }
        this.packs.push(forming.pack)
      })
    )
    this.flushing = turn.catch(() => undefined)
    return turn
  }

  retain(rootsNow: () => ReadonlyArray<PageName>): Promise<void> {
    const turn = this.tidying.then(() =>
      this.guarded("the removal", async () => {
        const deleting = this.index.retain(rootsNow())
        let step = deleting.next()
        for (; step.done !== true; step = deleting.next()) await this.breathe()
        if (step.value !== undefined) throw new PageLost(step.value, "it is a root, and does not exist")
        await this.compact()
      })
    )
    this.tidying = turn.catch(() => undefined)
    return turn
  }

  stats(): PageStats {
    const packs = this.forming === undefined ? this.packs : [...this.packs, this.forming.pack]
    return {
      pages: this.index.size,
      bytes: packs.reduce((sum, { live }) => sum + live, 0),
      usedBytes: packs.reduce((sum, { bytes }) => sum + bytes, 0),
      writtenBytes: this.writtenBytes
    }
  }

  async close(): Promise<void> {
    this.dead ??= new StorageClosed({ node: this.node })
    await Promise.all([this.flushing, this.tidying])
    await this.forming?.abandon()
    for (const pack of this.packs) await pack.close()
  }

  private newPack(): PackWriter {
    return new PackWriter(this.files, this.directory, this.nextNumber++)
  }

  /** Lets the event loop run, and ends long work when the store closes. */
  private async breathe(): Promise<void> {
    await nextTurn()
    if (this.dead !== undefined) throw this.dead
  }

  /** Remembers the first failure of the disk, because its content is unknown afterwards. */
  private async guarded(operation: string, work: () => Promise<void>): Promise<void> {
    if (this.dead !== undefined) throw this.dead
    try {
      await work()
    } catch (cause) {
      if (cause instanceof PageLost || cause instanceof StorageClosed) throw cause
      throw this.dead ??= new StorageFailed({ operation, file: this.directory, code: codeOf(cause), cause })
    }
  }

  /** Writes the pages of packs that are mostly garbage into a new one. If there are many packs, merges the smallest. */
  private async compact(): Promise<void> {
    const isMany = this.packs.length > maxPacks
    const old = new Set(
      this.packs.toSorted((a, b) => a.live - b.live)
        .filter(({ bytes, live }, position) => 2 * live < bytes || (isMany && 2 * position < maxPacks))
    )
    if ([...old].some(({ live }) => live > 0)) await this.rewrite(old, this.index)
    this.packs = this.packs.filter((pack) => !old.has(pack))
    for (const pack of old) await pack.remove()
  }

  private async rewrite(old: ReadonlySet<Pack>, pages: Iterable<readonly [PageName, Stored]>): Promise<void> {
    const writer = this.newPack()
    const moved: Array<readonly [Stored, number]> = []
    try {
      let steps = 0
      for (const [name, entry] of pages) {
        if (++steps % pagesOfStep === 0) await this.breathe()
        if (!old.has(entry.pack)) continue
        moved.push([entry, writer.add(name, this.contentAt(name, entry), entry.total)])
        if (moved.length % movedOfStep > 0) continue
        await writer.room()
        await this.breathe()
      }
      await writer.finish()
    } catch (error) {
      await writer.abandon()
      throw error
    }
    this.packs.push(writer.pack)
    for (const [i, [entry, at]] of moved.entries()) {
      entry.pack = writer.pack
      entry.at = at
      if (i % pagesOfStep === 0) await nextTurn()
    }
  }
}

/** Returns the content of a page, or `undefined` if it is damaged or the disk cannot read it. */
const intact = (name: PageName, { at, pack, size }: Stored): Buffer | undefined => {
  try {
    const content = pack.read(at, size)
    return nameOf(content) === name ? content : undefined
  } catch {
    return undefined
  }
}
