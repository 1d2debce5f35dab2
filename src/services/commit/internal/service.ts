/**
 * Atomic commit as its callers see it, on a running node.
 *
 * The result for a caller does not depend on timing. If the node crashes during a request, the restarted node is asked
 * for the transaction's outcome. An interrupted caller leaves only when it is known that nothing will be committed, or
 * that everything was.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import { firstAlone, partsOf } from "../../../protocols/two-phase-commit/TxId.js"
import type { Reply, Status } from "../../../protocols/two-phase-commit/Types.js"
import type { BackupRegistry } from "../../internal/backup.js"
import type { Decision, Enlisted, HeuristicOutcome, InDoubtTx, TwoPhaseCommitService } from "../AtomicCommit.js"
import { CoordinatorUnavailable, PartlyCommitted, TxAborted } from "../AtomicCommit.js"
import { outcomeInLog } from "./fences.js"
import type { CommitNode } from "./node.js"
import { insist } from "./node.js"
import type { Elsewhere } from "./onePhase.js"
import { orphansOf } from "./orphans.js"
import { Runs } from "./transactions.js"

/**
 * How long other nodes may take to report the outcome of a transaction, and the interval between two questions, in
 * milliseconds.
 */
const askTimeout = 5_000
const askInterval = 500

/** Creates the service. `elsewhere` gives a transaction to another node if no other node takes part. */
export const make = (
  node: CommitNode,
  elsewhere: Elsewhere,
  unlessPaused: BackupRegistry["unlessPaused"]
): TwoPhaseCommitService => {
  const runs = new Runs(node, elsewhere)
  return {
    run: (work, options) => unlessPaused(runs.run(work, options)),
    transact: (body, options) =>
      Effect.suspend(() => {
        const work: Array<Enlisted> = []
        let isOpen = true
        const close = Effect.sync(() => void (isOpen = false))
        const enlist = (...more: ReadonlyArray<Enlisted>) =>
          Effect.sync(() => {
            if (!isOpen) throw new Error("enlist came after the body of transact had ended. Join its fiber in the body")
            for (const one of more) work.push(one)
          })
        return Effect.uninterruptibleMask((restore) =>
          Effect.flatMap(Effect.ensuring(restore(body({ enlist })), close), (value) =>
            work.length === 0
              ? Effect.succeed(value)
              : Effect.flatMap(restore(unlessPaused(runs.run(work, options))), (outcome) =>
                outcome._tag === "Committed"
                  ? Effect.succeed(value)
                  : Effect.fail(new TxAborted({ outcome }))))
        )
      }),
    outcome: (tx) =>
      outcomeOf(node, tx).pipe(
        Effect.mapError(({ reason }) => new CoordinatorUnavailable({ reason, tx })),
        Effect.tap(() => {
          const lost = node.participants.losses.of(tx)
          return lost.length === 0 ? Effect.void : new PartlyCommitted({ tx, lost })
        })
      ),
    inDoubt: Effect.sync(() => [
      ...inDoubtAt(node),
      ...orphansOf(node).map((tx) => ({ tx, participants: node.participants.of(tx), peers: [] }))
    ]),
    resolve: (tx, decision) =>
      Effect.flatMap(resolve(node, tx, decision), (reply) =>
        reply._tag === "Resolved"
          ? Effect.succeed<HeuristicOutcome>({
            tx,
            resolved: reply.resolved,
            decision: reply.decision ?? "pending",
            mismatch: reply.decision !== undefined && reply.decision !== reply.resolved
          })
          : Effect.fail(new CoordinatorUnavailable({ reason: "Unreachable" }))),
    events: node.events.stream,
    crash: node.crash
  }
}

const resolve = (node: CommitNode, tx: TxId, decision: Decision): Effect.Effect<Reply, CoordinatorUnavailable> =>
  Effect.map(
    Effect.andThen(node.compared, insist(node, { _tag: "Resolve", transaction: tx, decision })),
    (reply): Reply => {
      if (reply._tag === "Resolved" || !orphansOf(node).includes(tx)) return reply
      node.participants.decide(tx, decision)
      return { _tag: "Resolved", resolved: decision, decision: undefined }
    }
  )

/** What was decided, whatever the participants have made of it. */
type Decided = Effect.Effect<(typeof said)[Status], CoordinatorUnavailable>

