/**
 * The missing pages of a value. A page contains the names of its children, and is stored after them. So pages are
 * requested from the root down, the deepest first, and few of them wait for others.
 *
 * @internal
 */
import type { Page, PageName } from "../../../../../core/Pages.js"
import { contentOf, nameOf, sizeOf } from "../../../../../storage/internal/PageFormat.js"
import type { Pages } from "../../../../../storage/Pages.js"

/** A page whose children are not all stored. */
interface Parent {
  readonly page: Page
  missing: number
}

export class PageFetch {
  /** The number of pages that arrived, and their size. */
  pages = 0
  bytes = 0
  /** The names to request. The last one is the next. */
  private readonly wanted: Array<PageName> = []
  /** Wanted pages that the store still has, although damage has taken a page below them. */
  private readonly orphans: Array<readonly [PageName, Page]> = []
  private readonly asked = new Set<PageName>()
  /** For each page, the pages that wait for it. */
  private readonly above = new Map<PageName, Array<Parent>>()

  constructor(readonly root: PageName, private readonly store: Pick<Pages, "has" | "salvage" | "write">) {
    if (!store.has(root)) this.want(root)
    this.takeOrphans()
  }

  /** Whether the store has the root, and so everything below it. */
  get isComplete(): boolean {
    return this.above.size === 0
  }

  /** Returns at most `count` names to request now. */
  next(count: number): ReadonlyArray<PageName> {
    const names = this.wanted.splice(-count)
    for (const name of names) this.asked.add(name)
    return names
  }

  /** These pages did not arrive, and are requested again. */
  again(names: ReadonlyArray<PageName>): void {
    for (const name of names) if (this.asked.delete(name)) this.wanted.push(name)
  }

  /**
   * Accepts a requested page. Returns false if it is not the one with this name, and requests it again. A page that
   * waits for its children is checked before, so that no member can fill the memory with pages of its own making.
   */
  take(name: PageName, page: Page): boolean {
    if (!this.asked.delete(name)) return true // it arrived twice
    this.pages++
    this.bytes += sizeOf(page)
    const isRight = this.add(name, page)
    this.takeOrphans()
    return isRight
  }

  private takeOrphans(): void {
    for (let next = this.orphans.pop(); next !== undefined; next = this.orphans.pop()) this.add(...next)
  }

  private add(name: PageName, page: Page): boolean {
    const missing = new Set(page.children.filter((child) => !this.store.has(child)))
    if (missing.size > 0 ? nameOf(contentOf(page)) !== name : this.store.write(page) !== name) {
      this.wanted.push(name)
      return false
    }
    if (missing.size === 0) {
      this.stored(name)
      return true
    }
    const parent = { page, missing: missing.size }
    for (const child of missing) {
      if (!this.above.has(child)) this.want(child)
      this.above.get(child)!.push(parent)
    }
    return true
  }

  private want(name: PageName): void {
    this.above.set(name, [])
    const orphan = this.store.salvage?.orphan(name)
    if (orphan === undefined) this.wanted.push(name)
    else this.orphans.push([name, orphan])
  }

  /** Stores the pages that waited only for this one, and those that waited only for them. */
  private stored(first: PageName): void {
    const names = [first]
    for (let name = names.pop(); name !== undefined; name = names.pop()) {
      const waiting = this.above.get(name) ?? []
      this.above.delete(name)
      for (const parent of waiting) if (--parent.missing === 0) names.push(this.store.write(parent.page))
    }
  }
}
