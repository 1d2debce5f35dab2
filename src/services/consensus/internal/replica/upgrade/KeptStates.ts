/**
 * The states from which a node has dropped values of fields that its release does not declare as removed. Each is stored
 * once, with its description, before anything replaces the snapshot that it came from.
 *
 * They are stored beside the replicated data: in a journal of the node, or in a further shared log. So every replica
 * has the same state as it would have without them. A state is stored in pieces, and counts when all of them are there.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { Reader } from "../../../../../network/Codec.js"
import { bytesOf } from "../../../../../network/codec/bytes.js"
import type { Difference } from "../../../../../network/codec/translation/differences.js"
import type { OpenOptions, StorageService } from "../../../../../storage/Storage.js"
import { type OpenError, StorageFailed } from "../../../../../storage/StorageError.js"
import type { LogError } from "../../../SharedLogError.js"

/**
 * A state as it was before a release dropped values from it.
 *
 * @since 0.4.0
 * @category models
 */
export interface KeptState {
  /** The number of commands that it contains. */
  readonly revision: number
  /** The fields that the release lacked. */
  readonly fields: ReadonlyArray<string>
  /** The description of its Schema, for `SchemaChange.decoder`. */
  readonly description: string
  readonly bytes: Uint8Array
}

/** Opens the place of the pieces. */
export type Shelf<E> = Effect.Effect<
  {
    readonly pieces: ReadonlyArray<Uint8Array>
    readonly maxBytes: number
    /** Completes when the piece is durable. */
    readonly append: (piece: Uint8Array) => Effect.Effect<unknown, E>
  },
  E,
  Scope.Scope
>

export type ShelfError = OpenError | LogError

const maxPieceBytes = 1_048_576

/** The size of a piece without its content is below this. */
const headBytes = 128

export class KeptStates {
  private readonly ids = new Set<string>()
  private readonly waiting = new Map<string, KeptState>()
  private warnings: Array<string> = []
  private readonly lock = Effect.unsafeMakeSemaphore(1)

  /** Notes a state that has lost these fields. */
  add(state: Omit<KeptState, "fields">, lost: ReadonlyArray<Difference>): void {
    const { bytes, description, revision } = state
    const id = createHash("sha256").update(`${revision} ${description}`).update(bytes).digest("hex")
    if (this.ids.has(id)) return
    this.ids.add(id)
    this.waiting.set(id, { ...state, fields: lost.map(({ path }) => path) })
    this.warn(
      `state: ${lost.map(({ message }) => message).join(" ")} This node continues without these values, and a later ` +
        `declaration does not bring them back. The earlier state of revision ${revision} is kept aside: ` +
        "`MachineChange.keptStates` returns it"
    )
  }

  warn(text: string | undefined): void {
    if (text !== undefined && !this.warnings.includes(text)) this.warnings.push(text)
  }

  /** Passes on the warnings that were added since the last call. */
  drain(warn: (text: string) => void): void {
    if (this.warnings.length === 0) return
    for (const text of this.warnings) warn(text)
    this.warnings = []
  }

  get isSaved(): boolean {
    return this.waiting.size === 0
  }

  /** Makes the noted states durable. */
  save<E>(shelf: Shelf<E>): Effect.Effect<void, E> {
    return Effect.suspend(() => this.isSaved ? Effect.void : Effect.asVoid(this.all(shelf)))
  }

  /** Saves the noted states, and returns all that are stored, the oldest first. */
  all<E>(shelf: Shelf<E>): Effect.Effect<ReadonlyArray<KeptState>, E> {
    return this.lock.withPermits(1)(Effect.scoped(Effect.gen(this, function*() {
      const { append, maxBytes, pieces } = yield* shelf
      const stored = statesIn(pieces)
      for (const [id, state] of this.waiting) {
        if (!stored.has(id)) {
          for (const piece of piecesOf(id, state, Math.min(maxBytes, maxPieceBytes) - headBytes)) yield* append(piece)
        }
        stored.set(id, state)
        this.waiting.delete(id)
      }
      return [...stored.values()]
    })))
  }
}

function* piecesOf(id: string, { bytes, ...head }: KeptState, size: number): Generator<Uint8Array> {
  const whole = bytesOf((writer) => {
    writer.string(JSON.stringify(head))
    writer.raw(bytes)
  })
  const count = Math.ceil(whole.length / size)
  for (let index = 0; index < count; index++) {
    yield bytesOf((writer) => {
      writer.string(id)
      for (const number of [size, count, index]) writer.varint(number)
      writer.raw(whole.subarray(index * size, (index + 1) * size))
    })
  }
}

/** Nodes that share a log may write the same state at the same time, and a crash may leave some of its pieces. */
const statesIn = (pieces: ReadonlyArray<Uint8Array>): Map<string, KeptState> => {
  const attempts = new Map<string, Map<number, Uint8Array>>()
  const states = new Map<string, KeptState>()
  for (const piece of pieces) {
    const reader = new Reader(piece)
    const [id, size, count, index] = [reader.string(), reader.varint(), reader.varint(), reader.varint()] as const
    const key = `${id} ${size} ${count}`
    const parts = attempts.get(key) ?? new Map<number, Uint8Array>()
    attempts.set(key, parts.set(index, reader.raw(reader.remaining)))
    if (parts.size < count || states.has(id)) continue
    const whole = new Reader(Buffer.concat(Array.from({ length: count }, (_, at) => parts.get(at)!)))
    const head = JSON.parse(whole.string()) as Omit<KeptState, "bytes"> // written by `piecesOf`
    states.set(id, { ...head, bytes: new Uint8Array(whole.raw(whole.remaining)) })
  }
  return states
}

export const keptJournalOf = (machine: string): string => `${machine}.kept`

/** The journal beside that of a machine. */
export const journalShelf = (storage: StorageService, own: OpenOptions & { journal: string }): Shelf<OpenError> => {
  const journal = keptJournalOf(own.journal)
  return Effect.map(storage.open({ ...own, journal }), ({ append, recovered }) => ({
    pieces: recovered.frames.flat(),
    maxBytes: Math.min(storage.limits?.maxFrameBytes ?? Infinity, storage.limits?.maxQueuedBytes ?? Infinity),
    append: (piece) =>
      Effect.mapError(append([piece]), (cause) =>
        cause._tag === "StorageFailed"
          ? cause
          : new StorageFailed({ operation: "append", file: journal, code: cause._tag, cause }))
  }))
}

/** The kept states of each replica, by its `status`, which copies of the replica share. */
export const keptByReplica = new WeakMap<object, Effect.Effect<ReadonlyArray<KeptState>, ShelfError>>()
