/**
 * The types of replicated state machines on a shared log.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, RequestId, Types } from "../../core/Protocol.js"
import type { Sessions } from "../replication/Sessions.js"
import type {
  Answered,
  Applied,
  Arrived,
  Asked,
  Image,
  Operation,
  SnapshotArrived,
  SnapshotDue,
  StateMachine
} from "../replication/Types.js"

/**
 * The options of a node. They should be the same at all nodes.
 *
 * @since 0.2.0
 * @category models
 */
export interface Config<S, C, R> {
  readonly machine: StateMachine<S, C, R>
  /** The id under which the network reaches the log. */
  readonly log: NodeId
  /**
   * The interval at which a node asks the log for new entries, in case it missed the news of them. Defaults to
   * 1,000 ms.
   */
  readonly beatInterval: Millis
  /**
   * The number of beats after which the node gives up a request to the log that has no answer. Defaults to 10, which is
   * longer than the timeout of an engine.
   */
  readonly patience: number
  /**
   * Maximum number of appends without an answer. Operations that arrive meanwhile form the next append. Defaults to 2.
   */
  readonly maxAppends: number
  /** Maximum number of operations in one append. Defaults to 512. */
  readonly maxEntries: number
  /** Maximum size of the commands in one append. A larger command is appended alone. Defaults to 1 MiB. */
  readonly maxBytes: number
  /** The leader takes a snapshot after this number of operations. Defaults to 4,096. */
  readonly snapshotEvery: number
  /**
   * The leader also takes a snapshot after this number of bytes. In both cases it waits until the log has grown by as
   * many bytes as the last snapshot has. Defaults to 8 MiB.
   */
  readonly snapshotBytes: number
  /** Maximum number of sessions. The least recently used one is removed. Defaults to 1,024. */
  readonly maxSessions: number
  /** Maximum number of remembered results in a session. Defaults to 4,096. */
  readonly maxReplies: number
  /** Returns the size of a command in bytes. Defaults to 128. */
  readonly sizeOf: (command: C) => number
  /** The rules on which the guarantee depends. Only tests that plant a bug replace one. */
  readonly rules: Rules
}

/**
 * The rules on which the guarantee depends.
 *
 * @since 0.2.0
 * @category models
 */
export interface Rules {
  /** Whether no entry is missing between the applied ones and those that follow `previous`. */
  readonly continues: (previous: number, applied: number) => boolean
  /** Returns the position for which a read waits. `head` is the end of the log when the log was asked. */
  readonly readIndex: (head: number, applied: number) => number
}

/**
 * An operation with its position in the log.
 *
 * @since 0.2.0
 * @category models
 */
export interface Entry<C> {
  readonly position: number
  readonly operation: Operation<C>
}

/**
 * Identifies a request to the log, and its answer. `life` is the number of times that the node has started, so that it
 * ignores answers to requests from before a crash.
 *
 * @since 0.2.0
 * @category models
 */
export interface Ticket {
  readonly life: number
  readonly id: number
}

/**
 * The messages between a node and the log. The first five are requests of the node.
 *
 * @since 0.2.0
 * @category models
 */
export type Message<C> =
  | { readonly _tag: "Append"; readonly ticket: Ticket; readonly operations: ReadonlyArray<Operation<C>> }
  | { readonly _tag: "Look"; readonly ticket: Ticket }
  | { readonly _tag: "Read"; readonly ticket: Ticket; readonly after: number }
  | { readonly _tag: "Load"; readonly ticket: Ticket }
  /** Saves a snapshot, and then removes the entries up to `compactTo`. */
  | {
    readonly _tag: "Save"
    readonly ticket: Ticket
    readonly index: number
    readonly data: Uint8Array
    readonly compactTo: number
  }
  | {
    readonly _tag: "Appended"
    readonly ticket: Ticket
    readonly positions: ReadonlyArray<number>
    /** There is no entry between this position and the first new one. Undefined if the log does not know it. */
    readonly previous: number | undefined
  }
  | { readonly _tag: "Head"; readonly ticket: Ticket; readonly position: number }
  /** All entries after `after` and up to `through`. */
  | {
    readonly _tag: "Page"
    readonly ticket: Ticket
    readonly after: number
    readonly entries: ReadonlyArray<Entry<C>>
    readonly through: number
  }
  /** The requested entries were removed, because a snapshot contains them. */
  | { readonly _tag: "Compacted"; readonly ticket: Ticket }
  /** `layout` describes the format of the image if it differs from that of this node. */
  | {
    readonly _tag: "Loaded"
    readonly ticket: Ticket
    readonly snapshot: { readonly index: number; readonly data: Uint8Array; readonly layout?: string } | undefined
  }
  | { readonly _tag: "Saved"; readonly ticket: Ticket }
  /** `isUnknown`: the log may have carried out the request, or may still do so. */
  | { readonly _tag: "Failed"; readonly ticket: Ticket; readonly isUnknown: boolean }
  /** The log has grown to this position. This message may be lost. */
  | { readonly _tag: "News"; readonly position: number }
  /** The log names the leader, which takes the snapshots. */
  | { readonly _tag: "Led"; readonly leader: NodeId | undefined; readonly term: number }