const outcomeOf = (node: CommitNode, tx: TxId): Decided => {
  const told = outcomeAtCoordinator(node, tx)
  if (node.settings.member === undefined) return told
  const logged = Effect.timeoutOrElse(outcomeInLog(node, tx), {
    duration: askTimeout,
    orElse: () => Effect.failSync(unavailable("NoQuorum"))
  })
  return Effect.matchEffect(told, {
    onSuccess: (status): typeof told =>
      status === "Aborted" ? Effect.map(logged, (known) => known ?? status) : Effect.succeed(status),
    onFailure: (error): typeof told =>
      error.reason !== "Unreachable"
        ? Effect.fail(error)
        : Effect.flatMap(
          logged,
          (known): typeof told => known === undefined ? Effect.fail(error) : Effect.succeed(known)
        )
  })
}

const outcomeAtCoordinator = (node: CommitNode, tx: TxId): Decided =>
  Effect.flatMap(statusOf(node, tx), (status) => {
    // acceptors also say this of a transaction that they have never heard of
    if (status === "forgotten" && node.settle !== undefined && orphansOf(node).includes(tx)) {
      return Effect.succeed(said.pending)
    }
    const isPresumed = status === "aborted" || (status === "forgotten" && partsOf(tx).sequence < firstAlone)
    if (node.decider === undefined || !isPresumed) return Effect.succeed(said[status])
    // a restarted coordinator may not have heard of it yet, and a log may have forgotten it
    return node.decider.propose({ transaction: tx, decision: "abort", participants: [] }).pipe(
      Effect.timeoutOrElse({ duration: askTimeout, orElse: () => Effect.failSync(unavailable("NoQuorum")) }),
      Effect.flatMap(({ decision }) =>
        decision === "commit"
          ? Effect.succeed(said.committed)
          : Effect.map(statusOf(node, tx), (status) => said[status])
      )
    )
  })

/**
 * Returns the outcome of a transaction that a store of several nodes still holds. If its coordinator does not answer,
 * the log decides, as it does for a participant that has waited too long. The log cannot have forgotten a commit, since
 * it does so only after each store has carried that out.
 */
export const outcomeOfHeld = (node: CommitNode) => (tx: TxId): Decided =>
  Effect.catch(outcomeOf(node, tx), (error) => {
    const { decider } = node
    if (decider === undefined) return error
    const decided = Effect.gen(function*() {
      if (!(yield* decider.decides(tx))) return yield* error
      const { decision } = yield* decider.propose({ transaction: tx, decision: "abort", participants: [] })
      return decision === "commit" ? said.committed : said.aborted
    })
    return Effect.timeoutOrElse(decided, { duration: askTimeout, orElse: () => Effect.fail(error) })
  })

/** Asks the coordinator of a transaction, and repeats a question that was lost. */
const statusOf = (node: CommitNode, tx: TxId): Effect.Effect<Status, CoordinatorUnavailable> =>
  Effect.andThen(node.compared, insist(node, { _tag: "Ask", transaction: tx })).pipe(
    Effect.timeout(askInterval),
    Effect.retry({ times: Math.ceil(askTimeout / askInterval) }),
    Effect.mapError(unavailable("Unreachable")),
    Effect.flatMap((reply) => reply._tag === "Status" ? Effect.succeed(reply.status) : unavailable("Unreachable")())
  )

const said = {
  pending: "Pending",
  committed: "Committed",
  aborted: "Aborted",
  forgotten: "Forgotten"
} as const satisfies { readonly [status in Status]: string }

const unavailable = (reason: CoordinatorUnavailable["reason"]) => () => new CoordinatorUnavailable({ reason })

const inDoubtAt = ({ participants, state }: CommitNode): ReadonlyArray<InDoubtTx> => {
  const { committing, durable } = state() ?? { committing: new Set(), durable: undefined }
  if (durable === undefined) return []
  const all = new Set([...durable.prepared.keys(), ...durable.heuristics.keys()])
  return [...all].filter((tx) => !committing.has(tx)).map((tx) => {
    const heuristic = durable.heuristics.get(tx)
    return {
      tx,
      participants: participants.of(tx),
      peers: (durable.prepared.get(tx) ?? []).map(({ node }) => node),
      heuristic: heuristic?.resolved,
      decision: heuristic?.decision
    }
  })
}
