/** The messages, requests, events and state of a node of durable actors. `V` is the type of encoded values. */
import type { NodeId } from "../../core/NodeId.js"
import type { PersistentMap } from "../../core/PersistentMap.js"
import type { Outbox, Types } from "../../core/Protocol.js"
import type { Affinity, Member } from "../placement/Placement.js"
import type { Batch, Claim, ForeignWrites, Ownership, Table, Verdict, View, Write } from "./Rows.js"

export { nodeOf } from "../placement/Placement.js"

/** The values of the rows that the protocol itself writes. */
export type Stored<V> =
  /** In `members`, under the name of the node. */
  | { readonly _tag: "Member"; readonly id: string; readonly beat: number; readonly isLeaving: boolean }
  /** In `answers`, under `session/sequence`. */
  | { readonly _tag: "Receipt"; readonly sentAt: number; readonly outcome: V }
  /** In `outbox`, under `partition/sequence`. */
  | { readonly _tag: "Sent"; readonly from: string; readonly to: string; readonly after: number; readonly body: V }
  /** In `counters`, under `next/partition`, `floor/session`, `answered/session/first` or `forgotten`. */
  | { readonly _tag: "Counter"; readonly value: number }

export interface Config<V> {
  /** The address of the store. */
  readonly store: NodeId
  readonly partitions: number
  /** Whether the node hosts actors. Otherwise it only calls them. */
  readonly isHost: boolean
  /** Follows the incarnation in the id of the node. The protocol does not read it. */
  readonly idSuffix?: string
  readonly affinity?: Affinity
  /** A lane reports its answered calls when this many lie above its floor. By default it reports only the floor. */
  readonly maxAnswered?: number
  /** A member is expelled when this node has seen the same heartbeat of it in this many further rounds. */
  readonly lostAfterRounds: number
  /** Heartbeats count modulo this number. */
  readonly beats: number
  /** Minimum and maximum number of ticks between two attempts to send a call. */
  readonly minResendTicks: number
  readonly maxResendTicks: number
  readonly maxCommitBytes: number
  readonly sizeOf: (value: V) => number
  readonly encode: (stored: Stored<V>) => V
  readonly decode: (value: V) => Stored<V>
}

/**
 * A message for an actor. A session numbers its calls to each partition from 1. The session of a node lasts as long as
 * its process. The session of a partition, which sends the messages of its actors, is durable.
 */
export interface Call<V> {
  readonly _tag: "Call"
  readonly partition: number
  /** The call may be executed only in this epoch. */
  readonly epoch: number
  readonly session: string
  readonly sequence: number
  /** The session waits for no call with a lower number. */
  readonly floor: number
  /** The number of the call that must be handled first, or 0. */
  readonly after: number
  /** The caller's time of day when it made the call. It is compared only with other such times. */
  readonly sentAt: number
  readonly isRetry: boolean
  readonly body: V
}

/**
 * - `Done`: `outcome` has the answer.
 * - `Full`: the store has refused the step, which was not executed.
 * - `Forgotten`: the owner no longer knows whether the call was executed.
 * - `Moved`: the node does not serve the partition in this epoch. The caller tries again.
 */
export type Status = "Done" | "Full" | "Forgotten" | "Moved"

export interface Answer<V> {
  readonly _tag: "Answer"
  readonly partition: number
  readonly epoch: number
  readonly session: string
  readonly sequence: number
  readonly status: Status
  readonly outcome: V | undefined
}

/** The first and the last number of consecutive calls. */
export type Range = readonly [first: number, last: number]

/** Tells the owner which calls of a session have ended: those below the floor, and those in `answered`. */
export interface Release {
  readonly _tag: "Release"
  readonly partition: number
  readonly session: string
  readonly floor: number
  readonly answered?: ReadonlyArray<Range> | undefined
}

export type PeerMessage<V> = Call<V> | Answer<V> | Release

export type StoreRequest<V> =
  | {
    readonly _tag: "Coordinate"
    readonly round: number
    readonly writes: ReadonlyArray<Write<V>>
    readonly claims: ReadonlyArray<Claim>
  }
  /** Asks for all rows of `loadedTables`. They need not be read at one moment. */
  | { readonly _tag: "Load"; readonly partition: number; readonly epoch: number }
  | { readonly _tag: "Commit"; readonly batches: ReadonlyArray<Batch<V>> }

export const loadedTables = ["answers", "outbox", "counters"] as const satisfies ReadonlyArray<Table>

export interface Result {
  readonly partition: number
  readonly epoch: number
  readonly sequence: number
  /** `Full` only if no attempt can have written the batch. If one may have, the driver reports `Fenced`. */
  readonly verdict: Verdict
}

export type StoreReply<V> =
  | { readonly _tag: "View"; readonly round: number; readonly view: View<V> }
  | {
    readonly _tag: "Loaded"
    readonly partition: number
    readonly epoch: number
    readonly rows: ReadonlyArray<Write<V>>
  }
  | { readonly _tag: "Results"; readonly results: ReadonlyArray<Result> }

