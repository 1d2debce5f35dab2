/**
 * The messages of Raft and Multi-Paxos that carry commands, results or a part of a snapshot, and what is assumed of their
 * links.
 *
 * @internal
 */
import type { Batch } from "../batch.js"

/** A link carries at least this many bytes in a millisecond. A longer delay counts as an outage or a loss. */
export const slowestRate = 8

/** The size at which a table of peers is cleared, because it may contain former members. */
export const maxPeers = 256

/** An entry or a request. */
export interface Carrier {
  readonly session?: number
  readonly sequence?: number
  readonly command?: Batch<unknown>
}

/** The fields that these messages have in both algorithms. */
export interface Payload {
  readonly _tag: string
  readonly term?: unknown
  readonly ballot?: unknown
  readonly prevIndex?: number
  readonly entries?: ReadonlyArray<Carrier>
  readonly index?: number
  readonly offset?: number
  readonly data?: Uint8Array
  readonly request?: Carrier
  readonly reply?: object
  /** Of a heartbeat and its answer, in Raft and in Multi-Paxos. */
  readonly position?: number
  readonly beat?: number
}

/** A reply has a size only once its codec has written or read it. Small ones are not noted. */
const replyBytes = new WeakMap<object, number>()

/** Who is told the size of a reply that is being sent. It may wait for the disk before it is encoded. */
export const replyListeners = new WeakMap<object, (bytes: number) => void>()

export const noteReplyBytes = (reply: object, bytes: number): void => {
  if (bytes < 1_024) return
  replyBytes.set(reply, bytes)
  replyListeners.get(reply)?.(bytes)
}

/** Takes any message, and returns 0 for those of other kinds. */
export const payloadBytesOf = (message: unknown): number => {
  const { data, entries, reply, request } = message as Payload // all fields that it reads are optional
  if (reply !== undefined) return replyBytes.get(reply) ?? 0
  return data?.length ?? request?.command?.bytes.length ??
    entries?.reduce((sum, { command }) => sum + (command?.bytes.length ?? 0) + 16, 0) ?? 0
}
