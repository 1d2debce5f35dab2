/**
 * The data of durable actors, as a store sees them: ordered tables of rows in each partition, and an owner and an epoch
 * for each partition. A store does not read the values, whose type is `V`.
 */
import type { Claim, Ownership } from "../placement/Placement.js"

export type { Claim, Ownership }

/** The tables of each partition. Only its owner writes them, or lets another owner do so (`ForeignWrites`). */
export const ownedTables = [
  "actors",
  "answers",
  "counters",
  "dead_letters",
  "events",
  "expiry",
  "jobs",
  "keys",
  "outbox",
  "reminders"
] as const

/** The tables that each node may write. Their rows are in the partition 0. */
export const sharedTables = ["members", "schemas"] as const

/** Whether a row of `members` is a number that the hosts share, and no host. */
export const isNote = (key: string): boolean => key.startsWith("#")

export type Table = (typeof ownedTables)[number] | (typeof sharedTables)[number]

/** Maximum length of a key. A key has printable ASCII characters, and is not empty. */
export const maxKeyLength = 1_024

/** Sets a row, or deletes it if `value` is undefined. */
export interface Write<V> {
  readonly table: Table
  readonly key: string
  readonly value: V | undefined
}

/** An upper bound of the bytes that a write or a batch takes in a commit, besides its key and its value. */
export const overheadBytes = 32

/** The rows of the table `members`, and the ownership of each partition. */
export interface View<V> {
  readonly members: ReadonlyArray<readonly [key: string, value: V]>
  readonly partitions: ReadonlyArray<Ownership>
}

/** What the owner of any partition has entrusted to a batch. No other batch writes these rows meanwhile. */
export interface ForeignWrites<V> {
  readonly partition: number
  readonly epoch: number
  readonly writes: ReadonlyArray<Write<V>>
}

/**
 * Writes to one partition, with at most one for each row. They take effect together, if the partition has this epoch and
 * a lower sequence number. The partition then has this number. A batch without writes changes nothing.
 */
export interface Batch<V> {
  readonly partition: number
  readonly epoch: number
  readonly sequence: number
  readonly writes: ReadonlyArray<Write<V>>
  /** They take effect with the batch, which is fenced unless each of their epochs is current. They change no other sequence number. */
  readonly foreign?: ReadonlyArray<ForeignWrites<V>> | undefined
}

export const hasWrites = ({ foreign, writes }: Batch<unknown>): boolean =>
  writes.length > 0 || foreign?.some((one) => one.writes.length > 0) === true

/**
 * - `Committed`: the partition had the epoch at a moment during the call, and the writes are durable. An earlier attempt
 *   may have written them.
 * - `Fenced`: the partition has another epoch, or that of some foreign writes has. This attempt wrote nothing.
 * - `Full`: the store has no room. This attempt wrote nothing.
 */
export type Verdict = "Committed" | "Fenced" | "Full"

/** What a store does with a batch, in a partition with this epoch and this sequence number. */
export const judge = (
  partition: { readonly epoch: number; readonly sequence: number },
  batch: Batch<unknown>,
  epochOf?: (partition: number) => number
): "write" | "skip" | "refuse" => {
  if (batch.epoch !== partition.epoch) return "refuse"
  const isWrite = hasWrites(batch)
  if (isWrite && batch.sequence <= partition.sequence) return "skip"
  if (batch.foreign?.some((one) => one.epoch !== epochOf?.(one.partition)) === true) return "refuse"
  return isWrite ? "write" : "skip"
}
