/**
 * The entries of a replicated state machine in a shared log: operations of clients, and snapshots. Both contain the
 * Schemas under which they were written.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Codec } from "../../../../network/Codec.js"
import { Reader, Writer } from "../../../../network/Codec.js"
import { copyOf } from "../../../../network/codec/slab.js"
import { join } from "../../../../protocols/replication/Images.js"
import type { Operation } from "../../../../protocols/replication/Types.js"
import type { Entry as Written } from "../../../../protocols/shared-log/Types.js"
import { operationCodec } from "../replica/algorithms/clientCodec.js"
import { type Batch, executable } from "../replica/batch.js"
import { controlBatch } from "../replica/controlEntries.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import { stopAll } from "./otherProtocols.js"
import type { Read, Schemas } from "./schemas.js"
import type { Entry, Snapshot } from "./types.js"

/**
 * The first byte of entries and snapshots. A node halts at one that it does not know, so a new one keeps the nodes of a
 * lower protocol from serving beside this one. 2 is the mark of an import (`import.ts`).
 */
const format = 3

/** Stored entries and snapshots may begin with this byte instead. Their layout is the same. */
const firstFormat = 1

/** A receipt is an empty command of this session, which never exists. So it is never executed. */
const receiptSession = 0

const codecOf = <C>(command: Codec<Batch<C>>): Codec<Operation<Batch<C>>> => {
  const { decode, encode } = operationCodec(command)
  return { encode: (operation, writer) => encode({ term: 0, ...operation }, writer), decode }
}

export class Entries<S, C, R> {
  private readonly codec: Codec<Operation<Batch<C>>>
  private readonly readers = new Map<number, { readonly read: Read<Operation<Batch<C>>>; readonly other?: string }>()
  private readonly writer = new Writer(4_096)
  /** The position of the last command that each other release has proposed or has a receipt for, by its text. */
  readonly lastCommands = new Map<string, number>()
  /** The same for the release of this node. Both count only entries that were read. */
  lastOwnCommand = 0

  constructor(
    private readonly machine: string,
    private readonly layout: SchemaReader<S, C, R>,
    private readonly schemas: Schemas
  ) {
    this.codec = layout.messages((command) => codecOf(command))
  }

  encode(operation: Operation<Batch<C>>): Uint8Array {
    const { writer } = this
    writer.reset()
    writer.u8(format)
    writer.varint(this.schemas.own)
    this.codec.encode(operation, writer)
    return copyOf(writer.bytes, 0, writer.length)
  }

  /** The entry which says that this release executes the commands up to a position (`Receipts`). */
  receipt(position: number): Uint8Array {
    const command = controlBatch({ _tag: "Mark" })
    return this.encode({ _tag: "Command", session: receiptSession, sequence: position, lowest: 0, command })
  }

  /**
   * Fails with `NodeHalted` if this node cannot read an entry. Otherwise its state would differ from that of the
   * others.
   */
  decodeAll(entries: ReadonlyArray<Entry>) {
    return Effect.forEach(entries, ({ data, position }) => {
      const reader = new Reader(data)
      return Effect.flatMap(
        this.readerOf(reader, position),
        ({ other, read }): Effect.Effect<Written<Batch<C>>> =>
          Effect.sync(() => {
            const operation = this.read(position, () => read(reader))
            const last = lastCommandOf(operation, position)
            if (other === undefined) this.lastOwnCommand = Math.max(last, this.lastOwnCommand)
            else if (last > (this.lastCommands.get(other) ?? 0)) this.lastCommands.set(other, last)
            return { position, operation }
          })
      )
    })
  }

  /** Brings `lastCommands` up to date with entries that the node does not execute yet. */
  noteOthers(entries: ReadonlyArray<Entry>) {
    const isOther = ({ data, position }: Entry) =>
      this.read(position, () => schemasIn(new Reader(data))) !== this.schemas.own
    return this.decodeAll(entries.filter(isOther))
  }

  /** Returns the text of the Schemas under which an entry was written, if it stands for commands after a position. */
  writerOf(entry: Entry, after: number) {
    return Effect.flatMap(this.decodeAll([entry]), ([written]) => {
      const { operation, position } = written!
      return lastCommandOf(operation, position) <= after
        ? Effect.succeed(undefined)
        : this.schemas.textAt(this.read(position, () => schemasIn(new Reader(entry.data))))
    })
  }

  private read<A>(position: number, read: () => A): A {
    return executable(this.machine, `the entry at position ${position} of the log`, read)
  }

  /** Returns how to read the rest of an entry, and its text if another release has written it. */
  private readerOf(reader: Reader, position: number) {
    return Effect.suspend(() => {
      const schemas = this.read(position, () => schemasIn(reader))
      const known = this.readers.get(schemas)
      if (known !== undefined) return Effect.succeed(known)
      return Effect.map(this.schemas.textAt(schemas), (text) => {
        const read = text === this.layout.text
          ? (from: Reader) => this.codec.decode(from)
          : this.read(position, () => this.codec.under!(text)) // `messages` has it
        const found = { read, ...(text !== this.layout.text && { other: text }) }
        this.readers.set(schemas, found)
        return found
      })
    })
  }

  /** A snapshot in pieces: a head, and the image. */
  snapshot(position: number, data: Uint8Array, pieceBytes: number): Snapshot<never> {
    const pieces = Array.from(
      { length: Math.ceil(data.length / pieceBytes) },
      (_, i) => data.subarray(i * pieceBytes, (i + 1) * pieceBytes)
    )
    return { position, pieces: Stream.fromIterable([snapshotHead(this.schemas.own), ...pieces]) }
  }

  /** The image, with its layout if that differs from the layout of this node. */
  load<E>({ pieces, position }: Snapshot<E>) {
    return Effect.flatMap(Stream.runCollect(pieces), ([head, ...rest]) => {
      const schemas = this.read(position, () => schemasIn(new Reader(head ?? new Uint8Array(0))))
      const data = join(rest, rest.reduce((size, { length }) => size + length, 0))
      return Effect.map(
        this.schemas.textAt(schemas),
        (text) => ({ index: position, data, ...(text !== this.layout.text && { layout: text }) })
      )
    })
  }
}

/** The first piece of a snapshot whose Schemas are at this position of their log. */
export const snapshotHead = (schemas: number): Uint8Array => {
  const writer = new Writer(16)
  writer.u8(format)
  writer.varint(schemas)
  return writer.finish()
}

/** Returns the position of the last command that an entry has or is a receipt for, or 0. */
const lastCommandOf = <C>(operation: Operation<Batch<C>>, position: number): number => {
  if (operation._tag !== "Command") return 0
  return operation.session === receiptSession ? operation.sequence : operation.command.size > 0 ? position : 0
}

const schemasIn = (reader: Reader): number => {
  const found = reader.u8()
  return found === format || found === firstFormat
    ? reader.varint()
    : reader.fail(`format ${found}, which a later release wrote; ${stopAll}`)
}
