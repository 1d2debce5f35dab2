/**
 * Copies the state on disk of one member to another, piece by piece. The sender reads the pieces from one read
 * transaction while it continues, and holds one piece in memory.
 *
 * ```
 * newcomer -> member: PieceWanted 0 ... <- PieceSent 0 ... -> PieceWanted 1 ...
 * ```
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { NodeId } from "../../core/NodeId.js"
import { PageLost } from "../../core/Pages.js"
import type { Endpoint } from "../../network/Network.js"
import type { StorageFailed } from "../../storage/StorageError.js"
import type { CatchUp } from "../ReplicaStatus.js"
import { PieceSent, PieceWanted } from "./diskMessages.js"

/** The time without an answer after which a piece is requested again, and the number of such requests. */
const patienceMillis = 2_000
const attempts = 5
/** A copy ends when no piece was requested for this time. */
const leaseMillis = 60_000

/** A copy that a member is reading. */
class Copy {
  private piece = -1
  private latest: IteratorResult<Uint8Array> = { done: true, value: undefined }
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(readonly id: number, private readonly pieces: Iterator<Uint8Array>) {}

  /** Returns a piece: the latest one again, or the next one. `undefined` for others. */
  read(piece: number): IteratorResult<Uint8Array> | undefined {
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.end(), leaseMillis)
    this.timer.unref()
    if (piece === this.piece + 1) {
      this.piece = piece
      this.latest = this.pieces.next()
    }
    return piece === this.piece ? this.latest : undefined
  }

  end(): void {
    clearTimeout(this.timer)
    this.piece = -2
    this.pieces.return?.()
  }
}

export class DiskExchange {
  progress: CatchUp | undefined
  links: (() => Pick<Endpoint<never>, "send"> | undefined) | undefined
  private readonly copies = new Map<NodeId, Copy>()
  private answer:
    | { readonly id: number; readonly piece: number; readonly sent: Deferred.Deferred<PieceSent> }
    | undefined

  constructor(private readonly copy: () => IterableIterator<Uint8Array> | undefined) {}

  private send(to: NodeId, message: PieceWanted | PieceSent): void {
    this.links?.()?.send(to, message as never) // these messages are not in the type of the endpoint
  }

  received(from: NodeId, message: unknown): boolean {
    if (message instanceof PieceWanted) this.send(from, this.answerTo(from, message))
    else if (message instanceof PieceSent) {
      const { answer } = this
      if (answer?.id === message.id && answer.piece === message.piece) {
        Deferred.unsafeDone(answer.sent, Effect.succeed(message))
      }
    } else return false
    return true
  }

  private answerTo(from: NodeId, { id, piece }: PieceWanted): PieceSent {
    let copy = this.copies.get(from)
    if (piece === 0 && copy?.id !== id) {
      copy?.end()
      const pieces = this.copy()
      if (pieces === undefined) return new PieceSent(id, piece, undefined, false)
      this.copies.set(from, copy = new Copy(id, pieces))
    }
    const found = copy?.id === id ? copy.read(piece) : undefined
    return found === undefined
      ? new PieceSent(id, piece, undefined, false)
      : new PieceSent(id, piece, found.done === true ? undefined : found.value, found.done === true)
  }

  /** Ends all copies. */
  forget(): void {
    for (const copy of this.copies.values()) copy.end()
    this.copies.clear()
  }

  /** Copies the state of a member. Fails with `PageLost` if the member does not have the copy or cannot be reached. */
  fetch(
    from: NodeId,
    totalBytes: number,
    add: (piece: Uint8Array) => Effect.Effect<void, StorageFailed>
  ): Effect.Effect<void, PageLost | StorageFailed> {
    return Effect.gen(this, function*() {
      const id = yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER)
      let bytes = 0
      let next = yield* this.ask(from, id, 0)
      for (let piece = 0;; piece++) {
        this.progress = { from, bytes, pages: piece, totalBytes }
        const sent = yield* next
        if (sent.isEnd) return
        if (sent.bytes === undefined) return yield* Effect.fail(lost(from, "it no longer has the copy"))
        bytes += sent.bytes.length
        next = yield* this.ask(from, id, piece + 1) // the member reads it while this node writes
        yield* add(sent.bytes)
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
      return Effect.gen(this, function*() {
        for (let attempt = 0; attempt < attempts; attempt++) {
          if (attempt > 0) this.send(from, new PieceWanted(id, piece))
          const answered = yield* Effect.timeoutOption(Deferred.await(sent), patienceMillis)
          if (answered._tag === "Some") return answered.value
        }
        return yield* Effect.fail(lost(from, "it does not answer"))
      })
    })
  }
}

const lost = (from: NodeId, reason: string): PageLost => new PageLost(`of the state of ${from}`, reason)
