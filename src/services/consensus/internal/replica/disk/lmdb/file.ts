/**
 * Reads a file of LMDB without LMDB, and checks its structure. LMDB maps the file into memory and trusts it, so a short
 * file or a wrong offset ends the process with a signal.
 *
 * The layout is version 2 of the format, for 64-bit little-endian machines (`mdb.c`).
 *
 * ```
 * page   number:8 transaction:8 -:2 kind:2 lower:2 upper:2, the offsets of its nodes, free space, the nodes
 * node   size of the value or number of the child:4 flags:2 size of the key:2 key value
 * tree   -:4 flags:2 depth:2 pages:24 rows:8 root:8
 * head   a page with magic:4 version:4 -:8 size of the map:8 the tree of free pages, the main tree, last page:8 transaction:8
 * ```
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { nodeFileSystem } from "../../../../../../storage/internal/FileSystem.js"
import { StateDamaged } from "../damage.js"

const pageHeaderBytes = 24
const nodeHeaderBytes = 8
const treeBytes = 48
const headBytes = 168
const [branchPage, leafPage, overflowPage, headPage] = [1, 2, 4, 8]
const [longValue, namedTree] = [1, 2]
const integerKeys = 8
const magic = 0xbeefc0de
const maxDepth = 32

/** The number of pages between two pauses. */
const pagesInStep = 64

export interface TreeRoot {
  readonly flags: number
  readonly depth: number
  readonly rows: number
  readonly root: number
}

/** A commit. The file has the last two, and a third one that is known to be durable. */
export interface Head {
  readonly transaction: number
  readonly lastPage: number
  readonly free: TreeRoot
  readonly main: TreeRoot
}

/** Receives each row. Its bytes are valid only during the call. */
export type Visitor = (key: Buffer, value: Buffer, offset: number) => void

/** Numbers above 2^53 lose precision, and fail every check. */
const u64 = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32

const treeAt = (bytes: Buffer, at: number): TreeRoot => ({
  flags: bytes.readUInt16LE(at + 4),
  depth: bytes.readUInt16LE(at + 6),
  rows: u64(bytes, at + 32),
  root: u64(bytes, at + 40)
})

export class LmdbFile {
  readonly pageBytes: number
  /** The latest commit is first. */
  readonly heads: ReadonlyArray<Head>
  /** The commit to which LMDB may return after a crash of the machine. */
  readonly durable: Head | undefined

  /** Throws if the heads are damaged. */
  constructor(readonly path: string, private readonly fd: number, readonly size: number) {
    const first = this.read(0, headBytes)
    if (first.readUInt32LE(24) !== magic || first.readUInt32LE(28) !== 2) this.refuse(0, "LMDB does not recognise it")
    const pageBytes = this.pageBytes = first.readUInt32LE(48)
    const second = pageBytes >= 512 && pageBytes <= 65_536 ? this.read(pageBytes, pageBytes) : undefined
    if (second?.readUInt32LE(24) !== magic || [first, second].some((head) => head.readUInt16LE(18) !== headPage)) {
      this.refuse(0, "its first pages are damaged")
    }
    const third = this.read(pageBytes / 2, headBytes)
    this.durable = u64(third, 152) === 0 ? undefined : this.headOf(third, pageBytes / 2)
    this.heads = [this.headOf(first, 0), this.headOf(second, pageBytes), ...this.durable ? [this.durable] : []]
      .toSorted((a, b) => b.transaction - a.transaction)
  }

  private headOf(bytes: Buffer, offset: number): Head {
    const [mapBytes, lastPage, transaction] = [u64(bytes, 40), u64(bytes, 144), u64(bytes, 152)]
    const [free, main] = [treeAt(bytes, 48), treeAt(bytes, 96)]
    const isPlausible = bytes.readUInt32LE(48) === this.pageBytes && main.flags === 0 &&
      (free.flags & 0xff) === integerKeys && mapBytes <= 2 ** 46 && lastPage * this.pageBytes <= 2 ** 46 &&
      transaction < 2 ** 47
    return isPlausible ? { transaction, lastPage, free, main } : this.refuse(offset, "the head of a commit is damaged")
  }

