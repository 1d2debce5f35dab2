/**
 * The entries of a `PersistentMap` in pages: the kinds of nodes, and how keys with their values are read.
 *
 * @internal
 */
import type { Add } from "../../../core/internal/trie.js"
import { Collision, hashOf, Leaf } from "../../../core/internal/trie.js"
import type { PageName, PageReader } from "../../../core/Pages.js"
import type { Reader } from "../bytes.js"
import type { Codec } from "../types.js"

/** The kinds of nodes. */
export const LEAF = 0
export const COLLISION = 1
export const BRANCH = 2
/** A branch in another page, with its digest. */
export const PAGE = 5
/** A leaf whose value is in a page of its own, with the length of that page and the digest of the leaf. */
export const LONG = 6
/** These two are only read. The first has a digest that is no longer used, and the second has only a name. */
export const EARLIER_PAGE = 3
export const EARLIER_LONG = 4

/** Bits of the hash that choose a child. */
export const bits = 5

/** Branches of this level choose a child by the last bits of the hash. */
export const deepest = 6

/** The page of a value, with its length. */
export interface LongValue {
  readonly name: PageName
  readonly bytes: number
  /** Set while the value is unread. A reader that is no longer needed would keep pages in its store. */
  pages?: PageReader | undefined
}

/** Remembers the page of a value. */
export const remember = <V>(values: Values<V>, leaf: Leaf<V>, value: LongValue): void => {
  values.longs ??= new WeakMap()
  values.longs.set(leaf, value)
}

/** The values of a map: their codec, and how they are added to a digest. Compared by identity. */
export interface Values<V> {
  readonly codec: Codec<V>
  readonly add: Add<V>
  /** The pages of long values. `undefined` until there is one. */
  longs?: WeakMap<Leaf<V>, LongValue> | undefined
  /** Counts how often parts of such maps have left memory. Branches that are written or read later are younger. */
  age: number
  /** Receives each value that is read from a page. */
  onRead?: ((value: V) => void) | undefined
}

export type Decode<V> = (reader: Reader) => V

/** Returns how to read a value for a leaf. */
export const decoderOf = <V>({ codec, onRead }: Values<V>, decode: Decode<V> = codec.decode): Decode<V> =>
  onRead === undefined ? decode : (reader) => {
    const value = decode(reader)
    onRead(value)
    return value
  }

export const readLeaf = <V>(reader: Reader, decode: Decode<V>, level: number, path: number): Leaf<V> => {
  const key = reader.string()
  return new Leaf(hashAt(reader, key, level, path), key, decode(reader))
}

export const readCollision = <V>(reader: Reader, decode: Decode<V>, level: number, path: number): Collision<V> => {
  const leaves: Array<Leaf<V>> = []
  for (let count = reader.count(); count > 0; count--) leaves.push(readLeaf(reader, decode, level, path))
  const [first, second] = leaves
  return first !== undefined && second !== undefined && leaves.every(({ hash }) => hash === first.hash)
    ? new Collision(first.hash, leaves)
    : reader.fail("a collision of keys with different hashes")
}

/** Returns the hash of a key that was read at this place. Throws `CodecError` if it belongs elsewhere. */
export const hashAt = (reader: Reader, key: string, level: number, path: number): number => {
  const hash = hashOf(key)
  const mask = level > deepest ? -1 : (1 << level * bits) - 1
  if (((hash ^ path) & mask) !== 0) reader.fail(`the key ${JSON.stringify(key)} is in the wrong branch`)
  return hash
}
