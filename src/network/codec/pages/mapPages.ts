/**
 * A `PersistentMap` in pages. A branch whose encoding reaches `pageBytes` is a page, and a smaller one is part of its
 * parent. So the boundaries depend only on the content, and a change of one key changes the pages on one path.
 *
 * A branch that is in a page remembers its name. The next version of the map is therefore written without a visit to
 * what has not changed.
 *
 * @internal
 */
import type { Digest } from "../../../core/Canonical.js"
import {
  Branch,
  childOf,
  childrenOf,
  Collision,
  Known,
  Leaf,
  loaded,
  lowestSlot,
  type Node,
  type Place,
  UnreadLeaf
} from "../../../core/internal/trie.js"
import { digestOf, digestOfLeaf } from "../../../core/internal/trieDigest.js"
import type { PageName, PageReader, PageWriter } from "../../../core/Pages.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import { Reader, type Writer } from "../bytes.js"
import type { Paged } from "../types.js"
import { finished, writeName } from "./content.js"
import type { LongValue, Values } from "./mapEntries.js"
import { bits, BRANCH, COLLISION, LEAF, LONG, PAGE, remember } from "./mapEntries.js"
import { lowestBytesOf, pageOf, PageOfBranch, readNode } from "./mapNodes.js"
import { digestOfBranch, isLowest, packedBy } from "./mapPacked.js"

/**
 * Smaller branches are part of their parents. A page has 32 children at most, so it has less than 64 KiB unless its
 * keys are long. The long values of a branch count, because they leave memory together with it.
 */
const pageBytes = 2_048

/** A longer value has a page of its own. Otherwise a change of its neighbours would write it again. */
const longBytes = 4_096

/** The length of long values that are written between two pauses. */
const pauseBytes = 65_536

/** Below this level a branch has at most a thirty thousandth of the keys, and is written without a pause. */
const partLevel = 3

/** Where a branch begins: in the bytes, among the names, and among the long values. */
interface Begun {
  readonly start: number
  readonly first: number
  readonly long: number
}

const writeDigest = (digest: Digest, writer: Writer): void => {
  for (const lane of digest.lanes()) writer.u32(lane)
}

/** One map on its way into pages. */
class MapWriter<V> {
  /** The pages to which the bytes in `writer` refer. */
  readonly names: Array<PageName> = []
  /** The length of the long values since the last pause. */
  private longWritten = 0
  /** The length of the long values to which `writer` refers. */
  private longBytes = 0

  constructor(readonly values: Values<V>, readonly writer: Writer, readonly pages: PageWriter) {}

  /** Writes a node with pauses. */
  *slowly(node: Node<V>, level: number, path: number): Generator<void> {
    const { codec } = this.values
    if (node instanceof Leaf && codec.paged !== undefined) {
      this.writer.u8(LEAF)
      this.writer.string(node.key)
      this.adopt(yield* codec.paged.write(node.value, this.writer, this.pages))
      return
    }
    if (!(node instanceof Branch)) {
      this.write(node, level, path)
      if (this.longWritten < pauseBytes) return
      this.longWritten = 0
      return yield
    }
    if (this.isReference(node)) return
    if (level === partLevel) {
      this.write(node, level, path)
      return yield
    }
    const children = childrenOf(node) // the node can leave memory during a pause
    const { bitmap } = node
    const begun = this.begin(bitmap)
    for (let slot = 0, at = 0; slot < 32; slot++) {
      if ((bitmap & (1 << slot)) === 0) continue
      yield* this.slowly(children[at++]!, level + 1, path | slot << level * bits)
    }
    this.end(node, level, path, begun)
  }

  private write(node: Node<V>, level: number, path: number): void {
    const { writer } = this
    if (node instanceof Leaf) return this.leaf(node)
    if (node instanceof Collision) {
      writer.u8(COLLISION)
      writer.varint(node.leaves.length)
      for (const leaf of node.leaves) this.entry(leaf)
      return
    }
    if (this.isReference(node)) return
    const { bitmap, children } = loaded(node)
    const packed = packedBy(node, this.values)
    const begun = this.begin(bitmap)
    for (let at = 0, left = bitmap; left !== 0; at++, left &= left - 1) {
      const child = children[at]!
      const slot = lowestSlot(left)
      // a packed child is shorter than a page, and refers to none
      if (typeof child !== "object" && packed !== undefined) packed.copy(child, writer)
      else this.write(childOf(node, at, slot), level + 1, path | slot << level * bits)
    }
    this.end(node, level, path, begun)
  }

