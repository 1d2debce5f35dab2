/**
 * Ends orphans: branches that a store holds, and that the node may have promised although it has no record of them. A
 * lost disk and a restored database leave them. Only the true outcome or an operator ends one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import type { TwoPhaseCommitService, TxId } from "../AtomicCommit.js"
import { setProblem, warnOf } from "./conditions.js"
import type { CommitNode } from "./node.js"

const intervalMillis = 5_000

export const orphansOf = (node: CommitNode): ReadonlyArray<TxId> => node.participants.undecided().filter(node.isOrphan)

/** Asks for the outcome of each orphan until it has ended, and warns once if nobody knows it. */
export const settleOrphans = (node: CommitNode, outcome: TwoPhaseCommitService["outcome"]): Effect.Effect<never> => {
  const { participants } = node
  let reported = new Set<TxId>()
  const settle = (tx: TxId): Effect.Effect<void> =>
    Effect.flatMap(Effect.orElseSucceed(outcome(tx), () => "Pending"), (status) => {
      if (!participants.has(tx)) return Effect.void
      const holders = participants.of(tx)
      if (status === "Committed" || status === "Aborted" || holders.length === 0) {
        return Effect.sync(() => participants.decide(tx, status === "Committed" ? "commit" : "abort"))
      }
      return reported.has(tx) ? Effect.void : warnOf(tx, unknown(tx, holders))
    })
  return Microtask.forever(Effect.gen(function*() {
    const orphans = orphansOf(node)
    yield* Effect.forEach(orphans, settle, { concurrency: 16, discard: true })
    const present = new Set(orphans)
    for (const tx of reported) if (!present.has(tx)) yield* setProblem(tx, undefined)
    reported = present
    yield* Durations.sleep(intervalMillis)
  }))
}

const unknown = (tx: TxId, holders: ReadonlyArray<string>): string =>
  `Transaction ${tx} is prepared at ${holders.join(", ")}, and this node has no record of it. A disk ` +
  "was lost, a database was restored, or another cluster uses the same participant. The transaction may have " +
  "committed, so it keeps its locks. If it stays in inDoubt, look at the other participants, and " +
  "end it with resolve."