export type Message<V> = PeerMessage<V> | StoreRequest<V> | StoreReply<V>

/** A call that an owner has accepted, and the node that waits for its answer. */
export interface Delivery<V> {
  readonly from: NodeId
  readonly call: Call<V>
}

/** A message from one actor to another. `from` and `to` identify them. */
export interface Send<V> {
  readonly partition: number
  readonly from: string
  readonly to: string
  readonly body: V
}

/** What takes effect together. A step without writes and sends only waits until the store has confirmed the epoch. */
export interface Step<V> {
  readonly _tag: "Step"
  readonly partition: number
  readonly epoch: number
  /** The driver's number for this step, which `Committed` reports. The numbers of a partition increase. */
  readonly ticket: number
  readonly writes: ReadonlyArray<Write<V>>
  readonly sends: ReadonlyArray<Send<V>>
  readonly answer: { readonly delivery: Delivery<V>; readonly outcome: V } | undefined
  /** False if the step needs no room in the store. If its batch is refused as `Full`, the next epoch executes its call. */
  readonly mayGrow?: boolean
  readonly foreign?: ReadonlyArray<ForeignWrites<V>> | undefined
  /** True if another of its rows keeps a later epoch from executing the call of a node again. */
  readonly needsNoReceipt?: boolean | undefined
}

export type Request<V> =
  /** Calls an actor. `nextSequence` gives the number that the call gets. */
  | { readonly _tag: "Ask"; readonly partition: number; readonly sentAt: number; readonly body: V }
  /** Gives up a call of this node. */
  | { readonly _tag: "Abandon"; readonly partition: number; readonly sequence: number }
  | Step<V>
  /**
   * Does not execute a call. A node gets `outcome` as its answer. A partition gets none, and sends the call again.
   * With `hasReceipt`, the batch of another partition has executed the call of a node, and has stored its receipt.
   */
  | { readonly _tag: "Decline"; readonly delivery: Delivery<V>; readonly outcome: V; readonly hasReceipt?: boolean }
  /** After `Drain`: the partition gets no further step. */
  | { readonly _tag: "Drained"; readonly partition: number; readonly epoch: number }
  /** Ends an epoch at once, and discards what it has not committed. */
  | { readonly _tag: "Abort"; readonly partition: number; readonly epoch: number }
  /** Begins a round unless one runs, because `encode` now gives the row of this member another value. */
  | { readonly _tag: "Announce" }
  /** Hands over all partitions, and leaves the members. */
  | { readonly _tag: "Leave" }

/**
 * The protocol sets only `flush`, with a delay of 0. The driver fires the others at intervals: `tick` repeats what has
 * no answer, `beat` begins a round with the store, and `sweep` forgets sessions that were idle since the last one.
 */
export type Timer = "flush" | "tick" | "beat" | "sweep"

export type Event<V> =
  | { readonly _tag: "Deliver"; readonly delivery: Delivery<V> }
  | { readonly _tag: "Answered"; readonly answer: Answer<V> }
  /** A send of this partition has been handled. */
  | { readonly _tag: "Delivered"; readonly partition: number; readonly call: Pending<V> }
  /** The steps up to this ticket are durable. */
  | { readonly _tag: "Committed"; readonly partition: number; readonly ticket: number }
  /** The partition serves. Each of the `sends` that it has taken over gets a `Delivered`. */
  | {
    readonly _tag: "Acquired"
    readonly partition: number
    readonly epoch: number
    readonly sends: ReadonlyArray<Outgoing<V>>
  }
  /** `Drain`: the partition is to be handed over. `Closed`: it takes no further step. */
  | { readonly _tag: "Drain" | "Closed"; readonly partition: number; readonly epoch: number }
  | { readonly _tag: "Expelled"; readonly node: string }
  | { readonly _tag: "Left" }

/** A call that waits for its answer. `from` and `to` are empty in the session of a node. */
export interface Pending<V> {
  readonly from: string
  readonly to: string
  readonly after: number
  readonly sentAt: number
  readonly body: V
}

/** The calls of one session to one partition. */
export interface Lane<V> {
  readonly session: string
  /** The partition whose session it is, or -1. */
  readonly source: number
  readonly partition: number
  readonly calls: PersistentMap<Pending<V>>
  readonly floor: number
  readonly next: number
  /** The floor that the owner was last told. */
  readonly told: number
  /** When `wait` ticks have passed, the calls below `overdue` are sent again. `delay` is the next `wait`. */
  readonly overdue: number
  readonly wait: number
  readonly delay: number
}

/** What an owner knows of a call. `outcome` is undefined until it may be answered. */
export interface Entry<V> {
  readonly isHandled: boolean
  readonly isStored: boolean
  readonly outcome: V | undefined
}

export interface Session<V> {
  readonly floor: number
  readonly entries: PersistentMap<Entry<V>>
  /** The calls above the floor that have ended and have no entry, in order. */
  readonly answered: ReadonlyArray<Range>
  readonly latestSentAt: number
  readonly isIdle: boolean
}

