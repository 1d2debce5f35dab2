/**
 * What a caller is told about the end of a transaction, also if the coordinator crashes before it answers.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Reply } from "../../../protocols/two-phase-commit/Types.js"
import * as Standstill from "../../../time/Standstill.js"
import type { Outcome } from "../AtomicCommit.js"
import { Aborted, Committed, CoordinatorUnavailable, InDoubt } from "../AtomicCommit.js"
import { outcomeInLog } from "./fences.js"
import type { CommitNode, Missed } from "./node.js"
import { ask, pause } from "./node.js"

/** How a transaction ends for its caller. */
export type Completion = Effect.Effect<Outcome, InDoubt | CoordinatorUnavailable>

/** How long an interrupted caller waits for the outcome. It may be unknown forever, and a stop must end. */
const graceMillis = 5_000

/** Waits for the end of a transaction whose caller was interrupted. */
export const briefly = <A, E>(tx: TxId, end: Effect.Effect<A, E>): Effect.Effect<A, E | InDoubt> => {
  const onTimeout = () => new InDoubt({ tx })
  const awaited = Effect.interruptible(Standstill.duringStop(end, Effect.failSync(onTimeout)))
  return Effect.timeoutOrElse(awaited, { duration: graceMillis, orElse: () => Effect.failSync(onTimeout) })
}

/** The transaction is committed now. */
export const committed = (tx: TxId): Effect.Effect<Outcome> =>
  Effect.map(Clock.currentTimeMillis, (at) => new Committed({ tx, at }))

/**
 * Returns how a transaction ends, from the reply to its `Begin`. `undefined` means that the epoch of the id had ended,
 * and nothing was started.
 */
export const completionOf = (
  node: CommitNode,
  tx: TxId,
  reply: Reply | Missed,
  participants: ReadonlyArray<NodeId>
): Completion | undefined => {
  if (reply === "lost") return whileMember(node, tx, followUp(node, tx, participants))
  if (reply === "overloaded") return Effect.fail(new CoordinatorUnavailable({ reason: "Overloaded" }))
  if (reply === "stopped") return Effect.fail(new CoordinatorUnavailable({ reason: "Stopped" }))
  switch (reply._tag) {
    case "Committed":
      return committed(tx)
    case "Aborted":
      return reply.reason === "Resolved"
        ? whileMember(node, tx, presumed(node, new Aborted({ tx, reason: reply.reason, culprit: reply.culprit })))
        : Effect.succeed(new Aborted({ tx, reason: reply.reason, culprit: reply.culprit }))
    case "Refused":
      // a node has left the cluster since it was enlisted
      if (reply.reason === "participants") return Effect.fail(new CoordinatorUnavailable({ reason: "Unreachable" }))
      if (reply.reason === "unknown") return undefined
      if (reply.reason === "overloaded") return Effect.fail(new CoordinatorUnavailable({ reason: "Overloaded" }))
  }
  return Effect.die(new Error(`two-phase commit answered ${JSON.stringify(reply)} to the beginning of ${tx}`))
}

const whileMember = ({ settings: { member } }: CommitNode, tx: TxId, ofLog: Completion): Completion =>
  member === undefined ? ofLog : Effect.raceFirst(
    Effect.interruptible(ofLog),
    Effect.interruptible(Effect.flatMap(member.removal.wait, () => Effect.fail(new InDoubt({ tx }))))
  )

/** The log also answers "abort" for a commit that others have completed while its coordinator was fenced. */
const presumed = (node: CommitNode, aborted: Aborted): Completion =>
  Effect.flatMap(
    outcomeInLog(node, aborted.tx),
    (known): Completion => known === undefined ? Effect.succeed(aborted) : Effect.fail(new InDoubt({ tx: aborted.tx }))
  )

/** The node crashed. The restarted node knows the outcome, or the log does. */
const followUp = (node: CommitNode, tx: TxId, participants: ReadonlyArray<NodeId> = []): Completion => {
  const aborted = new Aborted({ tx, reason: "CoordinatorRecovered" })
  const again = (missed: Missed): Completion =>
    missed === "stopped" ? Effect.fail(new InDoubt({ tx })) : Effect.andThen(pause, followUp(node, tx, participants))
  if (node.settle !== undefined) {
    return Effect.matchEffect(node.settle(tx, participants), {
      onSuccess: (decision) => decision === "commit" ? committed(tx) : Effect.succeed(aborted),
      onFailure: again
    })
  }
  const remembered = Effect.matchEffect(ask(node, { _tag: "Ask", transaction: tx }), {
    onSuccess: (reply): Completion => {
      if (reply._tag !== "Status" || reply.status === "aborted") return presumed(node, aborted)
      return reply.status === "committed" ? committed(tx) : Effect.fail(new InDoubt({ tx }))
    },
    onFailure: again
  })
  if (node.decider === undefined) return remembered
  // a log without the commit may have forgotten it, and then its coordinator has the end on disk
  return Effect.flatMap(
    node.decider.propose({ transaction: tx, decision: "abort", participants: [] }),
    ({ decision }) => decision === "commit" ? committed(tx) : remembered
  )
}
