/** Reads a backup, and checks all of it. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import { asUtf8, nameOf } from "../../../cluster/input/files.js"
import type { ActorArchiveError } from "../../../cluster/internal/backup/error.js"
import type { Pieces } from "../../../cluster/internal/backup/open.js"
import type { Head } from "../../../server/backupFormat.js"
import { foreign, readHead, readLine } from "../../../server/backupFormat.js"
import type { Sink } from "../../../services/key-value/internal/bootstrap.js"
import { BadInput } from "../../Errors.js"

const lineBreak = 0x0a

/** The longest value has 2 MiB, and JSON writes a byte as six at most. */
const maxLineBytes = 16 * 1024 * 1024

/** Takes a backup and does nothing with it. */
export const ignored: Sink = { begin: () => {}, lease: () => {}, entry: () => {} }

/** Tells the operator what a stale backup has taken from the log. */
export const unconfirmedNote = (commands: number): string =>
  `The backup includes ${commands} commands whose commit is unknown, because they may have been acknowledged.`

export const badInputOf = (file: string) => ({ message, reason }: ActorArchiveError): BadInput =>
  new BadInput({ message: reason === "File" ? message : `${nameOf(file)}: ${message}` })

/** Hands the content to a sink. It fails at the first line that is not that of a whole backup. */
export const readBackup = (
  file: string,
  pieces: Pieces,
  sink: Sink
): Effect.Effect<Head & { readonly sha256: string }, BadInput> =>
  Effect.gen(function*() {
    const refuse = (reason: string) => new BadInput({ message: `${nameOf(file)}: ${reason}` })
    const reader = new Reader(sink)
    yield* Stream.runForEach(asUtf8(Stream.mapError(pieces, badInputOf(file)), file), (bytes) => {
      const problem = reader.push(bytes)
      return problem === undefined ? Effect.void : refuse(problem)
    })
    const problem = reader.finish()
    return problem === undefined ? { ...reader.head!, sha256: reader.sha256 } : yield* refuse(problem) // a whole backup has a head
  })

/** Checks a backup that arrives in pieces. */
export class Reader {
  head: Head | undefined
  /** From the last line. */
  sha256 = ""
  private count = 0
  private keys = 0
  private isOver = false
  private readonly hash = createHash("sha256")
  /** The beginning of a line whose end has not arrived. */
  private rest: Array<Uint8Array> = []
  private restBytes = 0

  constructor(private readonly sink: Sink) {}

  /** Returns what is wrong with the lines that end in this piece. */
  push(piece: Uint8Array): string | undefined {
    const end = piece.lastIndexOf(lineBreak) + 1
    if (end > 0) {
      const problem = this.lines(Buffer.concat([...this.rest, piece.subarray(0, end)]))
      if (problem !== undefined) return problem
      this.rest = []
      this.restBytes = 0
    }
    this.rest.push(piece.subarray(end))
    this.restBytes += piece.length - end
    return this.restBytes > maxLineBytes ? this.damaged(this.count + 1) : undefined
  }

  /** Returns why the pieces are not a whole backup. */
  finish(): string | undefined {
    // an editor may have removed the last line break
    const problem = this.restBytes === 0 ? undefined : this.push(Uint8Array.of(lineBreak))
    if (problem !== undefined) return problem
    if (this.head === undefined) return foreign
    return this.isOver
      ? undefined
      : `is incomplete: it has ${this.keys} of ${this.head.keys} keys, and its last line is missing`
  }

  private damaged(line: number): string {
    return this.head === undefined ? foreign : `line ${line}: is damaged`
  }

  private lines(bytes: Buffer): string | undefined {
    for (let start = 0; start < bytes.length;) {
      const end = bytes.indexOf(lineBreak, start) + 1
      const problem = this.line(bytes.subarray(start, end))
      if (problem !== undefined) return problem
      start = end
    }
    return undefined
  }

  private line(bytes: Buffer): string | undefined {
    const text = bytes.toString("utf8", 0, bytes.length - 1)
    this.count++
    if (this.isOver) return text.trim() === "" ? undefined : `line ${this.count}: follows the end of the backup`
    if (this.head === undefined) {
      const head = readHead(text)
      if (Result.isFailure(head)) return head.failure
      this.head = head.success
      this.hash.update(bytes)
      this.sink.begin({ begun: this.head.begun, revision: this.head.revision })
      return undefined
    }
    const line = readLine(text)
    if (line === undefined) return this.damaged(this.count)
    if (line._tag === "End") {
      this.isOver = true
      this.sha256 = line.sha256
      return line.sha256 === this.hash.digest("hex") && line.keys === this.keys
        ? undefined
        : "is damaged: its content does not match the hash in its last line"
    }
    this.hash.update(bytes)
    if (line._tag === "Lease") this.sink.lease(line.lease)
    else {
      this.keys++
      this.sink.entry(line.entry)
    }
    return undefined
  }
}
