/**
 * Branches of a `PersistentMap` whose keys stay in the bytes of their page until they are needed. The page refers to no
 * other page.
 *
 * @internal
 */
import { Digest } from "../../../core/Canonical.js"
import type { Add, Node, Packed, Place } from "../../../core/internal/trie.js"
import { Branch, childOf, Leaf } from "../../../core/internal/trie.js"
import { digestOfLeaf } from "../../../core/internal/trieDigest.js"
import type { PageName } from "../../../core/Pages.js"
import { PageLost } from "../../../core/Pages.js"
import { CodecError, Reader, type Writer } from "../bytes.js"
import type { Values } from "./mapEntries.js"
import { bits, BRANCH, COLLISION, decoderOf, deepest, LEAF, readCollision, readLeaf } from "./mapEntries.js"

/** A branch with fewer children is quickly read from bytes again. */
export const wideChildren = 8

/** Whether a branch is worth an object of its own. */
export const isWide = <V>({ children }: Branch<V>): boolean => children.length >= wideChildren

/** Packed children in the encoding that they have in a page. */
export abstract class PackedValues<V> implements Packed<V> {
  constructor(readonly values: Values<V>) {}

  abstract read(position: Place, slot: number): Node<V>
  abstract digest(position: Place, add: Add<V>, into: Digest): boolean
  /** Writes the bytes of a child. */
  abstract copy(position: Place, writer: Writer): void

  /** What was read once is often read again. It is kept as an object, unless it is quick to decode. */
  search(branch: Branch<V>, at: number, _key: string, hash: number, shift: number): Node<V> | undefined {
    const child = childOf(branch, at, (hash >>> shift - bits) & 31)
    if (this.values.codec.pass === undefined || (child instanceof Branch && isWide(child))) branch.children[at] = child
    return child
  }
}

/** Returns the packed children of a branch if they hold these values. */
export const packedBy = <V>({ packed }: Branch<V>, values: Values<V>): PackedValues<V> | undefined =>
  packed instanceof PackedValues && packed.values === values ? packed : undefined

/** The children of one branch in the bytes of a page. */
class PackedChildren<V> extends PackedValues<V> {
  constructor(
    values: Values<V>,
    private readonly name: PageName,
    private readonly bytes: Uint8Array,
    /** The place of the branch in the tree. */
    private readonly level: number,
    private readonly path: number
  ) {
    super(values)
  }

  read(position: Place, slot: number): Node<V> {
    const { bytes, level, name, path, values } = this
    const reader = new Reader(bytes, Number(position)).stored()
    const below = path | slot << level * bits
    try {
      switch (reader.u8()) {
        case LEAF:
          return readLeaf(reader, decoderOf(values), level + 1, below)
        case COLLISION:
          return readCollision(reader, decoderOf(values), level + 1, below)
        default:
          reader.offset--
          return readPacked(reader, values, name, level + 1, below)
      }
    } catch (error) {
      throw this.lost(error)
    }
  }

  digest(position: Place, add: Add<V>, into: Digest): boolean {
    const { bytes, values } = this
    if (add !== values.add) return false
    try {
      digestBytes(new Reader(bytes, Number(position)).stored(), values, into)
      return true
    } catch (error) {
      throw this.lost(error)
    }
  }

  copy(position: Place, writer: Writer): void {
    const reader = new Reader(this.bytes, Number(position)).stored()
    passOver(reader, this.values)
    writer.raw(this.bytes.subarray(Number(position), reader.offset))
  }

  private lost(error: unknown): unknown {
    return error instanceof CodecError ? new PageLost(this.name, `its content cannot be read: ${error.message}`) : error
  }
}

/** Whether the branches of a page with these children can be packed. */
export const isLowest = <V>({ codec }: Values<V>, children: ReadonlyArray<PageName>): boolean =>
  children.length === 0 && codec.paged === undefined

/** Reads a branch, and passes over its children. Throws `CodecError` for anything else. */
export const readPacked = <V>(
  reader: Reader,
  values: Values<V>,
  name: PageName,
  level: number,
  path: number
): Branch<V> => {
  if (reader.u8() !== BRANCH) reader.fail("not a branch")
  if (level > deepest) reader.fail("a branch below the deepest level")
  const bitmap = reader.u32() | 0
  const positions: Array<number> = []
  for (let left = bitmap; left !== 0; left &= left - 1) {
    positions.push(reader.offset)
    passOver(reader, values)
  }
  if (positions.length === 0 || (positions.length === 1 && reader.bytes[positions[0]!] !== BRANCH)) {
    reader.fail("a branch with a single key")
  }
  const branch = new Branch<V>(bitmap, positions, undefined)
  branch.packed = new PackedChildren(values, name, reader.bytes, level, path)
  return branch
}

/** Moves a reader to the end of a node. */
export const passOver = <V>(reader: Reader, values: Values<V>): void => {
  const kind = reader.u8()
  if (kind === BRANCH) { for (let left = reader.u32() | 0; left !== 0; left &= left - 1) passOver(reader, values) }
  else if (kind === LEAF) passEntry(reader, values)
  else if (kind === COLLISION) { for (let count = reader.count(); count > 0; count--) passEntry(reader, values) }
  else reader.fail(`unknown kind of node in a lowest page: ${kind}`)
}

const passEntry = <V>(reader: Reader, values: Values<V>): void => {
  reader.passString()
  passValue(reader, values)
}

/** Moves a reader to the end of a value. */
export const passValue = <V>(reader: Reader, { codec }: Values<V>): void => {
  if (codec.pass === undefined) codec.decode(reader)
  else codec.pass(reader)
}

/** Returns the digest of a branch whose kind was read. */
export const digestOfBranch = <V>(reader: Reader, values: Values<V>): Digest => {
  const bitmap = reader.u32() | 0
  const own = new Digest().int(bitmap)
  for (let left = bitmap; left !== 0; left &= left - 1) digestBytes(reader, values, own)
  return own
}

/** Adds a node to a digest as `trieDigest.ts` does, and decodes as little of it as possible. */
export const digestBytes = <V>(reader: Reader, values: Values<V>, into: Digest): void => {
  const { codec } = values
  const kind = reader.u8()
  if (kind === BRANCH) into.digest(digestOfBranch(reader, values))
  else if (kind === LEAF && codec.digest === undefined && codec.pass !== undefined) {
    const own = digestOfKey(reader)
    const start = reader.offset
    codec.pass(reader)
    into.digest(own.int(reader.offset - start).part(reader.bytes, start, reader.offset))
  } else {
    for (let count = kind === LEAF ? 1 : reader.count(); count > 0; count--) {
      into.digest(digestOfLeaf(new Leaf(0, reader.string(), codec.decode(reader)), values.add)) // the hash does not count
    }
  }
}

/** Returns the digest that `Digest.string` makes of the next string. ASCII is not decoded. */
const digestOfKey = (reader: Reader): Digest => {
  const digest = new Digest()
  const first = reader.offset
  const head = reader.varint()
  const start = reader.offset
  reader.offset += head >>> 1
  if ((head & 1) === 0 && digest.ascii(reader.bytes, start, reader.offset)) return digest
  reader.offset = first
  return digest.string(reader.string())
}
