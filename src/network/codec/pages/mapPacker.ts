/**
 * Packs the entries of a large `PersistentMap` while they are written. A small child of a wide branch becomes one
 * string, whose characters are the bytes that the child has in a page. A snapshot copies these bytes.
 *
 * With a million keys, the heap has 300 MB instead of 500, and a snapshot takes 3 to 4 us a key instead of 8 to 14. A put
 * takes as long as with objects. With an array of bytes for each branch it took twice as long.
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import type { Digest } from "../../../core/Canonical.js"
import type { Add, Change, Node, Packer, Place } from "../../../core/internal/trie.js"
import { Branch, Collision, hashOf, Leaf, ones, UnreadLeaf } from "../../../core/internal/trie.js"
import { Reader, Writer } from "../bytes.js"
import { bufferOf } from "../slab.js"
import type { Values } from "./mapEntries.js"
import { bits, BRANCH, decoderOf, LEAF, readCollision } from "./mapEntries.js"
import { digestBytes, isWide, packedBy, PackedValues, passOver, passValue, wideChildren } from "./mapPacked.js"

/** A longer child remains an object. It is less than a page, so a packed child never needs a page of its own. */
const longestChild = 1_024

/** Holds the child that is being read. */
let loaded = Buffer.allocUnsafeSlow(4 * longestChild)

const readerOf = (child: string): Reader => {
  if (child.length > loaded.length) loaded = Buffer.allocUnsafeSlow(child.length)
  return new Reader(loaded, 0, loaded.write(child, "latin1"))
}

/** The array of the writer that was used last, and a view of it. */
let viewed: readonly [Uint8Array, Buffer] | undefined

const viewOf = ({ bytes }: Writer): Buffer => {
  if (viewed?.[0] !== bytes) viewed = [bytes, bufferOf(bytes)]
  return viewed[1]
}

const isShort = <V>(leaf: Leaf<V>): boolean =>
  !(leaf instanceof UnreadLeaf) &&
  leaf.key.length + (typeof leaf.value === "string" ? leaf.value.length : 0) <= longestChild

/** Passes over a string if it is this one. Otherwise the position of the reader is unknown. */
const passes = (reader: Reader, key: string): boolean => {
  const { bytes, offset } = reader
  const { length } = key
  let isSame = reader.varint() === 2 * length
  const start = reader.offset
  for (let i = 0; i < length; i++) {
    const code = key.charCodeAt(i)
    if (code > 127) {
      reader.offset = offset
      return reader.string() === key
    }
    if (bytes[start + i] !== code) isSame = false
  }
  reader.offset += length
  return isSame
}

interface Vacancy {
  readonly at: number
  readonly bitmap: number
}

/** Packs maps with these values, and reads what it has packed. */
export class MapPacker<V> extends PackedValues<V> implements Packer<V> {
  private readonly writer = new Writer(4 * longestChild)

  constructor(values: Values<V>, readonly fromSize: number) {
    super(values)
  }

  pack(branch: Branch<V>, at: number): void {
    if (!isWide(branch) || !this.adopts(branch)) return // the parent of a narrow branch packs it
    const child = branch.children[at]!
    if (typeof child === "object") branch.children[at] = this.packed(branch, child)
  }

  /** Decodes only the value that was searched for. */
  override search(branch: Branch<V>, at: number, key: string, hash: number, shift: number): Node<V> | undefined {
    const child = String(branch.children[at])
    if (child.length > longestChild) return super.search(branch, at, key, hash, shift)
    const reader = readerOf(child)
    if (this.descend(reader, hash, shift) !== undefined) return undefined
    const decode = decoderOf(this.values)
    if (reader.u8() !== LEAF) return readCollision(reader, decode, 0, 0)
    return passes(reader, key) ? new Leaf(hash, key, decode(reader)) : undefined
  }

