/**
 * The participants of a node as a commit protocol sees them: they are asked to prepare, and told the decision. Each
 * call that needs a fiber has its own, and calls for one transaction never overlap.
 *
 * This file knows no protocol. `Host` is what the node does with the answers. A promise survives a crash of the
 * protocol's actor, and is found again in the stores after a crash of the process.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as FiberSet from "effect/FiberSet"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { TransientMap } from "../../../core/internal/TransientMap.js"
import * as Fibers from "../../../edition/Fibers.js"
import { decodeSync } from "../../../network/Codec.js"
import type { Decision } from "../../../protocols/two-phase-commit/Durable.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import type { Refusal, Vote } from "../../../protocols/two-phase-commit/Types.js"
import type { Participant, SharedParticipant, TwoPhaseCommitService } from "../../AtomicCommit.js"
import { VoteNo } from "../../AtomicCommit.js"
import type { Part, Work } from "./codec.js"
import { callOf } from "./direct.js"
import { layoutOf } from "./payloads.js"

/**
 * What a node does with the answers of its participants. The functions continue until the node has received the
 * answer, and then confirm it.
 */
export interface Host {
  /** `false` means that nothing was promised, and no decision will be asked for. */
  readonly vote: (tx: TxId, vote: Vote, refusal: Refusal | undefined, onHeard: (isPromised: boolean) => void) => void
  readonly done: (tx: TxId, onHeard: () => void) => void
  /** Makes the node repeat its decisions. It aborts the transactions that it has not promised. */
  readonly recover: (transactions: ReadonlyArray<TxId>) => Effect.Effect<unknown>
}

interface Ballot {
  readonly vote: Vote
  readonly refusal?: Refusal | undefined
}

type Fork = Effect.Effect.Success<ReturnType<typeof FiberSet.makeRuntime<never, void, never>>>
type Running = ReturnType<Fork>

/** A transaction at this node. */
class Branch {
  ballot: Ballot | undefined
  /** Whether the node has received its vote, or has heard that a store holds it. */
  isReported = false
  /** Whether a restarted actor has asked for a vote. It keeps the transaction in memory until it gets one. */
  isAskedAgain = false
  decision: Decision | undefined
  /** How often the node has told the decision. */
  timesTold = 0
  /** The participants that have not answered, and how to stop them. */
  readonly preparing = new Map<string, Running | undefined>()

  /** The participants that need the decision. */
  constructor(public participants: ReadonlyArray<string>) {}
}

/** The delay until the next attempt while a store does not answer: 50 ms, doubling up to 5 s. */
const patience = Schedule.union(Schedule.exponential(50), Schedule.spaced(5_000))

/** The number of branches that a node remembers from its restarts. */
const maxInherited = 65_536

const stop = (running: Running) => Effect.zipRight(Effect.sync(() => Fibers.interrupt(running)), Fibers.exitOf(running))

const refusalOf = (cause: Cause.Cause<unknown>): VoteNo => {
  const why = Cause.squash(cause)
  return why instanceof VoteNo ? why : new VoteNo({ reason: String(why) })
}

/** @internal */
export class Participants {
  private readonly branches = new TransientMap<TxId, Branch>()
  /** The branches that a lifetime of the actor began with, also after their end. The actor may have no record of them. */
  private readonly inherited = new Map<TxId, Branch>()
  private readonly known: ReadonlyMap<string, Participant<unknown>>
  /** The codecs of participants that other nodes may enlist. */
  readonly codecs: ReadonlyMap<string, SharedParticipant["payload"]>

  /** Throws a `RangeError` if two participants have the same name. */
  constructor(
    hosted: ReadonlyArray<Participant<never> | SharedParticipant>,
    private readonly host: Host,
    private readonly fork: Fork
  ) {
    const all = hosted.map((one) => "participant" in one ? one.participant : one)
    // a participant only receives payloads that were created for it, by `enlist` or by its own codec
    this.known = new Map(all.map((one) => [one.id, one as unknown as Participant<unknown>]))
    this.codecs = new Map(hosted.flatMap((one) => "participant" in one ? [[one.participant.id, one.payload]] : []))
    if (this.known.size < all.length) throw new RangeError("two participants of a node have one id")
  }

  find(id: string): Participant<unknown> | undefined {
    return this.known.get(id)
  }

  /** Returns the participants of a transaction in progress. */
  of(tx: TxId): ReadonlyArray<string> {
    return this.branches.get(tx)?.participants ?? []
  }

