/**
 * Removes branches of a map from memory if they are stored in pages. All maps that share such a branch read it again
 * when they need it.
 *
 * Only the lowest pages leave memory, because those above them are few and lead to all others.
 *
 * @internal
 */
import type { Node, Place } from "../../core/internal/trie.js"
import { Branch, UnreadLeaf } from "../../core/internal/trie.js"
import type { PageReader } from "../../core/Pages.js"
import type { Values } from "./mapEntries.js"
import type { PageOfBranch } from "./mapNodes.js"
import { pageOf } from "./mapNodes.js"

/** Branches that are visited between two pauses. */
const branchesOfStep = 256

interface Loaded<V> {
  readonly branch: Branch<V>
  readonly page: PageOfBranch<V>
}

/** Lets the unread values at and below a node be read from `pages`. */
const renew = <V>(node: Node<V> | Place | undefined, values: Values<V>, pages: PageReader): void => {
  if (node instanceof Branch) { for (const child of node.children) renew(child, values, pages) }
  const long = node instanceof UnreadLeaf ? values.longs?.get(node) : undefined
  if (long?.pages !== undefined) long.pages = pages
}

/** Returns how many bytes of the lowest pages remain in memory. */
export function* unload<V>(
  root: Node<V> | undefined,
  values: Values<V>,
  pages: PageReader,
  keep: number
): Generator<void, number> {
  const byAge = new Map<number, Array<Loaded<V>>>()
  const pending = root instanceof Branch ? [root] : []
  if (!(root instanceof Branch)) renew(root, values, pages)
  let bytes = 0
  let steps = 0
  for (let branch = pending.pop(); branch !== undefined; branch = pending.pop()) {
    if (++steps % branchesOfStep === 0) yield
    const page = pageOf(branch, values)
    if (page !== undefined && branch.bitmap === 0) page.pages = pages
    else if (page !== undefined && page.lowestBytes > 0) {
      bytes += page.lowestBytes
      if (values.longs !== undefined) renew(branch, values, pages)
      const same = byAge.get(page.age)
      if (same === undefined) byAge.set(page.age, [{ branch, page }])
      else same.push({ branch, page })
    } else {
      for (const child of branch.children) {
        if (child instanceof Branch) pending.push(child)
        else renew(child, values, pages)
      }
    }
  }
  values.age++
  for (const age of [...byAge.keys()].sort((a, b) => a - b)) {
    for (const { branch, page } of byAge.get(age)!) {
      if (bytes <= keep) return bytes
      if (++steps % branchesOfStep === 0) yield
      bytes -= page.lowestBytes
      if (branch.stored !== page || branch.bitmap === 0) continue
      page.pages = pages
      branch.bitmap = 0
      branch.children = []
      branch.packed = undefined
    }
  }
  return bytes
}
