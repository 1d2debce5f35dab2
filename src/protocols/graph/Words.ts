/**
 * The messages and states of distributed graph computations.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { NodeContext, RequestId, Types } from "../../core/Protocol.js"
import type { Data, Said } from "./Computation.js"
import type { Pack } from "./internal/sent.js"

/**
 * What to compute, as data: a name, and numbers by name. All nodes know the same names.
 *
 * @since 0.1.0
 * @category models
 */
export interface Task {
  readonly name: string
  readonly parameters: { readonly [name: string]: number }
}

/**
 * A task that a client requested from a node. `number` is unique for the node, also after restarts.
 *
 * @since 0.1.0
 * @category models
 */
export interface Job {
  readonly leader: NodeId
  readonly number: number
  readonly task: Task
}

/**
 * - `Said`: what a partition sends to all at the end of a round.
 * - `Missing`: the sender lacks the messages of this round. Nodes that have them repeat them.
 * - `Part`: a part of the result, for the leader.
 * - `Over`: the leader has the result, has cancelled the job, or does not know it.
 *
 * @since 0.1.0
 * @category models
 */
export type Message =
  | { readonly _tag: "Said"; readonly job: Job; readonly round: number; readonly said: Said }
  | { readonly _tag: "Missing"; readonly job: Job; readonly round: number }
  | { readonly _tag: "Part"; readonly job: Job; readonly part: Data }
  | { readonly _tag: "Over"; readonly job: Job }

/**
 * A client that lost its answer in a crash repeats the request with a new number, and gets the result of the job if it
 * still exists.
 *
 * @since 0.1.0
 * @category models
 */
export type Request =
  | { readonly _tag: "Run"; readonly number: number; readonly task: Task }
  | { readonly _tag: "Cancel"; readonly number: number }

/**
 * `Done` has the parts in the order of the partitions. `Cancelled` names the nodes whose messages were missing.
 * `Unknown` means that no node knows a task with this name.
 *
 * @since 0.1.0
 * @category models
 */
export type Reply =
  | { readonly _tag: "Done"; readonly parts: ReadonlyArray<Data> }
  | { readonly _tag: "Cancelled"; readonly silent: ReadonlyArray<NodeId> }
  | { readonly _tag: "Unknown" }

/**
 * A round has ended at this node. `counts` are the sums over all partitions. `request` is the number of the request
 * that waits here.
 *
 * @since 0.1.0
 * @category models
 */
export interface Event {
  readonly _tag: "Round"
  readonly request: number | undefined
  readonly round: number
  readonly counts: ReadonlyArray<number>
}

/**
 * `Ask` sends `Missing` to silent nodes. `Next` continues a computation that waits for no other node.
 *
 * @since 0.1.0
 * @category models
 */
export type Timer = "Ask" | "Next"

/**
 * What a node needs to continue after a crash: its memory before the end of round `round`, and its messages from round
 * `since` up to this one, which others may still request.
 *
 * @since 0.1.0
 * @category models
 */
export interface Checkpoint {
  readonly job: Job
  readonly round: number
  readonly state: Data
  readonly own: ReadonlyArray<Said>
  readonly since: number
}

/**
 * @since 0.1.0
 * @category models
 */
export type Record =
  | { readonly _tag: "Kept"; readonly checkpoint: Checkpoint }
  | { readonly _tag: "Dropped"; readonly job: Job }

/**
 * A job at a node. It waits for a message of the leader, then has a `state`, and finally its part of the result.
 *
 * @since 0.1.0
 * @category models
 */
export interface Work {
  readonly job: Job
  /** The round whose messages are awaited. It is after the last round when this node has finished. */
  readonly round: number
  /** The memory of the computation, until it has finished. */
  readonly state: Data | undefined
  /** The messages of this node from round `since` on, as far back as a crashed peer may need them. */
  readonly packs?: ReadonlyArray<Pack>
  /** The latest of these messages, which follow those of `packs`. */
  readonly own: ReadonlyArray<Said>
  readonly since: number
  /** The messages from `round` on, by partition, including the own ones. */
  readonly heard: ReadonlyArray<ReadonlyArray<Said | undefined>>
  /** The own part, and at the leader those of the others, by partition. */
  readonly parts: ReadonlyArray<Data | undefined>
  /** At the leader: the waiting client, and the number of its request. */
  readonly client: { readonly id: RequestId; readonly number: number } | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeContext
  readonly work: ReadonlyArray<Work>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: State
  message: Message
  timer: Timer
  request: Request
  reply: Reply
  event: Event
  record: Record
  durable: ReadonlyArray<Checkpoint>
}>