  /** Lets participants that several nodes host complete transactions that others have left. */
  attend(outcome: TwoPhaseCommitService["outcome"]): Effect.Effect<void> {
    return Effect.forEach(this.known.values(), (one) => one.attend?.(outcome) ?? Effect.void, {
      concurrency: "unbounded",
      discard: true
    })
  }

  /**
   * Returns the transactions that the stores have prepared before this process started. Call it before answering
   * requests.
   */
  readonly recovered: Effect.Effect<ReadonlyArray<TxId>> = Effect.suspend(() =>
    Effect.forEach(
      this.known.values(),
      (participant) =>
        Stream.runForEach(participant.recover, (tx) =>
          Effect.sync(() => {
            const branch = this.branches.get(tx)
            if (branch === undefined) this.branches.set(tx, new Branch([participant.id]))
            else branch.participants = [...branch.participants, participant.id]
          })).pipe(Effect.retry(patience), Effect.orDie),
      { discard: true }
    )
  ).pipe(Effect.map(() => [...this.branches.keys()]))

  /** Tells the node of transactions that the stores hold. */
  report(transactions: ReadonlyArray<TxId>): Effect.Effect<void> {
    if (transactions.length === 0) return Effect.void
    const branches = transactions.flatMap((tx) => this.branches.get(tx) ?? [])
    return Effect.map(this.host.recover(transactions), () => branches.forEach((one) => one.isReported = true))
  }

  /** Runs before each lifetime of the actor. The last one may have stored an abort, and crashed before it could tell. */
  readonly resume: Effect.Effect<void> = Effect.sync(() => {
    const waiting: Array<TxId> = []
    for (const tx of Array.from(this.branches.keys())) {
      const branch = this.branches.get(tx)
      if (branch === undefined) continue
      this.inherited.set(tx, branch)
      if (this.inherited.size > maxInherited) this.inherited.delete(this.inherited.keys().next().value!)
      if (branch.decision !== undefined) continue
      if (branch.isReported) waiting.push(tx)
      else if (branch.ballot === undefined && branch.preparing.size > 0) this.decide(tx, "abort")
    }
    if (waiting.length > 0) this.fork(this.report(waiting))
  })

  /**
   * Asks all participants at once. A branch votes yes only once, even if a restarted actor asks again: a vote that was lost
   * aborts the branch, so a second one would promise work that the stores give up.
   */
  prepare(tx: TxId, work: Work): void {
    const present = this.branches.get(tx)
    if (present !== undefined) return this.answerAgain(tx, present)
    const former = this.inherited.get(tx)
    if (former?.decision === "abort" && former.ballot?.vote !== "read-only") {
      // the abort may still reach a store, or have released the promise of another node in a replicated one
      return this.answerAgain(tx, former)
    }
    const branch = new Branch(work.map(({ participant }) => participant))
    this.branches.set(tx, branch)
    for (const { participant } of work) branch.preparing.set(participant, undefined)
    for (const part of work) {
      const fiber = this.prepareOne(tx, branch, part)
      if (branch.preparing.has(part.participant)) branch.preparing.set(part.participant, fiber)
    }
  }

  /** Answers a restarted actor. An undecided branch waits, because its first vote may still arrive. */
  private answerAgain(tx: TxId, branch: Branch): void {
    if (branch.ballot?.vote === "read-only") this.host.vote(tx, "read-only", undefined, () => {})
    else if (branch.decision === "abort") {
      const refusal = branch.ballot?.refusal ?? { detail: "a restart of the node aborted its part" }
      this.host.vote(tx, "no", refusal, () => {})
    } else branch.isAskedAgain = true
  }

  /** For an unknown transaction every store is informed. Stores that do not know it ignore this. */
  decide(tx: TxId, decision: Decision): void {
    // the branch has ended, and this abort may only be presumed: another node may have a promise in a replicated store
    if (decision === "abort" && this.inherited.has(tx) && this.branches.get(tx) === undefined) return
    const branch = this.branches.get(tx) ?? new Branch([...this.known.keys()])
    branch.timesTold++
    if (branch.decision !== undefined) return
    this.branches.set(tx, branch)
    branch.decision = decision
    if (branch.isAskedAgain) this.answerAgain(tx, branch)
    const { participants } = branch
    let left = participants.length
    if (left === 0) this.end(tx, branch)
    const onTold = (): void => {
      if (--left === 0) this.end(tx, branch)
    }
    for (const id of participants) {
      const preparing = branch.preparing.get(id)
      if (preparing === undefined) this.tell(tx, id, decision, onTold)
      else this.fork(Effect.map(stop(preparing), () => this.tell(tx, id, decision, onTold)))
    }
  }

