/**
 * Reads the copies that Synod 0.4.0 to 0.8.0 made of a state before they dropped a field that its release did not declare as removed.
 *
 * They are stored beside the replicated data: in a journal of the node, or in a further shared log. A state is stored in pieces, and
 * counts when all of them are there.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { Buffer } from "node:buffer"
import { Reader } from "../../../../../network/Codec.js"
import type { OpenOptions, StorageService } from "../../../../../storage/Storage.js"
import type { OpenError } from "../../../../../storage/StorageError.js"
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

export type KeptStates = Effect.Effect<ReadonlyArray<KeptState>, OpenError | LogError>

/** Returns the states, the oldest first. Several nodes may have written the same one, and a crash may have left some of its pieces. */
export const statesIn = (pieces: ReadonlyArray<Uint8Array>): ReadonlyArray<KeptState> => {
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
    const head = JSON.parse(whole.string()) as Omit<KeptState, "bytes"> // the JSON has these fields
    states.set(id, { ...head, bytes: new Uint8Array(whole.raw(whole.remaining)) })
  }
  return [...states.values()]
}

export const keptJournalOf = (machine: string): string => `${machine}.kept`

/** The states in the journal beside that of a machine. Only one reader at a time can open it. */
export const keptInJournal = (storage: StorageService, own: OpenOptions & { journal: string }): KeptStates =>
  storage.open({ ...own, journal: keptJournalOf(own.journal) }).pipe(
    Effect.map(({ recovered }) => statesIn(recovered.frames.flat())),
    Effect.scoped,
    Semaphore.makeUnsafe(1).withPermits(1)
  )

/** The kept states of each replica, by its `status`, which copies of the replica share. */
export const keptByReplica = new WeakMap<object, KeptStates>()