  private leaf(leaf: Leaf<V>): void {
    const { pages, values, writer } = this
    const known = values.longs?.get(leaf)
    if (known !== undefined && pages.has(known.name)) return this.long(leaf, known)
    const start = writer.length
    writer.u8(LEAF)
    if (values.codec.paged !== undefined) return this.entry(leaf)
    writer.string(leaf.key)
    const first = writer.length
    values.codec.encode(leaf.value, writer)
    if (writer.length - first < longBytes) return
    const bytes = writer.bytes.slice(first, writer.length)
    const value = { name: pages.write({ children: [], bytes }), bytes: bytes.length }
    remember(values, leaf, value)
    this.longWritten += bytes.length
    writer.truncate(start)
    this.long(leaf, value)
  }

  private long(leaf: Leaf<V>, { bytes, name }: LongValue): void {
    const { names, values, writer } = this
    this.longBytes += bytes
    writer.u8(LONG)
    writer.string(leaf.key)
    writeName(name, writer)
    writer.varint(bytes)
    writeDigest(digestOfLeaf(leaf, values.add), writer)
    names.push(name)
  }

  private entry({ key, value }: Leaf<V>): void {
    const { codec } = this.values
    this.writer.string(key)
    if (codec.paged === undefined) codec.encode(value, this.writer)
    else this.adopt(finished(codec.paged.write(value, this.writer, this.pages)))
  }

  private adopt(names: ReadonlyArray<PageName>): void {
    for (const name of names) this.names.push(name)
  }

  private begin(bitmap: number): Begun {
    const begun = { start: this.writer.length, first: this.names.length, long: this.longBytes }
    this.writer.u8(BRANCH)
    this.writer.u32(bitmap)
    return begun
  }

  /** Makes a page of what was written since `begin`, if it is long enough. */
  private end(node: Branch<V>, level: number, path: number, { first, long, start }: Begun): void {
    const { names, pages, values, writer } = this
    if (writer.length - start + this.longBytes - long < pageBytes) return
    this.longBytes = long
    const children = names.splice(first)
    const bytes = writer.bytes.slice(start, writer.length)
    const name = pages.write({ children, bytes })
    writer.truncate(start)
    if (node.known?.by !== values.add && values.codec.pass !== undefined && isLowest(values, children)) {
      node.known = new Known(values.add, digestOfBranch(new Reader(bytes, 1).stored(), values)) // the bytes are in the cache
    }
    if (node.bitmap !== 0) {
      const lowestBytes = lowestBytesOf(node, values, bytes, children)
      node.stored = new PageOfBranch(values, name, level, path, lowestBytes, undefined)
    }
    this.refer(node, name)
  }

  private refer(node: Branch<V>, name: PageName): void {
    const { names, values, writer } = this
    const digest = digestOf(node, values.add)
    writer.u8(PAGE)
    writeName(name, writer)
    writeDigest(digest, writer)
    names.push(name)
  }

  /** Refers to the page of a branch, if the store has it. */
  private isReference(node: Branch<V>): boolean {
    const page = pageOf(node, this.values)
    if (page === undefined || !this.pages.has(page.name)) return false
    this.refer(node, page.name)
    return true
  }
}

/** How a map is divided into pages. */
export const pagedMap = <V>(values: Values<V>): Paged<PersistentMap<V>> => {
  return {
    *write(map, writer, pages) {
      const root = PersistentMap.rootOf(map)
      const into = new MapWriter(values, writer, pages)
      writer.varint(map.size)
      if (root !== undefined) yield* into.slowly(root, 0, 0)
      return into.names
    },
    read: (reader, pages) => {
      const size = reader.varint()
      return size === 0
        ? PersistentMap.empty()
        : PersistentMap.withRoot(readNode(reader, values, pages, 0, 0), size)
    },
    unload: (map, pages, keep) => unload(PersistentMap.rootOf(map), values, pages, keep)
  }
}

// Removes branches of a map from memory if they are stored in pages. All maps that share such a branch read it again
// when they need it.
//
// Only the lowest pages leave memory, because those above them are few and lead to all others.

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
function* unload<V>(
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
