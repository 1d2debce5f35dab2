/**
 * The pages that exist, and which of them may be deleted.
 *
 * Invariant: every page has all of its children. So a page that exists can be reused without looking below it, and a
 * page that a root reaches is there if the root is there.
 */
import type { PageName } from "../../core/Pages.js"

export interface Indexed {
  readonly children: ReadonlyArray<PageName>
  /** Size of the page with everything below it in bytes. */
  readonly total: number
  /** The last round of `retain` that reached the page. */
  round: number
}

/** Number of pages between two pauses. They take about a millisecond. */
const pagesOfStep = 2_048

export class PageIndex<E extends Indexed> {
  private readonly entries = new Map<PageName, E>()
  /** The pages that `complete` has removed. A repair can use them until the next `retain`. */
  readonly orphans = new Map<PageName, E>()
  private round = 0
  /** While `retain` searches: pages that were reached, and whose children were not yet visited. */
  private reached: Array<PageName> | undefined
  /** While `retain` deletes, a page that it did not reach no longer exists. */
  private isDeleting = false
  /** The numbers of the open holds, the oldest first, and the last number that was given. */
  private readonly holds = new Set<number>()
  private lastHold = 0
  /** Pages that were written or found during a hold, with the last hold until then. Those below them need not be here. */
  private readonly held = new Map<PageName, number>()

  /** `removed` is called for every page that is deleted. */
  constructor(private readonly removed: (entry: E) => void) {}

  get size(): number {
    return this.entries.size
  }

  /** Iterates over the pages, also while others are added. */
  [Symbol.iterator](): IterableIterator<[PageName, E]> {
    return this.entries.entries()
  }

  /** Iterates over the present pages, unless they are deleted meanwhile. It ends although others are added. */
  *names(): Generator<PageName> {
    let left = this.size
    for (const name of this.entries.keys()) {
      if (left-- === 0) return
      yield name
    }
  }

  /** Returns a page, also one that is about to be deleted. */
  find(name: PageName): E | undefined {
    return this.entries.get(name)
  }

  /** Whether a page exists. If it does, it is kept during the current hold. */
  has(name: PageName): boolean {
    const entry = this.entries.get(name)
    if (entry === undefined || (this.isDeleting && entry.round !== this.round)) return false
    this.touch(name)
    return true
  }

  /** Returns the size of a page with these children and everything below them. */
  totalOf(size: number, children: ReadonlyArray<PageName>): number {
    return children.reduce((sum, child) => sum + (this.entries.get(child)?.total ?? 0), size)
  }

  /** Adds a page that does not exist. Returns the first child that is missing; the page is then not added. */
  add(name: PageName, entry: E): PageName | undefined {
    const missing = entry.children.find((child) => !this.has(child))
    if (missing !== undefined) return missing
    const doomed = this.entries.get(name)
    if (doomed !== undefined) this.removed(doomed)
    entry.round = this.round
    this.entries.set(name, entry)
    this.touch(name)
    for (const child of entry.children) this.held.delete(child)
    return undefined
  }

  /** Adds a page that an earlier process wrote. Call `complete` after the last one. */
  recover(name: PageName, entry: E): void {
    const before = this.entries.get(name)
    if (before !== undefined) this.removed(before)
    this.entries.set(name, entry)
  }

  /** Removes a damaged page. Call `complete` after the last one. */
  discard(name: PageName): void {
    const entry = this.entries.get(name)
    this.entries.delete(name)
    this.orphans.delete(name)
    if (entry !== undefined) this.removed(entry)
  }

  /**
   * Removes the pages without all of their children. Damage leaves them, and so does a crash that interrupts the
   * deletion of pages that nothing needed.
   */
  *complete(): Generator<void> {
    let steps = 0
    for (let isComplete = false; !isComplete;) {
      isComplete = true
      for (const [name, entry] of this.entries) {
        if (++steps % pagesOfStep === 0) yield
        if (entry.children.every((child) => this.entries.has(child))) continue
        this.entries.delete(name)
        this.orphans.set(name, entry)
        this.removed(entry)
        isComplete = false
      }
    }
  }

  /**
   * Keeps every page that is written or found from now on, with all below it, until the returned function is called.
   */
  hold(): () => void {
    const { held, holds } = this
    const number = ++this.lastHold
    holds.add(number)
    return () => {
      holds.delete(number)
      const [oldest = Infinity] = holds
      for (const [name, last] of held) if (last < oldest) held.delete(name)
    }
  }

  /** Deletes the pages that neither a root nor a held page reaches. Returns a missing root; nothing is then deleted. */
  *retain(roots: ReadonlyArray<PageName>): Generator<void, PageName | undefined> {
    const missing = roots.find((root) => !this.entries.has(root))
    if (missing !== undefined) return missing
    this.orphans.clear()
    this.round++
    const reached = this.reached = [...roots, ...this.held.keys()]
    let steps = 0
    for (let name = reached.pop(); name !== undefined; name = reached.pop()) {
      const entry = this.entries.get(name)
      if (entry !== undefined && entry.round !== this.round) {
        entry.round = this.round
        for (const child of entry.children) reached.push(child)
      }
      if (++steps % pagesOfStep === 0) yield
    }
    this.reached = undefined
    this.isDeleting = true
    for (const [name, entry] of this.entries) {
      if (++steps % pagesOfStep === 0) yield
      if (entry.round === this.round) continue
      this.entries.delete(name)
      this.removed(entry)
    }
    this.isDeleting = false
    return undefined
  }

  private touch(name: PageName): void {
    if (this.holds.size > 0) this.held.set(name, this.lastHold)
    this.reached?.push(name)
  }
}
