/**
 * The log of decisions, as a node of two-phase commit sees it.
 *
 * @internal
 */
import type * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Decisions } from "../../../protocols/two-phase-commit/Decisions.js"
import type { Position, TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Request } from "../../../protocols/two-phase-commit/Types.js"
import type { Work } from "./codec.js"

/** The decision of a log. */
export type Settled = Request<Work> & { readonly _tag: "Settled" }

/** A log that decides instead of the coordinator's disk. Its effects continue until it has answered. */
export interface Decider {
  /**
   * Proposes a decision. Only the first proposal counts. The coordinator has no undecided transaction before `lowest`.
   */
  readonly propose: (proposal: Omit<Settled, "_tag">, lowest?: Position) => Effect.Effect<Settled>
  /** Whether the coordinator has opened this epoch or a later one. Otherwise its own disk may decide. */
  readonly decides: (tx: TxId) => Effect.Effect<boolean>
  /**
   * Takes over the decisions of a coordinator up to an epoch, with the `unended` commits of its disk. Returns the commits
   * of earlier lifetimes that some participants have not carried out, with their labels, and the epoch of the floor.
   */
  readonly open: (
    coordinator: NodeId,
    epoch: number,
    unended: ReadonlyArray<readonly [TxId, ReadonlyArray<NodeId>]>
  ) => Effect.Effect<{ readonly commits: ReadonlyArray<Settled>; readonly floor: number }>
  readonly forget: (tx: TxId) => Effect.Effect<void>
  /** A linearizable read. */
  readonly read: Effect.Effect<Decisions>
  /** A state that may be out of date, and costs no message. */
  readonly peek: Effect.Effect<Decisions>
  readonly members: Effect.Effect<ReadonlyArray<NodeId>>
  /** A random text, which the first caller chooses. */
  readonly id: Effect.Effect<string>
}
