/** Pages in memory for tests of codecs. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { Page, PageName, PageReader, PageWriter } from "synod/core/Pages"
import { PageLost } from "synod/core/Pages"

/** Pages in memory. Counts its calls, and can lose and damage pages. */
export class MemoryPages implements PageReader, PageWriter {
  readonly pages = new Map<PageName, Page>()
  /** Pages that were read. */
  reads = 0
  /** Pages that were written, including those that existed. */
  writes = 0
  /** How often a writer has asked for a page. */
  questions = 0

  read(name: PageName): Page {
    this.reads++
    const page = this.pages.get(name)
    if (page === undefined) throw new PageLost(name, "missing")
    if (nameOf(page) !== name) throw new PageLost(name, "damaged")
    return page
  }

  has(name: PageName): boolean {
    this.questions++
    return this.pages.has(name)
  }

  write(page: Page): PageName {
    this.writes++
    for (const child of page.children) {
      if (!this.pages.has(child)) throw new Error(`the page below, ${child}, was not written`)
    }
    const name = nameOf(page)
    this.pages.set(name, page)
    return name
  }

  /** The pages that a root needs. */
  below(root: PageName, found = new Set<PageName>()): Set<PageName> {
    if (found.has(root)) return found
    found.add(root)
    for (const child of this.pages.get(root)?.children ?? []) this.below(child, found)
    return found
  }
}

const nameOf = ({ bytes, children }: Page): PageName =>
  createHash("sha256").update(Buffer.from(children.join(""), "hex")).update(bytes).digest("hex").slice(0, 32)