export interface Outgoing<V> {
  readonly partition: number
  readonly sequence: number
  readonly call: Pending<V>
}

/** A step on its way to the store, and what follows its commit. */
export interface Staged<V> {
  readonly ticket: number
  readonly writes: ReadonlyArray<Write<V>>
  readonly sends: ReadonlyArray<Outgoing<V>>
  readonly answer: Step<V>["answer"]
  readonly mayGrow: boolean
  readonly foreign?: Step<V>["foreign"]
}

export interface Queue<V> {
  readonly last: Staged<V>
  readonly earlier: Queue<V> | undefined
}

/**
 * A partition at its owner. It is `checking` until the store has confirmed that the loaded rows are those of this epoch,
 * and `drained` when it only waits for its last commits. A `closed` epoch never opens again.
 */
export interface Owned<V> {
  readonly partition: number
  readonly epoch: number
  readonly phase: "loading" | "checking" | "active" | "draining" | "drained" | "closed"
  readonly sessions: PersistentMap<Session<V>>
  /** The latest `sentAt` of all calls in the sessions that were forgotten. */
  readonly forgotten: number
  /** The number of the last known call of each session that was forgotten in this epoch. */
  readonly tombstones: PersistentMap<number>
  /** The number of the next send to each partition. */
  readonly next: PersistentMap<number>
  /** The number of the last unanswered send of each pair of actors. */
  readonly last: PersistentMap<number>
  /** The number of unanswered sends of each actor. */
  readonly backlog: PersistentMap<number>
  readonly queue: Queue<V> | undefined
  /** The sequence number of the last batch. */
  readonly sequence: number
  readonly inFlight: { readonly batch: Batch<V>; readonly steps: ReadonlyArray<Staged<V>> } | undefined
}

export interface State<V> {
  readonly node: NodeId
  /** The name of this lifetime of the node: `incarnation:node`. */
  readonly id: string
  /** The name of its session. It is a part of keys. */
  readonly session: string
  readonly phase: "member" | "leaving" | "left"
  readonly beat: number
  /** The number of the last round, whether it has no view yet, and whether a heartbeat began it. */
  readonly round: number
  readonly isWaiting: boolean
  readonly isBeat: boolean
  /** Whether the next tick asks for a view. */
  readonly isStale: boolean
  readonly members: PersistentMap<Member>
  /** The latest known ownership of each partition. */
  readonly routes: ReadonlyArray<Ownership>
  readonly owned: ReadonlyArray<Owned<V> | undefined>
  readonly lanes: PersistentMap<Lane<V>>
}

export type HostTypes<V> = Types<{
  state: State<V>
  message: Message<V>
  timer: Timer
  request: Request<V>
  event: Event<V>
  record: number
  durable: number
}>

export type Out<V> = Outbox<HostTypes<V>>

/** Returns the name of the session of a partition. That of a node begins with a digit. */
export const sessionOf = (partition: number): string => `p${partition}`

export const sourceOf = (session: string): number => Number(session.slice(1))

export const isDurable = (session: string): boolean => session.startsWith("p")

// Each call changes the state several times. V8 copies a spread object slowly once that object is itself such a copy,
// so these functions name each field.

export const withCalls = <V>(state: State<V>, owned: State<V>["owned"], lanes: State<V>["lanes"]): State<V> => {
  const { beat, id, isBeat, isStale, isWaiting, members, node, phase, round, routes, session } = state
  return { node, id, session, phase, beat, round, isWaiting, isBeat, isStale, members, routes, owned, lanes }
}

export const withOwned = <V>(state: State<V>, owned: Owned<V>): State<V> => {
  if (state.owned[owned.partition] === owned) return state
  const all = state.owned.slice()
  all[owned.partition] = owned
  return withCalls(state, all, state.lanes)
}

export const withSteps = <V>(
  owned: Owned<V>,
  queue: Owned<V>["queue"],
  inFlight: Owned<V>["inFlight"],
  sessions = owned.sessions
): Owned<V> => {
  const { backlog, epoch, forgotten, last, next, partition, phase, tombstones } = owned
  const sequence = inFlight?.batch.sequence ?? owned.sequence
  return {
    partition,
    epoch,
    phase,
    sessions,
    forgotten,
    tombstones,
    next,
    last,
    backlog,
    queue,
    sequence,
    inFlight
  }
}

export const withSends = <V>(
  owned: Owned<V>,
  next: Owned<V>["next"],
  last: Owned<V>["last"],
  backlog: Owned<V>["backlog"]
): Owned<V> => {
  const { epoch, forgotten, inFlight, partition, phase, queue, sequence, sessions, tombstones } = owned
  return { partition, epoch, phase, sessions, forgotten, tombstones, next, last, backlog, queue, sequence, inFlight }
}

export const withSession = <V>(owned: Owned<V>, name: string, session: Session<V>): Owned<V> =>
  withSteps(owned, owned.queue, owned.inFlight, owned.sessions.set(name, session))
