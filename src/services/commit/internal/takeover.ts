/**
 * Ends the branches of cluster-wide participants that their hosts have left. Every node does this, and needs no failure
 * detector for it, because it only carries out what the coordinator or the log has decided.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import type { Decision, TwoPhaseCommitService, TxId } from "../AtomicCommit.js"
import { type ClusterWide, clusterWideOf } from "./clusterWide.js"
import { outcomeInLog } from "./fences.js"
import type { CommitNode } from "./node.js"
import { orphansOf } from "./orphans.js"

export const lookMillis = 1_000

/** A branch is left to its host for this many looks. */
const patience = 3

/** Each question to a lost coordinator waits for its timeout, so the questions are concurrent. */
const concurrency = 256

/** Counts in how many successive looks each item was seen. */
export const aged = <A>(before: ReadonlyMap<A, number>, seen: ReadonlyArray<A>): ReadonlyMap<A, number> =>
  new Map(seen.map((one) => [one, (before.get(one) ?? 0) + 1]))

/** `outcome` makes the log decide if the coordinator does not answer. */
export const takeOver = (node: CommitNode, outcome: TwoPhaseCommitService["outcome"]): Effect.Effect<void> => {
  const { participants, settings } = node
  const watch = ({ branches, conclude }: Pick<ClusterWide, "branches" | "conclude">, looks: number) => {
    let ages: ReadonlyMap<TxId, number> = new Map()
    const end = (tx: TxId) =>
      Effect.ignore(Effect.gen(function*() {
        const status = (yield* outcomeInLog(node, tx)) ?? (yield* outcome(tx))
        // the log keeps a commit as long as a participant holds it
        if (status !== "Pending") yield* conclude(tx, status === "Committed" ? "commit" : "abort")
      }))
    return Microtask.forever(Effect.gen(function*() {
      ages = aged(ages, yield* Effect.orElseSucceed(branches("stale"), () => []))
      const left = [...ages].flatMap(([tx, age]) => age > looks ? [tx] : [])
      if (left.length > 0) yield* Effect.forEach(left, end, { concurrency, discard: true })
      yield* Durations.sleep(lookMillis)
    }))
  }
  const orphans = {
    branches: () => Effect.sync(() => orphansOf(node)),
    conclude: (tx: TxId, decision: Decision) => Effect.sync(() => participants.decide(tx, decision))
  }
  return Effect.all([
    ...participants.all.flatMap((one) => clusterWideOf(one) ?? []).map((one) => watch(one, patience)),
    ...settings.config.mayForget === true ? [watch(orphans, 0)] : []
  ], { concurrency: "unbounded", discard: true })
}
