/**
 * Snapshots that are sent to a node whose missing entries were removed from the log.
 *
 * ```
 * sender -> node:       chunk at offset ... <- the offset from which to continue       one unanswered chunk at a time
 * node -> application:  SnapshotArrived ... <- SnapshotRestored | SnapshotLost         if the application makes the snapshots (`Limits.snapshotsBy`)
 * ```
 * While the application restores the image, the node votes and answers as before. It answers every chunk with the size
 * of the snapshot, so the sender only repeats an empty chunk at each heartbeat.
 *
 * The node installs the snapshot that it restores even if the sender has a later one by then. Otherwise a node of a
 * busy cluster, which takes snapshots faster than an image is restored, would never catch up.
 *
 * @since 0.1.0
 */
import * as Canonical from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Draft, Replica } from "./Applying.js"
import type { Incoming } from "./internal/Incoming.js"
import type { Limits } from "./Limits.js"
import { bytesAfterInstalling } from "./Snapshots.js"
import type { Arrived, Image, SnapshotArrived, SnapshotRestored, StateMachine } from "./Types.js"

const digests = new WeakMap<Uint8Array, string>()

/**
 * Returns the digest of an image, which every chunk carries. It is cached with the bytes, which must not change.
 *
 * @since 0.1.0
 * @category accessors
 */
export const digestOf = (bytes: Uint8Array): string => {
  let digest = digests.get(bytes)
  if (digest === undefined) digests.set(bytes, digest = Canonical.fingerprint(bytes))
  return digest
}

/** The number of bytes that are digested between two pauses. */
const partBytes = 65_536

/**
 * Computes the digest of an image before it is needed, and yields often, so that the caller can pause. `digestOf` then
 * takes no time.
 *
 * @since 0.2.0
 * @category accessors
 */
export function* digesting(bytes: Uint8Array): Generator<void, void> {
  if (digests.has(bytes)) return
  const digest = new Canonical.Digest().int(bytes.length)
  for (let at = 0; at < bytes.length; at += partBytes) {
    digest.part(bytes, at, Math.min(at + partBytes, bytes.length))
    yield
  }
  digests.set(bytes, digest.toString())
}

/**
 * Joins chunks into one image. `size` is the number of bytes of all chunks.
 *
 * @since 0.1.0
 * @category constructors
 */
