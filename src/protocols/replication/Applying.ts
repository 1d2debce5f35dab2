/**
 * How a replica applies the decided entries of its log, for every algorithm: it executes the operations, and answers
 * the clients that waited for them.
 *
 * A step applies a limited part of them (`Limits.maxAppliedBytes`), and a timer of 0 applies the rest:
 *
 * ```
 * decided, nothing waits --> apply a part --all of it--> done
 *                                  '--the rest waits--> timer "apply" --> apply a part ...       messages in between
 * ```
 * The decided index advances at once, and only `applied` in parts. This is simpler to prove than a decided index that
 * advances in parts, because a follower needs no third index to remember what its leader decided. It suffices that
 * answers, snapshots and changes of the membership depend on `applied`.
 *
 * @since 0.2.0
 */
import type { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import type { RequestId } from "../../core/Protocol.js"
import { Execution } from "./Execution.js"
import type { Incoming } from "./internal/Incoming.js"
import type { Limits } from "./Limits.js"
import type { Confirmed, Outlet } from "./Requests.js"
import { answer, serve } from "./Requests.js"
import * as Sessions from "./Sessions.js"
import type { Applied, Arrived, Due, Image, Operation, StateMachine } from "./Types.js"

/**
 * An entry of a log: an operation of a client, or an entry that only the algorithm interprets.
 *
 * @since 0.2.0
 * @category models
 */
export type Entry<C> =
  | (Operation<C> & { readonly term: number })
  | { readonly _tag: "NoOp" | "Seal" | "Configuration" | "StopSign"; readonly term: number }

/**
 * The client that waits for the entry at an index. It is connected to this node, or to `from`. `term` is the term of
 * that entry.
 *
 * @since 0.1.0
 * @category models
 */
export interface Pending {
  readonly term: number
  readonly from: NodeId | undefined
  readonly id: RequestId | undefined
}

/**
 * The part of a node's state that all algorithms have. `Snapshot` is a snapshot with its configuration.
 *
 * @since 0.2.0
 * @category models
 */
export interface Replica<S, R, Snapshot> {
  readonly self: NodeId
  readonly applied: number
  /** The number of bytes that were applied after the last snapshot was due. It restarts with the node. */
  readonly appliedBytes: number
  readonly machine: S
  readonly sessions: Sessions.Sessions<R>
  /** The snapshot whose image the application makes. */
  readonly due: Due<Snapshot, S, R> | undefined
  /** The received part of a snapshot. */
  readonly incoming: Incoming | undefined
  /** The snapshot whose image the application restores. */
  readonly arrived: Arrived<Snapshot> | undefined
  /** At a follower: reads that the leader confirmed and that wait for their index. */
  readonly reads: Confirmed
}

/**
 * A state under construction.
 *
 * @since 0.2.0
 * @category models
 */
export type Draft<State> = { -readonly [K in keyof State]: State[K] }

/**
 * The size of an entry besides its command.
 *
 * @internal
 */
export const entryOverhead = 24

/**
 * Returns the function that measures an entry in bytes, for the limits of messages, windows and logs. An entry has 24
 * bytes besides its command or its configuration.
 *
 * @since 0.1.0
 * @category accessors
 */
export const sizeOf = <C>(config: Pick<Limits<C>, "sizeOf">) => (entry: Entry<C>): number => {
  if (entry._tag === "Command") return entryOverhead + config.sizeOf(entry.command)
  if (entry._tag !== "Configuration" && entry._tag !== "StopSign") return entryOverhead
  // names of members and ids of changes, of which a character has at most three bytes
  return entryOverhead + 3 * JSON.stringify({ ...entry, term: 0 }).length
}

/**
 * Returns the index up to which one step applies the entries up to `decided`.
 *
 * @internal
 */
export const endOfStep = <C>(
  config: Pick<Limits<C>, "maxAppliedBytes" | "sizeOf">,
  { applied, durable: { log } }: { readonly applied: number; readonly durable: { readonly log: Log<Entry<C>> } },
  decided: number
): number => {
  if (config.maxAppliedBytes === Number.MAX_SAFE_INTEGER) return decided
  const size = sizeOf(config)
  let bytes = 0
  for (let index = applied + 1; index <= decided; index++) {
    bytes += size(log.at(index)!)
    if (bytes > config.maxAppliedBytes) return Math.max(applied + 1, index - 1)
  }
  return decided
}

/**
 * Applies the entries up to `decided`, which is the end of this step. `pending` contains the clients that wait at a
 * leader. `others` handles the entries that are not operations.
 *
 * @internal
 */
export const apply = <S, C, R, E extends Entry<C>>(
  config: Limits<C> & { readonly machine: StateMachine<S, C, R> },
  draft: Draft<Replica<S, R, { readonly index: number }>> & { readonly durable: { readonly log: Log<E> } },
  decided: number,
  pending: Log<Pending> | undefined,
  others: (entry: E, index: number) => void,
  out: Outlet<R> & { readonly now: { readonly emit: (event: Applied<C, R>) => void } }
): void => {
  const { log } = draft.durable
  const execution = new Execution<S, C, R>(
    config,
    draft.machine,
    draft.sessions,
    out.now,
    config.machine.series?.()
  )
  const size = sizeOf(config)
  const isLost = config.machine.isLost?.(draft.machine) === true
  for (let index = draft.applied + 1; index <= decided; index++) {
    const entry = log.at(index)!
    draft.appliedBytes += size(entry)
    if (entry._tag !== "Command" && entry._tag !== "OpenSession") {
      others(entry, index)
      continue
    }
    // without a state the node passes the command, and the client repeats it
    const reply = isLost ? { _tag: "LeadershipLost" } as const : execution.run(index, entry)
    const waiting = pending?.at(index)
    // the term is compared too, because the index alone may hold an entry of another leader
    if (waiting?.id !== undefined && waiting.term === entry.term) answer(waiting.from, waiting.id, reply, out)
  }
  draft.machine = execution.state
  draft.sessions = execution.sessions
  draft.applied = decided
  if (!isLost && draft.arrived !== undefined && draft.arrived.snapshot.index <= decided) draft.arrived = undefined
  draft.reads = serve(draft.reads, decided, out.now)
}

/**
 * Returns the state that a node starts with: that of its snapshot, or the initial one.
 *
 * @internal
 */
export const imageOf = <S, C, R>(machine: StateMachine<S, C, R>, data: Uint8Array | undefined): Image<S, R> =>
  data === undefined ? { state: machine.initial, sessions: Sessions.empty } : machine.decode(data)