  /** Replaces the bytes of an entry, or adds them to a branch. */
  insert(branch: Branch<V>, child: string, leaf: Leaf<V>, shift: number, change: Change<V>): string | undefined {
    if (branch.packed !== this || !isShort(leaf)) return undefined
    const { values, writer } = this
    const reader = readerOf(child)
    const vacancy = this.descend(reader, leaf.hash, shift)
    const start = reader.offset
    if (vacancy === undefined) {
      if (reader.u8() !== LEAF || !passes(reader, leaf.key)) return undefined
      passValue(reader, values)
    } else if (ones(vacancy.bitmap) >= wideChildren) return undefined
    writer.reset()
    writer.skip(start)
    this.write(branch, leaf)
    const rest = writer.skip(child.length - reader.offset)
    if (writer.length > longestChild) return undefined
    const { bytes } = writer
    for (let i = 0; i < start; i++) bytes[i] = loaded[i]!
    for (let i = reader.offset, j = rest; i < child.length; i++, j++) bytes[j] = loaded[i]!
    if (vacancy !== undefined) writer.patchU32(vacancy.at, vacancy.bitmap)
    const next = viewOf(writer).toString("latin1", 0, writer.length)
    change.isMade = next !== child
    change.grown = vacancy === undefined ? 0 : 1
    return next
  }

  /**
   * Moves a reader to the leaf or collision with the same path as a hash. If there is no such node, it moves to where
   * that would be, and returns the bitmap that its branch would have, with the position of that bitmap.
   */
  private descend(reader: Reader, hash: number, first: number): Vacancy | undefined {
    for (let shift = first; reader.bytes[reader.offset] === BRANCH; shift += bits) {
      const at = ++reader.offset
      const bitmap = reader.u32() | 0
      const bit = 1 << ((hash >>> shift) & 31)
      for (let before = ones(bitmap & (bit - 1)); before > 0; before--) passOver(reader, this.values)
      if ((bitmap & bit) === 0) return { at, bitmap: bitmap | bit }
    }
    return undefined
  }

  read(position: Place): Node<V> {
    const child = String(position)
    const { values } = this
    const reader = readerOf(child)
    const kind = reader.u8()
    if (kind === LEAF) {
      const key = reader.string()
      return new Leaf(hashOf(key), key, decoderOf(values)(reader))
    }
    if (kind !== BRANCH) return readCollision(reader, decoderOf(values), 0, 0)
    const bitmap = reader.u32() | 0
    const children: Array<Place> = []
    for (let left = bitmap; left !== 0; left &= left - 1) {
      const start = reader.offset
      passOver(reader, values)
      children.push(child.slice(start, reader.offset))
    }
    const branch = new Branch<V>(bitmap, children, undefined)
    branch.packed = this
    return branch
  }

  digest(position: Place, add: Add<V>, into: Digest): boolean {
    if (add === this.values.add) digestBytes(readerOf(String(position)), this.values, into)
    return add === this.values.add
  }

  copy(position: Place, writer: Writer): void {
    const child = String(position)
    const at = writer.skip(child.length)
    viewOf(writer).write(child, at, "latin1")
  }

  /** Packs all children of a branch that is not packed as strings yet. Returns false if another codec has read it. */
  private adopts(branch: Branch<V>): boolean {
    if (branch.packed === this) return true
    if (packedBy(branch, this.values) !== branch.packed) return false
    const { children } = branch
    for (let at = 0; at < children.length; at++) children[at] = this.packed(branch, children[at]!)
    branch.packed = this
    return true
  }

  /** Returns a child as a string, or the child if it must remain an object. */
  private packed(parent: Branch<V>, child: Node<V> | Place): Node<V> | Place {
    const { writer } = this
    writer.reset()
    const isPacked = this.write(parent, child) && (typeof child !== "object" || writer.length <= longestChild)
    return isPacked ? viewOf(writer).toString("latin1", 0, writer.length) : child
  }

  private write(parent: Branch<V>, child: Node<V> | Place): boolean {
    const { values, writer } = this
    if (typeof child !== "object") {
      const packed = packedBy(parent, values)
      packed?.copy(child, writer)
      return packed !== undefined
    }
    if (child instanceof Leaf) {
      if (!isShort(child)) return false
      writer.u8(LEAF)
      writer.string(child.key)
      values.codec.encode(child.value, writer)
      return true
    }
    if (child instanceof Collision || child.bitmap === 0 || isWide(child)) return false
    writer.u8(BRANCH)
    writer.u32(child.bitmap)
    for (const below of child.children) if (!this.write(child, below)) return false
    return true
  }
}
