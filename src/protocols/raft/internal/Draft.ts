/** What a step of a Raft node writes to. `Node` exports these types. */
import type { Outbox } from "../../../core/Protocol.js"
import type { Raft, State } from "../Types.js"

/**
 * A state under construction.
 *
 * @since 0.1.0
 * @category models
 */
export type Draft<S, C, R> = { -readonly [K in keyof State<S, C, R>]: State<S, C, R>[K] }

/**
 * The outbox of a Raft node.
 *
 * @since 0.1.0
 * @category models
 */
export type Out<S, C, R> = Outbox<Raft<S, C, R>>
