/**
 * The short form of a `PersistentMap`. A branch whose short form reaches `hashedBytes` is replaced by its hash, which
 * is remembered with the branch. So the boundaries depend only on the content, and a change of one key changes the
 * hashes on one path.
 *
 * The name of a page is only the first half of such a hash. An attacker with enough time could find two contents with
 * the same name, so the short form does not use these names.
 *
 * @internal
 */
import type { Node } from "../../../core/internal/trie.js"
import { Branch, childrenOf, Collision, Leaf, loaded } from "../../../core/internal/trie.js"
import { PersistentMap } from "../../../core/PersistentMap.js"
import type { Writer } from "../bytes.js"
import type { Codec } from "../types.js"
import { condensedBy, hashFrom } from "./shortForm.js"

/** The kinds of nodes. */
const LEAF = 0
const LONG = 1
const COLLISION = 2
const BRANCH = 3
const HASHED = 4

const hashedBytes = 1_024

/** Below this level a branch has at most a thirty thousandth of the keys, and is condensed without a pause. */
const partLevel = 3

/**
 * The hashes of branches, and of leaves with long values. They are valid as long as these exist, because both never
 * change.
 */
type Known<V> = WeakMap<Node<V>, Uint8Array>

class Condenser<V> {
  constructor(private readonly codec: Codec<V>, private readonly known: Known<V>, private readonly writer: Writer) {}

  /** Writes a node with pauses. */
  *slowly(node: Node<V>, level: number): Generator<void> {
    if (node instanceof Leaf && this.codec.condense !== undefined) return yield* this.parts(node)
    if (!(node instanceof Branch) || level === partLevel || this.known.has(node)) {
      this.write(node)
      return yield
    }
    const children = childrenOf(node) // the node can leave memory during a pause
    const start = this.begin(node.bitmap)
    for (const child of children) yield* this.slowly(child, level + 1)
    this.end(node, start)
  }

  private write(node: Node<V>): void {
    const { known, writer } = this
    const hash = known.get(node)
    if (node instanceof Leaf) return this.leaf(node, hash)
    if (node instanceof Collision) {
      writer.u8(COLLISION)
      writer.varint(node.leaves.length)
      for (const leaf of node.leaves) this.write(leaf)
      return
    }
    if (hash !== undefined) {
      writer.u8(HASHED)
      return writer.raw(hash)
    }
    const start = this.begin(loaded(node).bitmap)
    for (const child of childrenOf(node)) this.write(child)
    this.end(node, start)
  }

  private leaf(leaf: Leaf<V>, hash: Uint8Array | undefined): void {
    const { codec, writer } = this
    if (codec.condense !== undefined) { for (const _ of this.parts(leaf)) continue }
    else if (hash !== undefined) this.long(leaf, hash)
    else {
      const start = writer.length
      writer.u8(LEAF)
      writer.string(leaf.key)
      const first = writer.length
      codec.encode(leaf.value, writer)
      if (writer.length - first < hashedBytes) return
      const found = hashFrom(writer, first)
      this.known.set(leaf, found)
      writer.truncate(start)
      this.long(leaf, found)
    }
  }

  private long({ key }: Leaf<V>, hash: Uint8Array): void {
    this.writer.u8(LONG)
    this.writer.string(key)
    this.writer.raw(hash)
  }

  /** A value that has a short form of its own. */
  private *parts({ key, value }: Leaf<V>): Generator<void> {
    this.writer.u8(LEAF)
    this.writer.string(key)
    yield* condensedBy(this.codec)(value, this.writer)
  }

  private begin(bitmap: number): number {
    const start = this.writer.length
    this.writer.u8(BRANCH)
    this.writer.u32(bitmap)
    return start
  }

  /** Replaces what was written since `begin` by its hash, if it is long enough. */
  private end(node: Branch<V>, start: number): void {
    const { known, writer } = this
    if (writer.length - start < hashedBytes) return
    const hash = hashFrom(writer, start)
    known.set(node, hash)
    writer.truncate(start)
    writer.u8(HASHED)
    writer.raw(hash)
  }
}

/** Returns how a map is condensed. */
export const condensedMap = <V>(codec: Codec<V>): Required<Codec<PersistentMap<V>>>["condense"] => {
  const known: Known<V> = new WeakMap()
  return function*(map, writer) {
    const root = PersistentMap.rootOf(map)
    writer.varint(map.size)
    if (root !== undefined) yield* new Condenser(codec, known, writer).slowly(root, 0)
  }
}
