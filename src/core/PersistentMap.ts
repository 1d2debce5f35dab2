/**
 * An immutable map with string keys, whose versions share their structure. It is a hash array mapped trie with five
 * bits per level.
 *
 * Cost: `get`, `set` and `delete` take O(log32 n) and copy at most one path. Keys that were chosen to collide take
 * O(collisions). The structure depends only on the content, so equal maps iterate in the same order on every machine.
 *
 * A map that was read from pages (core/Pages) reads each part when it is first needed. Every operation can then throw
 * `PageLost`.
 *
 * Source: P. Bagwell, "Ideal Hash Trees", 2001; canonical deletion as in Steindorfer and Vinju, "Optimizing Hash-Array
 * Mapped Tries", 2015.
 *
 * @since 0.1.0
 */

import type { Digest } from "./Canonical.js"
import type { Add, Node, Owner, Packer } from "./internal/trie.js"
import { Change, changed, collect, hashOf, insert, Leaf, leafOf, placed, remove, walk } from "./internal/trie.js"
import { digested } from "./internal/trieDigest.js"

/**
 * An immutable map with string keys.
 *
 * @example
 * ```ts
 * import { PersistentMap } from "synod"
 *
 * const map = PersistentMap.empty<number>().set("a", 1)
 * map.set("a", 2).get("a") // 2
 * map.get("a") // 1
 * ```
 *
 * @since 0.1.0
 * @category models
 */
export class PersistentMap<out V> {
  private static readonly none: PersistentMap<never> = new PersistentMap<never>(undefined, 0)

  /** @internal */
  protected constructor(private readonly root: Node<V> | undefined, readonly size: number) {}

  /** Returns the empty map. */
  static empty<V>(): PersistentMap<V> {
    return PersistentMap.none
  }

  /** Creates a map from entries. If a key is repeated, the last entry counts. */
  static from<V>(entries: Iterable<readonly [string, V]>): PersistentMap<V> {
    const draft = PersistentMap.draft(PersistentMap.empty<V>())
    for (const [key, value] of entries) draft.set(key, value)
    return draft.finish()
  }

  /** @internal Returns the root of the tree. */
  static rootOf<V>(map: PersistentMap<V>): Node<V> | undefined {
    return map.root
  }

  /** @internal Creates a map from a tree that has this number of keys. */
  static withRoot<V>(root: Node<V>, size: number): PersistentMap<V> {
    return new PersistentMap(root, size)
  }

  /**
   * Starts a draft, for many changes at once. Drafts with the same `series` also change in place what earlier ones of
   * the series have created. Use this only if the maps of the earlier drafts are no longer used.
   */
  static draft<V>(map: PersistentMap<V>, series?: object): Draft<V> {
    return new Draft<V>(
      map,
      map.root,
      (root, size) => root === undefined ? PersistentMap.none : new PersistentMap(root, size),
      series
    )
  }

  get(key: string): V | undefined {
    return leafOf(this.root, key)?.value
  }

  has(key: string): boolean {
    return leafOf(this.root, key) !== undefined
  }

  /** Returns the map with this entry, or the same map if it already has it. */
  set(key: string, value: V): PersistentMap<V> {
    const leaf = new Leaf(hashOf(key), key, value)
    if (this.root === undefined) return new PersistentMap<V>(leaf, 1)
    const change = new Change<V>(undefined)
    const root = insert(this.root, leaf, 0, change)
    return root === this.root ? this : new PersistentMap(root, this.size + change.grown)
  }

  /** Returns the map without this key, or the same map if it does not have it. */
  delete(key: string): PersistentMap<V> {
    if (this.root === undefined) return this
    const root = remove(this.root, hashOf(key), key, 0)
    if (root === this.root) return this
    return root === undefined ? PersistentMap.none : new PersistentMap(root, this.size - 1)
  }

  /** Iterates over the entries. The order depends only on the content. */
  *[Symbol.iterator](): IterableIterator<readonly [string, V]> {
    if (this.root !== undefined) yield* walk(this.root)
  }

  /**
   * Yields the entries that an earlier version lacks or has with another value. Takes time only for the parts that the
   * two versions do not share. Values are compared by identity, and an object that was read from a page again is another
   * one.
   *
   * @example
   * ```ts
   * import { PersistentMap } from "synod"
   *
   * const before = PersistentMap.from([["a", 1], ["b", 1]])
   * const changes = [...before.set("b", 2).delete("a").changesSince(before)] // [["b", 2]]
   * ```
   */
  *changesSince(before: PersistentMap<V>): IterableIterator<readonly [string, V]> {
    if (this.root !== undefined) yield* changed(before.root, this.root)
  }

  /**
   * Adds the content to a digest, and yields after each branch, so that the caller can pause. Digests of branches are
   * cached, so the digest of the next version takes time only for what has changed. `add` adds a value, and must be the
   * same function each time.
   *
   * @example
   * ```ts
   * import { Canonical } from "synod"
   * import { PersistentMap } from "synod"
   *
   * const add = (value: number, into: Canonical.Digest): void => void into.number(value)
   * const digest = new Canonical.Digest()
   * for (const _ of PersistentMap.from([["a", 1]]).digest(add, digest)) continue
   * digest.toString()
   * ```
   */
  *digest(add: Add<V>, into: Digest): IterableIterator<void> {
    into.number(this.size)
    if (this.root !== undefined) yield* digested(this.root, add, into, 0)
  }

  /** Returns the content for JSON and canonical encodings: the entries sorted by key. */
  toJSON(): ReadonlyArray<readonly [string, V]> {
    const entries: Array<readonly [string, V]> = []
    if (this.root !== undefined) collect(this.root, entries)
    return entries.sort(([a], [b]) => a < b ? -1 : 1)
  }
}

/**
 * Collects many changes to a map, without creating the versions in between. Nodes that the draft has created are
 * changed in place, so paths that several keys share are copied only once.
 *
 * @since 0.1.0
 * @category models
 */
export class Draft<in out V> {
  /** Number of keys. */
  size: number
  private isChanged = false
  private packer: Packer<V> | undefined = undefined

  /** @internal */
  constructor(
    private map: PersistentMap<V>,
    private root: Node<V> | undefined,
    private readonly make: (root: Node<V> | undefined, size: number) => PersistentMap<V>,
    private owner: Owner = {}
  ) {
    this.size = map.size
  }

  /** @internal Lets a packer keep the entries that this draft writes as bytes. */
  packedBy(packer: Packer<V> | undefined): this {
    this.packer = packer
    return this
  }

  get(key: string): V | undefined {
    return leafOf(this.root, key)?.value
  }

  set(key: string, value: V): void {
    const leaf = new Leaf(hashOf(key), key, value)
    const { owner, packer, size } = this
    const change = new Change(owner, packer !== undefined && size >= packer.fromSize ? packer : undefined)
    this.root = this.root === undefined ? placed(leaf, change) : insert(this.root, leaf, 0, change)
    this.isChanged ||= change.isMade
    this.size += change.grown
  }

  /** Removes a key. Returns whether it was there. */
  delete(key: string): boolean {
    if (this.root === undefined) return false
    const root = remove(this.root, hashOf(key), key, 0)
    if (root === this.root) return false
    this.root = root
    this.isChanged = true
    this.size--
    return true
  }

  /**
   * Returns the map with all changes so far, or the original map if nothing has changed. Later changes of the draft do
   * not affect it.
   */
  finish(): PersistentMap<V> {
    if (this.isChanged) this.map = this.make(this.root, this.size)
    this.isChanged = false
    this.owner = {}
    return this.map
  }
}