  /** The last answer, or the first no, is the vote. */
  private answered(tx: TxId, branch: Branch, participant: string, answer: "Prepared" | "ReadOnly" | VoteNo): void {
    branch.preparing.delete(participant)
    if (branch.ballot !== undefined || branch.decision !== undefined) return
    if (answer instanceof VoteNo) {
      const isDeadlock = answer.deadlock === true ? true : undefined
      branch.ballot = { vote: "no", refusal: { participant, detail: answer.reason, isDeadlock } }
    } else {
      if (answer === "ReadOnly") branch.participants = branch.participants.filter((one) => one !== participant)
      if (branch.preparing.size > 0) return
      branch.ballot = { vote: branch.participants.length === 0 ? "read-only" : "yes" }
    }
    const { refusal, vote } = branch.ballot
    this.host.vote(tx, vote, refusal, (isPromised) => {
      branch.isReported = true
      if (branch.decision !== undefined) return
      if (vote === "read-only") this.branches.delete(tx)
      else if (!isPromised) this.decide(tx, "abort")
    })
  }

  /** Returns a participant with its part of the work, or why it cannot have it. Throws what its codec throws. */
  given({ participant: id, payload }: Part): VoteNo | { participant: Participant<unknown>; payload: unknown } {
    const participant = this.known.get(id)
    const codec = this.codecs.get(id)
    if (participant === undefined) return new VoteNo({ reason: "this node has no such participant" })
    if ("value" in payload) return { participant, payload: payload.value }
    if (codec === undefined) return new VoteNo({ reason: "it is not shared with other nodes" })
    if (payload.layout !== undefined && payload.layout !== layoutOf(codec)) {
      return new VoteNo({ reason: "its Schema changed while the payload was in transit" })
    }
    return { participant, payload: decodeSync(codec, payload.bytes) }
  }

  /** Makes a call of a participant, which may throw. Returns its fiber, if it needs one. */
  private run<A, E>(make: () => Effect.Effect<A, E>, onExit: (exit: Exit.Exit<A, E>) => void): Running | undefined {
    let effect: Effect.Effect<A, E>
    let call: ReturnType<typeof callOf<A, E>>
    try {
      call = callOf(effect = make())
    } catch (defect) {
      effect = Effect.die(defect)
    }
    return call === undefined ? this.fork(Effect.map(Effect.exit(effect), onExit)) : void call(onExit)
  }

  private prepareOne(tx: TxId, branch: Branch, part: Part): Running | undefined {
    return this.run(() => {
      const given = this.given(part)
      return given instanceof VoteNo ? Effect.fail(given) : given.participant.prepare(tx, given.payload)
    }, (exit) => this.answered(tx, branch, part.participant, Exit.isSuccess(exit) ? exit.value : refusalOf(exit.cause)))
  }

  /** Carries out a decision, however long a store takes. */
  private tell(tx: TxId, id: string, decision: Decision, onTold: () => void): void {
    const participant = this.known.get(id)
    if (participant === undefined) return onTold()
    const once = () => decision === "commit" ? participant.commit(tx) : participant.abort(tx)
    this.run(once, (exit) => {
      if (Exit.isSuccess(exit)) return onTold()
      this.fork(
        Effect.logDebug(`${decision} of ${tx} at ${id} failed, and is repeated`, exit.cause).pipe(
          Effect.zipRight(Effect.orDie(Effect.retry(Effect.delay(Effect.sandbox(Effect.suspend(once)), 50), patience))),
          Effect.map(onTold)
        )
      )
    })
  }

  private end(tx: TxId, branch: Branch): void {
    const { decision, participants, timesTold } = branch
    const forget = (): void => {
      // a restarted actor ignores a `done` that comes before it has learned the decision again
      if (branch.timesTold > timesTold) return this.end(tx, branch)
      this.branches.delete(tx)
      if (participants.some((id) => this.known.get(id)?.forget !== undefined)) this.fork(this.forget(tx, participants))
    }
    if (decision === "commit") this.host.done(tx, forget)
    else forget()
  }

  private forget(tx: TxId, ids: ReadonlyArray<string>): Effect.Effect<void> {
    return Effect.forEach(ids, (id) => this.known.get(id)?.forget?.(tx) ?? Effect.void, { discard: true }).pipe(
      Effect.catchAllDefect((defect) => Effect.logWarning(`a participant could not forget ${tx}`, defect))
    )
  }
}
