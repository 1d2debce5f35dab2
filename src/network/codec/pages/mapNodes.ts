/**
 * The nodes of a `PersistentMap` in pages: their kinds, and how they are read.
 *
 * @internal
 */
import { Digest } from "../../../core/Canonical.js"
import type { Node, Stored } from "../../../core/internal/trie.js"
import { Branch, Known, Leaf, unread, UnreadLeaf } from "../../../core/internal/trie.js"
import type { PageName, PageReader } from "../../../core/Pages.js"
import { PageLost } from "../../../core/Pages.js"
import type { Reader } from "../bytes.js"
import { surveyPage } from "../conformance/conformance.js"
import { readName, readPage } from "./content.js"
import type { Decode, LongValue, Values } from "./mapEntries.js"
import {
  bits,
  BRANCH,
  COLLISION,
  decoderOf,
  deepest,
  EARLIER_LONG,
  EARLIER_PAGE,
  hashAt,
  LEAF,
  LONG,
  PAGE,
  readCollision,
  readLeaf,
  remember
} from "./mapEntries.js"
import { isLowest, readPacked } from "./mapPacked.js"

/**
 * The page of a branch. `path` is the part of the hash that all keys below the branch have in common: its lowest bits,
 * as many as the level says.
 */
export class PageOfBranch<V> implements Stored<V> {
  /** The value of `Values.age` when the branch was written or read. */
  age: number

  constructor(
    readonly values: Values<V>,
    readonly name: PageName,
    readonly level: number,
    readonly path: number,
    /**
     * Length of the page with its long values if no branch below it has a page, and 0 otherwise. Unknown until it is
     * read.
     */
    public lowestBytes: number,
    /** Set while the branch is unread. A reader that is no longer needed would keep pages in its store. */
    public pages: PageReader | undefined
  ) {
    this.age = values.age
  }

  read(): Branch<V> {
    const { level, name, pages, path, values } = this
    if (pages === undefined) throw new PageLost(name, "it was written without a reader")
    return readPage(name, pages, (reader, { bytes, children }) => {
      const node = isLowest(values, children)
        ? readPacked(reader, values, name, level, path)
        : readNode(reader, values, pages, level, path)
      if (!(node instanceof Branch) || node.bitmap === 0) return reader.fail("not a branch")
      if (reader.breaches !== 0) surveyPage(node, values, pages)
      this.age = values.age
      this.lowestBytes = lowestBytesOf(node, values, bytes, children)
      this.pages = undefined
      return node
    })
  }
}

/** Returns the length of the lowest page of a branch with its long values, or 0 if it is not the lowest one. */
export const lowestBytesOf = <V>(
  branch: Branch<V>,
  values: Values<V>,
  bytes: Uint8Array,
  names: ReadonlyArray<PageName>
): number =>
  names.length === 0 ? bytes.length : values.codec.paged === undefined ? withValues(branch, values, bytes.length) : 0

const withValues = <V>({ children }: Branch<V>, values: Values<V>, length: number): number => {
  let all = length
  for (const child of children) {
    if (child instanceof Leaf) all += values.longs?.get(child)?.bytes ?? 0
    else if (child instanceof Branch) {
      all = pageOf(child, values) === undefined ? withValues(child, values, all) : 0
      if (all === 0) return 0
    }
  }
  return all
}

/** Returns the page of a branch if it was written with these values. */
export const pageOf = <V>({ stored }: Branch<V>, values: Values<V>): PageOfBranch<V> | undefined =>
  stored instanceof PageOfBranch && stored.values === values ? stored : undefined

/** Reads a node at its place in the tree. Throws `CodecError` for one that belongs elsewhere. */
export const readNode = <V>(
  reader: Reader,
  values: Values<V>,
  pages: PageReader,
  level: number,
  path: number
): Node<V> => {
  const kind = reader.u8()
  switch (kind) {
    case LEAF:
      return readLeaf(reader, decoding(values, pages), level, path)
    case LONG:
    case EARLIER_LONG:
      return readLong(reader, kind, values, pages, level, path)
    case COLLISION:
      return readCollision(reader, decoding(values, pages), level, path)
    case BRANCH: {
      if (level > deepest) reader.fail("a branch below the deepest level")
      const bitmap = reader.u32() | 0
      const children: Array<Node<V>> = []
      for (let slot = 0; slot < 32; slot++) {
        if ((bitmap & (1 << slot)) === 0) continue
        children.push(readNode(reader, values, pages, level + 1, path | slot << level * bits))
      }
      return children.length > 1 || children[0] instanceof Branch
        ? new Branch(bitmap, children, undefined)
        : reader.fail("a branch with a single key")
    }
    case PAGE:
    case EARLIER_PAGE: {
      const branch = unread(new PageOfBranch(values, readName(reader), level, path, 0, pages))
      const known = readKnown(reader, values)
      if (kind === PAGE) branch.known = known
      return branch
    }
    default:
      return reader.fail(`unknown kind of node: ${kind}`)
  }
}

const decoding = <V>(values: Values<V>, pages: PageReader): Decode<V> => {
  const { paged } = values.codec
  return decoderOf(values, paged && ((reader) => paged.read(reader, pages)))
}

const readKnown = <V>(reader: Reader, { add }: Values<V>): Known =>
  new Known(add, Digest.ofLanes([reader.u32(), reader.u32()]))

const readLong = <V>(
  reader: Reader,
  kind: number,
  values: Values<V>,
  pages: PageReader,
  level: number,
  path: number
): Leaf<V> => {
  const key = reader.string()
  const hash = hashAt(reader, key, level, path)
  const name = readName(reader)
  const long = { name, bytes: kind === LONG ? reader.varint() : pages.read(name).bytes.length, pages }
  const read = reading(key, long, values)
  const leaf = kind === LONG ? new UnreadLeaf(hash, key, readKnown(reader, values), read) : new Leaf(hash, key, read())
  remember(values, leaf, long)
  return leaf
}

/** A function of its own, so that the result holds no reader besides that of `long`. */
const reading = <V>(key: string, long: LongValue, values: Values<V>) => (): V => {
  const pages = long.pages! // a value is read once
  const value = readPage(long.name, pages, (content) => {
    const one = decoderOf(values)(content)
    if (content.breaches !== 0) surveyPage(new Leaf(0, key, one), values, pages)
    return one
  })
  long.pages = undefined
  return value
}
