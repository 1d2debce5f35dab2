/**
 * Copies the state on disk of one member to another, piece by piece. The sender reads the pieces from one read
 * transaction while it continues, and holds one piece in memory.
 *
 * ```
 * newcomer -> member: PieceWanted 0 ... <- PieceSent 0 ... -> PieceWanted 1 ...
 * ```
 * The end has a checksum of all pieces, and the digest that the data must have.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { Buffer } from "node:buffer"
import type { NodeId } from "../../../../../core/NodeId.js"
import { PageLost } from "../../../../../core/Pages.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { Reader, Writer } from "../../../../../network/Codec.js"
import type { Endpoint } from "../../../../../network/Network.js"
import { checksum } from "../../../../../storage/internal/Checksum.js"
import type { StorageFailed } from "../../../../../storage/StorageError.js"
import type { CatchUp } from "../../../ReplicaStatus.js"
import type { OpenState } from "./engine.js"
import { PieceSent, PieceWanted } from "./messages.js"

/** The time without an answer after which a piece is requested again, and the number of such requests. */
const patienceMillis = 2_000
const attempts = 5
/** A copy ends when no piece was requested between two checks. */
const leaseMillis = 60_000

/** The bytes of an answer besides those of its piece. */
const overheadBytes = 32

type Original = Pick<OpenState<unknown>, "copy" | "digest">
type Answer = Pick<PieceSent, "bytes" | "isEnd" | "isPart">

const noCopy: Answer = { bytes: undefined, isEnd: false, isPart: false }

/** Returns the answers for a copy of the state as it is at the first step. */
function* answersOf(state: Original, maxBytes: number): Generator<Answer, void> {
  const digest = state.digest?.() ?? ""
  let sum = 0
  for (const piece of state.copy()) {
    sum = checksum(piece, sum)
    for (let at = 0; at < piece.length; at += maxBytes) {
      yield { bytes: piece.subarray(at, at + maxBytes), isEnd: false, isPart: at + maxBytes < piece.length }
    }
  }
  const summary = new Writer()
  summary.varint(sum)
  summary.string(digest)
  yield { bytes: summary.finish(), isEnd: true, isPart: false }
}

/** A copy that a member is reading. */
class Copy {
  isIdle = false
  sentBytes = 0
  private piece = -1
  private latest = noCopy

  constructor(readonly id: number, private readonly answers: Generator<Answer, void>) {}

  /** Returns the latest answer again, or the next one. */
  read(piece: number): Answer {
    this.isIdle = false
    if (piece === this.piece + 1) {
      this.piece = piece
      try {
        this.latest = this.answers.next().value ?? noCopy
        this.sentBytes += this.latest.bytes?.length ?? 0
      } catch {
        this.latest = noCopy // the state reports its damage or failure to its own node
      }
    }
    return piece === this.piece ? this.latest : noCopy
  }

  end(): void {
    this.answers.return()
  }
}

export class DiskExchange {
  progress: CatchUp | undefined
  links: (() => Pick<Endpoint<never>, "send"> | undefined) | undefined
  /** Maximum size of the content of a message. */
  messageBytes = Number.MAX_SAFE_INTEGER
  private readonly copies = new Map<NodeId, Copy>()
  private answer:
    | { readonly id: number; readonly piece: number; readonly sent: Deferred.Deferred<PieceSent> }
    | undefined

  /** `original` returns the state of this node, unless it must not be copied. */
  constructor(private readonly original: () => Original | undefined) {}

  private send(to: NodeId, message: PieceWanted | PieceSent): void {
    this.links?.()?.send(to, message as never) // these messages are not in the type of the endpoint
  }

  received(from: NodeId, message: unknown): boolean {
    if (message instanceof PieceWanted) this.send(from, this.answerTo(from, message))
    else if (message instanceof PieceSent) {
      const { answer } = this
      if (answer?.id === message.id && answer.piece === message.piece) {
        Deferred.doneUnsafe(answer.sent, Effect.succeed(message))
      }
    } else return false
    return true
  }

