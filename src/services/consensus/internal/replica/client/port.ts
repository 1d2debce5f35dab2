/**
 * What a client (`Client.ts`) needs: the functions of its node, and its limits.
 *
 * @internal
 */
import type { Reader } from "../../../../../network/Codec.js"
import type { Sessions } from "../../../../../protocols/replication/Sessions.js"
import type { Reply, Request } from "../../../../../protocols/replication/Types.js"
import type { Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Batch, Foreign, Results, Versioned } from "../batch.js"
import type { Limit } from "../limits.js"
import type { Voting } from "./Recording.js"

/** The functions of its node that the client uses. */
export interface Port<S, C, R> {
  /** Sends a request to the local protocol. If the protocol refuses it, `onReply` is never called. */
  readonly request: (
    request: Request<Batch<C>>,
    onReply: (reply: Reply<Results<R>> | undefined) => void
  ) => "accepted" | "overloaded" | "stopped"
  readonly state: () =>
    | { readonly applied: number; readonly machine: Versioned<S>; readonly sessions: Sessions<Results<R>> }
    | undefined
  /** Called before a reader gets a state that it may keep. */
  readonly keep?: (() => void) | undefined
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number
  /** Calls `turn` at the end of this turn of the event loop. */
  readonly soon: (turn: () => void) => void
  /** Called when a request waits. `tick` must be called from then on. */
  readonly busy: () => void
  /** The check that refuses a command which some voter cannot read or which does not fit into the state. */
  readonly refusals?: () => Refusals<C>
  /** The bytes of the state that a command reserves until it is answered. */
  readonly reservationOf?: ((command: C, bytes: number) => number) | undefined
  /** Whether the replicas must check the next batch (`../values/check.ts`). */
  readonly isChecked?: () => boolean
  /** Set if the replicas may have to vote on the outcome of a batch before a caller sees its effects. */
  readonly voting?: Voting | undefined
  /** Whether the node is between two lifetimes. It then knows neither its members nor its state, so no batch is formed. */
  readonly isRestarting?: () => boolean
  /** The mark of the next batch, if a member has a narrower Schema of the state. */
  readonly foreign?: () => Foreign<C> | undefined
  /** In the place of that mark, if batches are signed (`../upgrade/SchemaTags.ts`). */
  readonly schemaTag?: (() => number) | undefined
  /** The stamp of a batch without such a tag (`../upgrade/ClassGuard.ts`). */
  readonly stamp?: (() => number) | undefined
  /** Returns a copy of a result for its caller. */
  readonly copyOf?: (result: R) => R
}

export type Refusals<C> = ((bytes: Reader, command: C, reserved: number) => Unavailable | undefined) | undefined

/** @internal */
export interface ClientOptions {
  /** True if each attempt crosses the links to the leader and its followers again. */
  readonly isForwarding?: boolean
  readonly timeoutMillis: number
  /** Maximum time of an attempt without an answer. Then the next attempt starts. */
  readonly attemptMillis: number
  /** Maximum number of unanswered batches. Further commands form the next one. */
  readonly maxInflight: number
  readonly maxBatchCommands: number
  readonly maxBatchBytes: number
  /** For a batch of a few long commands. Defaults to `maxBatchBytes`. */
  readonly maxLongBatchBytes?: number
  readonly largestCommand: Limit
  /** Maximum number of waiting commands and reads. */
  readonly maxPending: number
}
