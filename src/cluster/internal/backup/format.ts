/**
 * The bytes of an archive: a magic text, a version, and frames. Version 1 has only durable actors, and version 2 a whole node.
 *
 * ```
 * 1     = Epochs, Rows..., End
 * 2     = Manifest, [Epochs, Rows...], (State..., StateEnd) for each service of the manifest, End
 * frame = length (4 bytes, big-endian), content, SHA-256 of the previous checksum and the content
 * ```
 *
 * The checksums form a chain, so a frame that is missing, repeated or of another archive is found.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { CodecError, Reader, Writer } from "../../../network/codec/bytes.js"
import { ownedTables, type Table } from "../../../protocols/durable-actors/Rows.js"
import { ActorArchiveError } from "./error.js"
import { Manifest } from "./manifest.js"

type Row = readonly [key: string, value: Uint8Array]

export type Frame =
  | { readonly _tag: "Epochs"; readonly epochs: ReadonlyArray<number> }
  | { readonly _tag: "Rows"; readonly table: Table; readonly partition: number; readonly rows: ReadonlyArray<Row> }
  | { readonly _tag: "Manifest"; readonly manifest: Manifest }
  | { readonly _tag: "State"; readonly bytes: Uint8Array }
  | { readonly _tag: "StateEnd" }
  | { readonly _tag: "End" }

/** The members are not copied: they are the nodes of the source. */
export const archivedTables: ReadonlyArray<Table> = [...ownedTables, "schemas"]

export const magic = Buffer.from("synod actors\n")
const checksumBytes = 32

/** A damaged length must not make the reader collect the whole input. */
const maxFrameBytes = 134_217_728

const checksumOf = (previous: Uint8Array, content: Uint8Array): Buffer =>
  createHash("sha256").update(previous).update(content).digest()

/** Returns a function that encodes the frames of one archive, in their order. */
export const makeEncoder = (): (frame: Frame) => Uint8Array => {
  let checksum: Uint8Array = new Uint8Array()
  return (frame) => {
    const writer = new Writer()
    writer.string(frame._tag)
    if (frame._tag === "Manifest") writer.string(JSON.stringify(frame.manifest))
    else if (frame._tag === "State") writer.blob(frame.bytes)
    else if (frame._tag === "Epochs") {
      writer.varint(frame.epochs.length)
      for (const epoch of frame.epochs) writer.varint(epoch)
    } else if (frame._tag === "Rows") {
      writer.string(frame.table)
      writer.varint(frame.partition)
      writer.varint(frame.rows.length)
      for (const [key, value] of frame.rows) {
        writer.string(key)
        writer.blob(value)
      }
    }
    const content = writer.finish()
    const length = Buffer.alloc(4)
    length.writeUInt32BE(content.length)
    const opening = checksum.length === 0 ? [magic, Uint8Array.of(frame._tag === "Manifest" ? 2 : 1)] : []
    checksum = checksumOf(checksum, content)
    return Buffer.concat([...opening, length, content, checksum])
  }
}

/** Reads an archive in pieces of any size. Its methods throw an `ActorArchiveError`. */
export class Decoder {
  private pieces: Array<Uint8Array> = []
  private buffered = 0
  /** The number of bytes that were taken. */
  private offset = 0
  private expected: "opening" | "length" | "frame" | "nothing" = "opening"
  private needed = magic.length + 1
  private checksum: Uint8Array = new Uint8Array()
  /** The kinds of frame that may come next. */
  private allowed: ReadonlyArray<Frame["_tag"]> = []
  private statesLeft = 0

  /** Returns the frames that this piece completes. The caller may reuse the piece. */
  push(piece: Uint8Array): ReadonlyArray<Frame> {
    this.buffered += piece.length
    if (this.buffered < this.needed) {
      this.pieces.push(Uint8Array.from(piece))
      return []
    }
    let rest = Buffer.concat([...this.pieces, piece])
    const frames: Array<Frame> = []
    for (let taken = this.needed; rest.length >= taken; taken = this.needed) {
      const frame = this.take(rest.subarray(0, taken))
      if (frame !== undefined) frames.push(frame)
      rest = rest.subarray(taken)
      this.offset += taken
    }
    this.pieces = [rest]
    this.buffered = rest.length
    return frames
  }

