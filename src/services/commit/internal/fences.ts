/**
 * A coordinator is fenced when the log has its floor in a later range of epochs: it has left, or a process without its
 * journal has replaced it. It can commit nothing more. Others may have completed and forgotten its commits, so an
 * unknown transaction of it no longer counts as aborted for a caller.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { type Decisions, floorOf } from "../../../protocols/two-phase-commit/Decisions.js"
import { rangeOf } from "../../../protocols/two-phase-commit/internal/epochs.js"
import { partsOf, type TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { CommitNode } from "./node.js"

export const isFenced = (log: Decisions, tx: TxId): boolean => {
  const { coordinator, epoch } = partsOf(tx)
  return rangeOf(epoch) < rangeOf(floorOf(log, coordinator)?.epoch ?? 0)
}

/** Returns what the log says without the coordinator, at a node that follows the members. */
export const outcomeInLog = (
  { decider, settings }: CommitNode,
  tx: TxId
): Effect.Effect<"Committed" | "Forgotten" | undefined> =>
  decider === undefined || settings.member === undefined
    ? Effect.succeed(undefined)
    : Effect.map(decider.read, (log) => log.commits.has(tx) ? "Committed" : isFenced(log, tx) ? "Forgotten" : undefined)