/**
 * An operation that a client of this node waits for.
 *
 * @since 0.2.0
 * @category models
 */
export interface Waiting<C> {
  readonly id: RequestId
  readonly operation: Operation<C>
}

/**
 * A request to the log that has no answer yet. `since` is the beat in which it was sent.
 *
 * @since 0.2.0
 * @category models
 */
export interface Open {
  readonly id: number
  readonly since: number
}

/**
 * The state of a node.
 *
 * @since 0.2.0
 * @category models
 */
export interface State<S, C, R> {
  readonly self: NodeId
  readonly life: number
  /** The number of requests to the log since the start of the node. */
  readonly asked: number
  readonly beat: number
  /** Whether this node has loaded the newest snapshot, or knows that none exists. */
  readonly isLoaded: boolean
  /** Whether the last request to the log succeeded. */
  readonly isConnected: boolean
  /** The position up to which this node has applied the log. */
  readonly applied: number
  /** The highest position of the log that this node knows of. */
  readonly known: number
  readonly machine: S
  readonly sessions: Sessions<R>
  /** The operations for the next append. */
  readonly forming: ReadonlyArray<Waiting<C>>
  /** The appends that have no answer yet. */
  readonly appends: ReadonlyArray<Open & { readonly waiting: ReadonlyArray<Waiting<C>> }>
  /** Appended operations that cannot be applied yet, because this node lacks earlier entries. */
  readonly ahead: ReadonlyArray<{
    readonly previous: number | undefined
    readonly positions: ReadonlyArray<number>
    readonly waiting: ReadonlyArray<Waiting<C>>
  }>
  /** Reads of clients for which this node has not asked the log yet. */
  readonly asking: ReadonlyArray<RequestId>
  /** Reads for which the log was asked how far it reaches. */
  readonly looks: ReadonlyArray<Open & { readonly reads: ReadonlyArray<RequestId> }>
  /** Reads that wait until this node has applied the log up to a position. */
  readonly reads: ReadonlyArray<{ readonly id: RequestId; readonly index: number }>
  /** The request for entries, or for the snapshot. */
  readonly fetching: Open | undefined
  readonly leader: NodeId | undefined
  readonly term: number
  /** The newest snapshot that this node knows. */
  readonly snapshot: { readonly index: number; readonly bytes: number }
  /** What was applied since this node last began or installed a snapshot. */
  readonly since: { readonly entries: number; readonly bytes: number }
  /** The image that the application makes for the next snapshot. */
  readonly due: { readonly index: number; readonly image: Image<S, R> } | undefined
  /** A snapshot from the log whose image the application is restoring. */
  readonly arrived: Arrived<{ readonly index: number; readonly data: Uint8Array }> | undefined
  /** The snapshot that the log has not confirmed yet, and the requests that wait for it. */
  readonly saving:
    | Open & { readonly index: number; readonly bytes: number; readonly askers: ReadonlyArray<RequestId> }
    | undefined
}

/**
 * The record that a node writes at each start. The durable state is the number of these records.
 *
 * @since 0.2.0
 * @category models
 */
export interface Life {
  readonly _tag: "Life"
}

/**
 * @since 0.2.0
 * @category models
 */
export type Event<S, C, R> =
  | Applied<C, R>
  | SnapshotDue<S, R>
  | SnapshotArrived
  | { readonly _tag: "SnapshotTaken"; readonly index: number; readonly bytes: number }
  | { readonly _tag: "SnapshotInstalled"; readonly index: number }

/**
 * `beat` asks for new entries, and gives up lost requests. `flush` sends the requests of a batch. `image` and `restore`
 * are for a simulated application (`replication/Imaging.ts`).
 *
 * @since 0.2.0
 * @category models
 */
export type Timer = "beat" | "flush" | "image" | "restore"

/**
 * The types of this protocol for a state machine with states S, commands C and results R.
 *
 * @since 0.2.0
 * @category models
 */
export type SharedLog<S, C, R> = Types<{
  state: State<S, C, R>
  message: Message<C>
  timer: Timer
  request: Asked<C, S, R>
  reply: Answered<R>
  event: Event<S, C, R>
  record: Life
  durable: number
}>