export const join = (chunks: ReadonlyArray<Uint8Array>, size: number): Uint8Array => {
  if (chunks.length === 1) return chunks[0]!
  const whole = new Uint8Array(size)
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

/**
 * Returns a complete image in the layout of this node. `layout` is the layout of the sender if it differs.
 *
 * @internal
 */
export const renewed = (
  { renewed }: Pick<StateMachine<never, never, never>, "renewed">,
  bytes: Uint8Array,
  layout: string | undefined,
  index: number
): Uint8Array => layout === undefined || renewed === undefined ? bytes : renewed(bytes, layout, index)

/** @since 0.1.0 */
export type { Incoming } from "./internal/Incoming.js"

/**
 * A part of a snapshot's data. `size` and `digest` describe all of the data.
 *
 * @since 0.2.0
 * @category models
 */
export interface Chunk {
  readonly index: number
  readonly size: number
  readonly digest: string
  readonly offset: number
  readonly data: Uint8Array
  /** The layout of the sender's images, if it differs from that of this node. */
  readonly layout?: string | undefined
}

/**
 * Returns the first entry that a peer may need after the image that it receives or restores, when it has `offset` bytes
 * of `snapshot`. A peer that asks for a part of this snapshot restores no other one. A peer that asks for nothing may
 * restore an earlier one, and needs the entries from `next` on as before.
 *
 * @internal
 */
export const nextAfter = ({ data, index }: Kept, offset: number, next: number): number =>
  offset < data.length ? index + 1 : next

/** The fields that every snapshot has. */
interface Kept {
  readonly index: number
  readonly data: Uint8Array
}

/**
 * Receives a chunk of a snapshot that is later than the state of the node. `head` is the snapshot without its data.
 *
 * Returns the snapshot if it is complete and the protocol decodes it itself. Otherwise returns the offset from which
 * the sender should continue, or `undefined` if the snapshot is larger than permitted and gets no answer.
 *
 * @internal
 */
export const receive = <Snapshot extends Kept>(
  { machine, maxSnapshotBytes, snapshotsBy }:
    & Pick<Limits<never>, "maxSnapshotBytes" | "snapshotsBy">
    & { readonly machine: Pick<StateMachine<never, never, never>, "renewed"> },
  draft: Pick<Draft<Replica<unknown, unknown, Snapshot>>, "arrived" | "incoming">,
  from: NodeId,
  { data, digest, index, layout, offset, size }: Chunk,
  head: Omit<Snapshot, "data"> & { readonly term: number },
  emit: (event: SnapshotArrived) => void
): Snapshot | number | undefined => {
  if (size > maxSnapshotBytes || offset + data.length > size) return undefined
  if (draft.arrived !== undefined) return size // one snapshot at a time
  let { incoming } = draft
  if (incoming === undefined || incoming.index !== index || incoming.digest !== digest || incoming.size !== size) {
    incoming = { index, term: head.term, size, digest, received: 0, chunks: [], lanes: beginning(size) }
  }
  if (offset === incoming.received && (data.length > 0 || size === 0)) {
    incoming = {
      ...incoming,
      received: incoming.received + data.length,
      chunks: [...incoming.chunks, data],
      lanes: Canonical.Digest.ofLanes(incoming.lanes).part(data, 0, data.length).lanes()
    }
  }
  draft.incoming = incoming
  if (incoming.received < size) return incoming.received
  draft.incoming = undefined
  const whole = join(incoming.chunks, size)
  if (!isIntact(incoming, whole)) return 0 // damaged in transit
  digests.set(whole, digest)
  const of = (data: Uint8Array) => ({ ...head, data }) as unknown as Snapshot // `head` has all the other fields
  if (snapshotsBy === "protocol") return of(renewed(machine, whole, layout, index))
  draft.arrived = { snapshot: of(whole), layout, from }
  emit({ _tag: "SnapshotArrived", index, data: whole, layout, from })
  return size
}

const beginning = (size: number) => new Canonical.Digest().int(size).lanes()

/** The digests of chunks make up that of the whole only if no word is divided. */
const isIntact = ({ chunks, digest, lanes }: Incoming, whole: Uint8Array): boolean =>
  chunks.slice(0, -1).every((chunk) => chunk.length % 4 === 0)
    ? Canonical.Digest.ofLanes(lanes).toString() === digest
    : Canonical.fingerprint(whole) === digest

/**
 * Returns the snapshot to install when the application has restored an image: the one that arrived, with the data that
 * the application wants to keep. `reached` is the index up to which the node knows the log to be decided. Returns
 * `undefined` if the node does not wait for this image, or has reached that index without it.
 *
 * @internal
 */
export const restored = <Snapshot extends Kept>(
  arrived: Arrived<Snapshot> | undefined,
  { data, index }: Pick<SnapshotRestored<unknown, unknown>, "data" | "index">,
  reached: number
): Snapshot | undefined =>
  arrived?.snapshot.index === index && index > reached ? { ...arrived.snapshot, data } : undefined

/**
 * Replaces the state of the node by the image of a snapshot that it has just written. `place` is the position of the
 * node among the members.
 *
 * @internal
 */
export const hold = <S, R>(
  limits: Pick<Limits<never>, "snapshotsBy">,
  draft: Draft<Replica<S, R, Kept>> & { match: number },
  { data, index }: Kept,
  { sessions, state }: Image<S, R>,
  place: () => number
): void => {
  draft.machine = state
  draft.sessions = sessions
  draft.applied = index
  draft.appliedBytes = bytesAfterInstalling(limits, data, place)
  draft.due = undefined // the log that this image would truncate no longer exists
  draft.incoming = undefined
  draft.arrived = undefined
  if (index > draft.match) draft.match = index
}