  private answerTo(from: NodeId, { id, piece }: PieceWanted): PieceSent {
    if (piece === 0 && this.copies.get(from)?.id !== id) {
      this.end(from)
      const state = this.original()
      if (state !== undefined) this.copies.set(from, new Copy(id, answersOf(state, this.messageBytes - overheadBytes)))
    }
    const copy = this.copies.get(from)
    const { bytes, isEnd, isPart } = copy?.id === id ? copy.read(piece) : noCopy
    return new PieceSent(id, piece, bytes, isEnd, isPart)
  }

  private end(receiver: NodeId): void {
    this.copies.get(receiver)?.end()
    this.copies.delete(receiver)
  }

  /** Ends the copies that nobody reads. Each of them keeps the disk from reclaiming space. */
  readonly expiring: Effect.Effect<never> = Microtask.forever(Effect.delay(
    Effect.sync(() => {
      for (const [receiver, copy] of this.copies) {
        if (copy.isIdle) this.end(receiver)
        copy.isIdle = true
      }
    }),
    leaseMillis
  ))

  /** A complete copy counts until it expires, because its receiver then reads the log. */
  copiedBytes(): number {
    return Math.max(0, ...Array.from(this.copies.values(), ({ sentBytes }) => sentBytes))
  }

  /** Ends all copies. */
  forget(): void {
    for (const receiver of this.copies.keys()) this.end(receiver)
  }

  /**
   * Copies the state of a member. Returns the digest of its data, if its engine makes one. Fails with `PageLost` if
   * the member does not have the copy or cannot be reached.
   */
  fetch(
    from: NodeId,
    totalBytes: number,
    add: (piece: Uint8Array) => Effect.Effect<void, StorageFailed>
  ): Effect.Effect<string | undefined, PageLost | StorageFailed> {
    return Effect.gen({ self: this }, function*() {
      const id = yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true })
      const parts: Array<Uint8Array> = []
      let [bytes, sum] = [0, 0]
      let next = yield* this.ask(from, id, 0)
      for (let piece = 0;; piece++) {
        this.progress = { from, bytes, pages: piece, totalBytes }
        const sent = yield* next
        if (sent.isEnd) return yield* digestIn(sent.bytes ?? new Uint8Array(), sum, from)
        if (sent.bytes === undefined) {
          return yield* Effect.fail(
            lost(from, "it has ended the copy: it has restarted, or its state is damaged or was replaced")
          )
        }
        bytes += sent.bytes.length
        sum = checksum(sent.bytes, sum)
        next = yield* this.ask(from, id, piece + 1) // the member reads it while this node writes
        parts.push(sent.bytes)
        if (!sent.isPart) yield* add(Buffer.concat(parts.splice(0)))
      }
    }).pipe(Effect.ensuring(Effect.sync(() => {
      this.progress = undefined
    })))
  }

  /** Requests a piece. Returns the effect that waits for it, and repeats the request. */
  private ask(from: NodeId, id: number, piece: number): Effect.Effect<Effect.Effect<PieceSent, PageLost>> {
    return Effect.map(Deferred.make<PieceSent>(), (sent) => {
      this.answer = { id, piece, sent }
      this.send(from, new PieceWanted(id, piece))
      return Effect.gen({ self: this }, function*() {
        for (let attempt = 0; attempt < attempts; attempt++) {
          if (attempt > 0) this.send(from, new PieceWanted(id, piece))
          const answered = yield* Effect.timeoutOption(Microtask.awaitDeferred(sent), patienceMillis)
          if (answered._tag === "Some") return answered.value
          this.progress &&= { ...this.progress, problem: `${from} does not answer the request for piece ${piece}` }
        }
        return yield* Effect.fail(
          lost(from, `it does not answer the request for piece ${piece}; if it can be reached, compare maxFrameBytes`)
        )
      })
    })
  }
}

/** Reads the summary of a copy whose pieces had the checksum `sum`. */
const digestIn = (summary: Uint8Array, sum: number, from: NodeId): Effect.Effect<string | undefined, PageLost> =>
  Effect.try(() => {
    const reader = new Reader(summary)
    return { written: reader.varint(), digest: reader.string() }
  }).pipe(
    Effect.filterOrFail(({ written }) => written === sum),
    Effect.mapBoth({
      onFailure: () => lost(from, "the copy was damaged on its way"),
      onSuccess: ({ digest }) => digest === "" ? undefined : digest
    })
  )

const lost = (from: NodeId, reason: string): PageLost => new PageLost(`of the state of ${from}`, reason)
