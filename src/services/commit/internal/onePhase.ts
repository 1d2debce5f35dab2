/**
 * A transaction with one participant. The participant decides alone, in one step, and no other node knows the outcome.
 *
 * ```
 * here:       commitOnePhase
 * elsewhere:  Do -> commitOnePhase -> Did;  if it takes too long, Ask -> Did
 * ```
 * `Do` is sent once, so nothing is done twice. The participant's node remembers the last answers until it restarts.
 * After that the participant may know the outcome (`outcome`), or it stays unknown.
 * A node serves and sends only while it runs on a disk that it has compared with that peer. Requests wait for this.
 *
 * @internal
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../core/NodeId.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Requests from "../../../fibers/Requests.js"
import { interrupt } from "../../../fibers/resumption.js"
import { boolean, optional, string, struct, unionAfter } from "../../../network/codec/combinators.js"
import type { NetworkJoinError } from "../../../network/Network.js"
import { Network } from "../../../network/Network.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Refusal } from "../../../protocols/two-phase-commit/Types.js"
import * as Standstill from "../../../time/Standstill.js"
import type { Limit } from "../../consensus/internal/replica/limits.js"
import { contentLimitOf } from "../../consensus/internal/replica/limits.js"
import type { Outcome, Participant, RunOptions } from "../AtomicCommit.js"
import { Aborted, InDoubt, Transient, VoteNo } from "../AtomicCommit.js"
import type { Part } from "./codec.js"
import { part, refusal, transaction } from "./codec.js"
import { reported } from "./defects.js"
import type { CommitNode } from "./node.js"
import type { Completion } from "./outcome.js"
import { briefly, committed } from "./outcome.js"
import type { Participants } from "./participants.js"
import { declare } from "./payloads.js"

const lost = (participant: Participant<unknown>, tx: TxId): Completion =>
  participant.outcome === undefined
    ? Effect.fail(new InDoubt({ tx }))
    : participant.outcome(tx).pipe(
      Effect.mapError(() => new InDoubt({ tx })),
      Effect.flatMap((decision): Completion =>
        decision === "commit" ? committed(tx) : Effect.succeed(new Aborted({ tx, reason: "VotedNo" }))
      )
    )

/** A transaction at this node. */
export const onePhase = (participant: Participant<unknown>, node: NodeId, tx: TxId, payload: unknown): Completion =>
  reported(participant.id, Effect.suspend(() => participant.commitOnePhase!(tx, payload))).pipe(
    Effect.catchDefect((cause) => Effect.fail(new Transient({ reason: "it threw", cause }))),
    Effect.matchEffect({
      onSuccess: () => committed(tx),
      onFailure: (error): Completion => {
        if (error._tag === "Transient") return lost(participant, tx)
        const reason = error.deadlock === true ? "Deadlock" : "VotedNo"
        const culprit = { node, participant: participant.id, detail: error.reason }
        return Effect.succeed(new Aborted({ tx, reason, culprit }))
      }
    }),
    (commit) => shielded(tx, commit)
  )

/** An interruption reaches the commit only if that does not end soon, as when it waits for a lock. */
const shielded = (tx: TxId, commit: Completion): Completion =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(
      Microtask.forkDetach(Effect.interruptible(commit)),
      (fiber) =>
        Effect.matchCauseEffect(restore(Microtask.awaitFiber(fiber)), {
          onSuccess: (exit) => exit,
          onFailure: () =>
            Effect.ensuring(
              Effect.flatten(briefly(tx, Microtask.awaitFiber(fiber))),
              Effect.andThen(Effect.sync(() => interrupt(fiber)), Microtask.awaitFiber(fiber))
            )
        })
    )
  )

/** A transaction at this node for another one. */
const given = (participants: Participants, node: NodeId, tx: TxId, part: Part): Completion => {
  const refused = (detail: string): Completion =>
    Effect.succeed(new Aborted({ tx, reason: "VotedNo", culprit: { node, participant: part.participant, detail } }))
  return Effect.suspend(() => {
    const given = participants.given(part)
    if (given instanceof VoteNo) return refused(given.reason)
    return given.participant.commitOnePhase === undefined
      ? refused("it does not commit in one phase")
      : onePhase(given.participant, node, tx, given.payload)
  }).pipe(Effect.catchDefect((defect) => refused(String(defect))))
}

/** `Did` without a result means that the outcome is unknown. */
type Message =
  | { readonly _tag: "Do"; readonly tx: TxId; readonly part: Part }
  | { readonly _tag: "Ask"; readonly tx: TxId; readonly participant: string }
  | { readonly _tag: "Did"; readonly tx: TxId; readonly result: Result | undefined }

interface Result {
  readonly isCommitted: boolean
  readonly culprit?: Refusal | undefined
}

export const codec = unionAfter<Message, "tx">("message", ["tx", transaction], {
  Do: [0, { part }],
  Ask: [1, { participant: string }],
  Did: [2, { result: optional(struct<Result>({ isCommitted: boolean, culprit: optional(refusal) })) }]
})