  refuse(offset: number, detail: string): never {
    throw new StateDamaged({ file: this.path, offset, detail })
  }

  read(offset: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length)
    for (let done = 0; done < length;) {
      const count = nodeFileSystem.read(this.fd, bytes.subarray(done), offset + done)
      if (count === 0) this.refuse(this.size, `it is cut short, and its data reach at least byte ${offset + length}`)
      done += count
    }
    return bytes
  }
}

/** Visits the pages of one commit. Each page may belong to one tree, once, or be free. */
export class Walk {
  private readonly isUsed: Uint8Array
  private steps = 0

  constructor(private readonly file: LmdbFile, private readonly head: Head) {
    // LMDB does not write a page that the same commit has freed, so a whole file may end before its last page
    if (head.lastPage * file.pageBytes > 2 * file.size + 2 ** 30) file.refuse(file.size, "it is cut short")
    this.isUsed = new Uint8Array(head.lastPage + 1)
  }

  /** Returns the trees of the file by name. */
  *trees(): Generator<void, ReadonlyMap<string, TreeRoot>> {
    const trees = new Map<string, TreeRoot>()
    yield* this.rows(this.head.main, (key, value, offset) => {
      const tree = value.length === treeBytes ? treeAt(value, 0) : undefined
      if (tree?.flags !== 0 || key.at(-1) !== 0) this.file.refuse(offset, "the list of its trees is damaged")
      trees.set(key.toString("latin1", 0, key.length - 1), tree)
    })
    return trees
  }

  /** Call it last. LMDB would overwrite a page that is both used and free. */
  *freePages(): Generator<void> {
    const lists: Array<readonly [Buffer, number]> = []
    yield* this.rows(this.head.free, (_, value, offset) => lists.push([value, offset]))
    for (const [list, offset] of lists) {
      const refuse = () => this.file.refuse(offset, "the list of its free pages is damaged")
      const end = 8 + 8 * (list.length < 8 ? refuse() : u64(list, 0))
      if (end > list.length) refuse()
      // 0 is an empty place, and a negative number is the length of the run that begins at the next one
      for (let at = 8, length = 1; at < end; at += 8) {
        const entry = Number(list.readBigInt64LE(at))
        if (entry > 0 && (entry < 2 || entry + length > this.isUsed.length)) refuse()
        if (entry > 0 && this.isUsed.subarray(entry, entry + length).includes(1)) refuse()
        length = entry < 0 ? -entry : 1
      }
      yield
    }
  }

  /** With `after`, it visits only the rows after that key. */
  *rows(tree: TreeRoot, visit: Visitor, after?: Buffer): Generator<void> {
    const { depth, root, rows } = tree
    if (depth > maxDepth || (depth === 0) !== (root >= 2 ** 64)) this.file.refuse(0, "the root of a tree is damaged")
    const found = depth === 0 ? 0 : yield* this.page(tree, root, depth, [undefined, undefined], visit, after)
    if (after === undefined && found !== rows) this.file.refuse(0, `a tree has ${found} rows, and should have ${rows}`)
  }

  /** Reads the first `length` bytes of `count` pages, which begin with one header. */
  private take(number: number, count: number, length: number, kind: number): Buffer {
    const { file, head, isUsed } = this
    const offset = number * file.pageBytes
    if (number < 2 || number + count > isUsed.length || isUsed.subarray(number, number + count).includes(1)) {
      file.refuse(Math.min(offset, file.size), `a tree refers to page ${number}, which cannot belong to it`)
    }
    isUsed.fill(1, number, number + count)
    const page = file.read(offset, length)
    if (u64(page, 0) !== number || u64(page, 8) > head.transaction || page.readUInt16LE(18) !== kind) {
      file.refuse(offset, `the header of page ${number} is damaged`)
    }
    return page
  }