  /** The input has ended. */
  end(): void {
    if (this.expected !== "nothing") throw this.damaged("it ends too early")
  }

  private take(bytes: Buffer): Frame | undefined {
    switch (this.expected) {
      case "nothing":
        throw this.damaged("bytes follow its end")
      case "opening":
        if (!magic.equals(bytes.subarray(0, magic.length))) throw this.damaged("it is no export of durable actors")
        if (bytes.at(-1) !== 1 && bytes.at(-1) !== 2) throw unknown(`the format ${bytes.at(-1)}`)
        this.allowed = [bytes.at(-1) === 1 ? "Epochs" : "Manifest"]
        return this.expect("length", 4)
      case "length":
        if (bytes.readUInt32BE() > maxFrameBytes) throw this.damaged("a frame is too long")
        return this.expect("frame", bytes.readUInt32BE() + checksumBytes)
      case "frame": {
        const content = bytes.subarray(0, -checksumBytes)
        const checksum = this.checksum = checksumOf(this.checksum, content)
        if (!checksum.equals(bytes.subarray(-checksumBytes))) throw this.damaged("a checksum is wrong")
        const frame = this.decode(content)
        this.follow(frame)
        if (frame._tag === "End") this.expect("nothing", 1)
        else this.expect("length", 4)
        return frame
      }
    }
  }

  private expect(expected: Decoder["expected"], needed: number): undefined {
    this.expected = expected
    this.needed = needed
  }

  private follow(frame: Frame): void {
    const { _tag } = frame
    if (!this.allowed.includes(_tag)) throw this.damaged("a frame is out of place")
    if (frame._tag === "Manifest") this.statesLeft = frame.manifest.services.length
    if (_tag === "StateEnd") this.statesLeft--
    this.allowed = [
      ...this.statesLeft > 0 ? ["State", "StateEnd"] as const : ["End"] as const,
      ..._tag === "Manifest" ? ["Epochs"] as const : _tag === "Epochs" || _tag === "Rows" ? ["Rows"] as const : []
    ]
  }

  private decode(content: Uint8Array): Frame {
    const reader = new Reader(content)
    try {
      const _tag = reader.string()
      if (_tag === "End" || _tag === "StateEnd") return { _tag }
      if (_tag === "Manifest") return { _tag, manifest: manifestIn(reader.string()) }
      if (_tag === "State") return { _tag, bytes: reader.blob() }
      if (_tag === "Epochs") return { _tag, epochs: Array.from({ length: reader.count() }, () => reader.varint()) }
      if (_tag !== "Rows") throw unknown(`the frame ${_tag}`)
      const name = reader.string()
      const table = archivedTables.find((one) => one === name)
      if (table === undefined) throw unknown(`the table ${name}`)
      const partition = reader.varint()
      const rows = Array.from({ length: reader.count() }, () => [reader.string(), reader.blob()] as const)
      return { _tag, table, partition, rows }
    } catch (error) {
      throw error instanceof CodecError ? this.damaged(error.reason) : error
    }
  }

  private damaged(reason: string): ActorArchiveError {
    const detail = `the archive is damaged at byte ${this.offset}: ${reason}; use another copy, or take a new one`
    return new ActorArchiveError({ reason: "Damaged", detail })
  }
}

/** Runs a method of a `Decoder`. */
export const decoding = <A>(step: () => A): Effect.Effect<A, ActorArchiveError> =>
  Effect.catchDefect(Effect.sync(step), (error) => error instanceof ActorArchiveError ? error : Effect.die(error))

const manifestIn = (json: string): Manifest => {
  try {
    return Schema.decodeUnknownSync(Manifest)(JSON.parse(json))
  } catch {
    throw unknown("a list of services")
  }
}

const unknown = (what: string): ActorArchiveError =>
  new ActorArchiveError({
    reason: "Version",
    detail: `the archive has ${what}, which this release does not know; import it with the release that has written it`
  })
