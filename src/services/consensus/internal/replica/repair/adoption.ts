/**
 * How a node of Raft or Multi-Paxos that has lost its state replaces its snapshot.
 *
 * ```
 * application -> node:  SnapshotFound ... <- SnapshotArrived, as for the snapshot of a leader
 * application -> node:  SnapshotRestored ... <- SnapshotKept, SnapshotAdopted      then the node restarts from it
 * ```
 * The node adopts only a snapshot between its own and the last entry that it knows to be decided. So it writes the
 * record that it could have written itself, and its term, its vote and the entries of its log stay as they are. A node
 * that is further behind receives a snapshot from its leader, like any other.
 *
 * @internal
 */
import type { Protocol, Vocabulary } from "../../../../../core/Protocol.js"
import type { Arrived, SnapshotRestored } from "../../../../../protocols/replication/Types.js"

/** The fields that the snapshots of both algorithms have. */
export interface Snapshot {
  readonly index: number
  readonly term: number
  readonly data: Uint8Array
}

export interface SnapshotRecord {
  readonly _tag: "Snapshot"
  readonly snapshot: Snapshot
  readonly floor: number
}

/** The part of a node's state that a repair uses. */
export interface Adopter<S> {
  readonly machine: S
  readonly applied: number
  readonly arrived: Arrived<Snapshot> | undefined
  readonly durable: { readonly log: { readonly floor: number }; readonly snapshot: Snapshot | undefined }
}

/** A request of the application. It replaces a snapshot that is being restored. */
export class SnapshotFound {
  readonly _tag = "SnapshotFound"

  constructor(readonly arrived: Arrived<Snapshot>) {}
}

/** The event that says that the adopted snapshot is durable. */
export const adopted = { _tag: "SnapshotAdopted" } as const

export const mayAdopt = ({ applied, durable }: Adopter<unknown>, { index }: Snapshot): boolean =>
  index >= (durable.snapshot?.index ?? 0) && index <= applied

interface Adopting<S> extends Vocabulary {
  readonly state: Adopter<S>
}

const isRestored = (request: unknown): request is SnapshotRestored<unknown, unknown> =>
  (request as { readonly _tag: string })._tag === "SnapshotRestored" // each request has a tag

/** Adds the adoption of snapshots to a protocol. It changes nothing for a node that has its state. */
export const adopting = <S, P extends Adopting<S>>(
  protocol: Protocol<P>,
  isLost: (state: S) => boolean
): Protocol<P> => ({
  ...protocol,
  onRequest: (state, id, request, out) => {
    if (request instanceof SnapshotFound) {
      const { arrived } = request
      const { from, layout, snapshot: { data, index } } = arrived
      const isWanted = isLost(state.machine) && mayAdopt(state, arrived.snapshot)
      out.now.reply(id, { _tag: isWanted ? "SnapshotAwaited" : "SnapshotUnwanted" })
      if (!isWanted) return state
      out.now.emit({ _tag: "SnapshotArrived", index, data, layout, from })
      return { ...state, arrived }
    }
    const waiting = state.arrived?.snapshot
    const isAdoption = waiting !== undefined && isLost(state.machine) && mayAdopt(state, waiting)
    if (!isAdoption || !isRestored(request) || request.index !== waiting.index) {
      return protocol.onRequest?.(state, id, request, out) ?? state
    }
    const snapshot = { ...waiting, data: request.data }
    const record: SnapshotRecord = { _tag: "Snapshot", snapshot, floor: state.durable.log.floor }
    out.persist(record)
    out.reply(id, { _tag: "SnapshotKept" })
    out.emit(adopted)
    return { ...state, arrived: undefined, durable: protocol.durable?.fold(state.durable, record) }
  }
})