  /** Returns the number of rows below a page. Their keys must be from the first bound to before the second one. */
  private *page(
    tree: TreeRoot,
    number: number,
    depth: number,
    bounds: Bounds,
    visit: Visitor,
    after: Buffer | undefined
  ): Generator<void, number> {
    const { file } = this
    const offset = number * file.pageBytes
    const page = this.take(number, 1, file.pageBytes, depth === 1 ? leafPage : branchPage)
    const refuse = () => file.refuse(offset, `page ${number} is damaged`)
    const nodes = nodesOf(page, depth === 1, tree === this.head.main ? namedTree : 0) ?? refuse()
    // the first key of a branch is not used
    const keys = nodes.map(({ key }, i) => depth > 1 && i === 0 ? bounds[0] : key)
    if (!isInOrder(keys, bounds, tree === this.head.free)) refuse()
    if (++this.steps % pagesInStep === 0) yield
    let rows = 0
    for (const [i, { child, flags, key, size, value }] of nodes.entries()) {
      if (after !== undefined && ((depth > 1 ? keys[i + 1] : key)?.compare(after) ?? 1) <= 0) continue
      if (depth > 1) rows += yield* this.page(tree, child, depth - 1, [keys[i], keys[i + 1] ?? bounds[1]], visit, after)
      else visit(key, flags === longValue ? this.overflow(value, size) ?? refuse() : value, offset)
    }
    return depth > 1 ? rows : nodes.length
  }

  /** A long value has pages of its own. Its node has the first one, a transaction, and their number. */
  private overflow(reference: Buffer, size: number): Buffer | undefined {
    const count = u64(reference, 16)
    const length = pageHeaderBytes + size
    if (length > count * this.file.pageBytes || u64(reference, 8) > this.head.transaction) return undefined
    const pages = this.take(u64(reference, 0), count, length, overflowPage)
    return pages.readUInt32LE(20) === count ? pages.subarray(pageHeaderBytes) : undefined
  }
}

type Bounds = readonly [Buffer | undefined, Buffer | undefined]

interface PageNode {
  readonly key: Buffer
  readonly child: number
  readonly flags: number
  readonly size: number
  readonly value: Buffer
}

/** Returns `undefined` unless the nodes fill the end of the page. `plain` has the flags of a value in the page. */
const nodesOf = (page: Buffer, isLeaf: boolean, plain: number): ReadonlyArray<PageNode> | undefined => {
  const [lower, upper] = [pageHeaderBytes + page.readUInt16LE(20), pageHeaderBytes + page.readUInt16LE(22)]
  if (lower === pageHeaderBytes || lower % 2 !== 0 || lower > upper || upper > page.length) return undefined
  const nodes: Array<PageNode> = []
  let bytes = 0
  for (let pointer = pageHeaderBytes; pointer < lower; pointer += 2) {
    const at = pageHeaderBytes + page.readUInt16LE(pointer)
    if (at < upper || at + nodeHeaderBytes > page.length) return undefined
    const [size, flags, keySize] = [page.readUInt32LE(at), page.readUInt16LE(at + 4), page.readUInt16LE(at + 6)]
    if (isLeaf && flags !== plain && flags !== longValue) return undefined
    const keyAt = at + nodeHeaderBytes
    const valueAt = keyAt + keySize
    const end = valueAt + (!isLeaf ? 0 : flags === longValue ? 24 : size)
    if (end > page.length) return undefined
    bytes += end - at + (end - at) % 2
    const child = size + flags * 2 ** 32
    nodes.push({ key: page.subarray(keyAt, valueAt), child, flags, size, value: page.subarray(valueAt, end) })
  }
  return bytes <= page.length - upper ? nodes : undefined
}

const isInOrder = (keys: ReadonlyArray<Buffer | undefined>, [low, high]: Bounds, areIntegers: boolean): boolean => {
  if (areIntegers && keys.some((key) => key !== undefined && key.length !== 8)) return false
  const compare = areIntegers ? (a: Buffer, b: Buffer) => u64(a, 0) - u64(b, 0) : Buffer.compare
  if (low !== undefined && compare(low, keys[0]!) > 0) return false
  return keys.every((key, i) => {
    const next = keys[i + 1] ?? high
    return key === undefined || next === undefined || compare(key, next) < 0
  })
}