/** Access to the participants of other nodes. */
export interface Elsewhere {
  readonly isReachable: (node: NodeId) => boolean
  /** How a node reads the payloads of its participants: see `payloads`. Undefined if the node does not declare it. */
  readonly declared: (node: NodeId) => string | undefined
  /** The work that a message can carry to the participants of a node. */
  readonly largestWork: Limit
  readonly run: (node: NodeId, tx: TxId, part: Part, options: RunOptions) => Completion
}

/** The number of answers that a node remembers. */
const maxAnswers = 4_096

/** Executes the requests of other nodes, and makes requests to them. */
export const join = (
  { greet, hasMet, meet, participants, settings }: CommitNode
): Effect.Effect<Elsewhere, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    const network = yield* Network
    const fork = yield* Requests.outside(FiberSet.makeRuntime<never, void, never>())
    const { resendInterval = 500, voteTimeout = 5_000 } = settings.config
    const waiting = new Map<TxId, (result: Result | undefined) => void>()
    /** `undefined` means that it is in progress. */
    const answers = new Map<TxId, Result | undefined>()

    /** The number of requests in progress. */
    let open = 0

    const send = (to: NodeId, message: Message): void => {
      if (hasMet(to)) endpoint.send(to, message)
      else greet(to) // the next `Ask` or its answer gets through
    }

    const answer = (to: NodeId, tx: TxId, complete: () => Completion): void => {
      if (open >= maxAnswers && !hasMet(to)) return
      open++
      if (answers.size >= maxAnswers) answers.delete(answers.keys().next().value!)
      answers.set(tx, undefined)
      const completed = Effect.flatMap(
        meet(to, voteTimeout),
        (isMet) => isMet ? complete() : Effect.fail(new InDoubt({ tx }))
      )
      const told = Effect.match(completed, {
        onFailure: () => undefined,
        onSuccess: resultOf
      })
      fork(Effect.map(told, (result) => {
        open--
        if (result === undefined) answers.delete(tx)
        else answers.set(tx, result)
        send(to, { _tag: "Did", tx, result })
      }))
    }

    const receive = (from: NodeId, message: Message): void => {
      const { tx } = message
      switch (message._tag) {
        case "Did":
          return waiting.get(tx)?.(message.result)
        case "Do":
          return answer(from, tx, () => given(participants, settings.node, tx, message.part))
        case "Ask": {
          const known = answers.get(tx)
          if (known !== undefined) return send(from, { _tag: "Did", tx, result: known })
          const participant = participants.find(message.participant)
          if (!answers.has(tx) && participant !== undefined) answer(from, tx, () => lost(participant, tx))
        }
      }
    }

    const request = (node: NodeId, tx: TxId, part: Part, millis: number): Completion =>
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(Deferred.make<Result | undefined>(), (said) => {
          waiting.set(tx, (result) => Deferred.doneUnsafe(said, Effect.succeed(result)))
          send(node, { _tag: "Do", tx, part })
          const ask = Effect.sync(() => send(node, { _tag: "Ask", tx, participant: part.participant }))
          const asks = Effect.repeat(Effect.delay(ask, resendInterval), { times: Math.ceil(millis / resendInterval) })
          const asking = fork(Effect.asVoid(Effect.andThen(asks, Deferred.succeed(said, undefined))))
          const forget = Effect.sync(() => {
            waiting.delete(tx)
            interrupt(asking)
          })
          return Effect.ensuring(answered(node, tx, said, restore), forget)
        })
      )

    const endpoint = yield* network.join<Message>({
      node: settings.node,
      channel: "one-phase commit",
      codec: { ...codec, declaration: declare(participants.codecs), under: () => codec.decode },
      receive
    })
    return {
      isReachable: endpoint.reachable,
      declared: (node) => endpoint.peer?.(node)?.declaration,
      largestWork: contentLimitOf(network),
      run: (node, tx, part, { prepareTimeout = voteTimeout }) =>
        Effect.flatMap(meet(node, clampedMillis(prepareTimeout)), (isMet): Completion => {
          if (isMet) return request(node, tx, part, clampedMillis(prepareTimeout))
          const culprit = { node, participant: part.participant, detail: "it does not answer" }
          return Effect.succeed(new Aborted({ tx, reason: "PrepareTimeout", culprit }))
        })
    }
  })

/** An interrupted caller also waits for the answer, because the participant may commit meanwhile. */
const answered = (
  node: NodeId,
  tx: TxId,
  said: Deferred.Deferred<Result | undefined>,
  restore: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>
): Completion =>
  Effect.flatMap(
    Effect.onInterrupt(
      restore(Microtask.awaitDeferred(said)),
      () => Standstill.finalizer(Microtask.awaitDeferred(said))
    ),
    (result): Completion => {
      if (result === undefined) {
        return Effect.fail(new InDoubt({ tx }))
      }
      if (result.isCommitted) {
        return committed(tx)
      }
      const reason = result.culprit?.isDeadlock === true ? "Deadlock" : "VotedNo"
      return Effect.succeed(new Aborted({ tx, reason, culprit: { node, ...result.culprit } }))
    }
  )

const resultOf = (outcome: Outcome): Result => {
  if (outcome._tag === "Committed") return { isCommitted: true }
  const { detail, participant } = outcome.culprit ?? {}
  const isDeadlock = outcome.reason === "Deadlock" ? true : undefined
  return { isCommitted: false, culprit: { participant, detail, isDeadlock } }
}
