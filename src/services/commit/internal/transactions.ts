/**
 * Starts transactions, and waits for their ends.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { NodeId } from "../../../core/NodeId.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import type { TxId } from "../../../protocols/two-phase-commit/TxId.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import { leaseHeldBy } from "../../internal/heldLocks.js"
import type { Enlisted, Outcome, RunOptions } from "../AtomicCommit.js"
import { Aborted, CoordinatorUnavailable, IllegalTransaction, InDoubt, PartlyCommitted } from "../AtomicCommit.js"
import type { Part, Work } from "./codec.js"
import type { CommitNode } from "./node.js"
import { ask, pause } from "./node.js"
import type { Elsewhere } from "./onePhase.js"
import { onePhase } from "./onePhase.js"
import type { Completion } from "./outcome.js"
import { briefly, completionOf } from "./outcome.js"
import { isMeant, ownStoreOf } from "./ownStore.js"
import { Unfit, writePayload } from "./payloads.js"
import { unreachableIn, withSilent } from "./silence.js"

/**
 * How long a connection may take, in milliseconds. Messages before it would be lost, and missed during the whole time
 * for votes.
 */
const reachTimeout = 1_000

/** A `Deferred` for one fiber. Creating a `Deferred` takes longer than a step of the protocol. */
class Awaited<A, E = never> {
  private result: Effect.Effect<A, E> | undefined = undefined
  private resume: ((result: Effect.Effect<A, E>) => void) | undefined = undefined

  /** The fiber may wait again after an interruption. */
  readonly wait: Effect.Effect<A, E> = Microtask.callback((resume) => {
    if (this.result === undefined) this.resume = resume
    else resume(this.result)
  })

  end(result: Effect.Effect<A, E>): void {
    if (this.result !== undefined) return
    this.result = result
    this.resume?.(result)
  }
}

/** The transactions that are started at this node. */
export class Runs {
  private readonly ids = { epoch: 0, sequence: 0, alone: TxIds.firstAlone }
  /** The callers that wait until every participant has carried out a commit. */
  private readonly ending = new Map<TxId, Awaited<void, InDoubt>>()

  /** `elsewhere` gives a transaction to another node if no other node takes part. */
  constructor(private readonly node: CommitNode, private readonly elsewhere: Elsewhere) {
    const { ending } = this
    node.events.add({
      onEvent: (event) => {
        if (event._tag === "Ended") ending.get(event.tx)?.end(Effect.void)
      },
      onEnd: () => ending.forEach((ended, tx) => ended.end(Effect.fail(new InDoubt({ tx }))))
    })
  }

  run(
    work: ReadonlyArray<Enlisted>,
    options: RunOptions = {}
  ): Effect.Effect<Outcome, InDoubt | CoordinatorUnavailable | PartlyCommitted> {
    const completion = this.complete(work, options)
    if (options.await === "decision") return completion
    return Effect.flatMap(completion, (outcome) => {
      const lost = this.node.participants.losses.of(outcome.tx)
      return outcome._tag === "Committed" && lost.length > 0
        ? Effect.fail(new PartlyCommitted({ tx: outcome.tx, lost }))
        : Effect.succeed(outcome)
    })
  }

  private complete(work: ReadonlyArray<Enlisted>, options: RunOptions): Completion {
    return Effect.withFiber((fiber): Completion => {
      if (leaseHeldBy(fiber) !== undefined) throw new IllegalTransaction({ reason: "InVirtualActor" })
      const parts = partsOf(this.node, work, this.elsewhere)
      if (parts instanceof Unfit) {
        const { culprit } = parts
        return Effect.map(
          durableEpochOf(this.node),
          (epoch) => new Aborted({ tx: this.nextId(epoch, false), reason: "VotedNo", culprit })
        )
      }
      const [only] = work
      if (work.length > 1 || only === undefined) return this.begin(parts, options)
      const { isOnePhase, node: at = this.node.settings.node, participant, payload } = only
      const own = at === this.node.settings.node ? this.node.participants.find(participant) : undefined
      if (own?.commitOnePhase !== undefined) {
        return Effect.flatMap(
          durableEpochOf(this.node),
          (epoch) => onePhase(own, at, this.nextId(epoch, true), payload)
        )
      }
      return isOnePhase && own === undefined && this.elsewhere.isReachable(at)
        ? Effect.flatMap(
          durableEpochOf(this.node),
          (epoch) => this.elsewhere.run(at, this.nextId(epoch, true), parts[0]!.work[0]!, options)
        )
        : this.begin(parts, options)
    })
  }

  /** Returns a new id for the present epoch. */
  private nextId(epoch: number, isAlone: boolean): TxId {
    if (epoch !== this.ids.epoch) {
      Object.assign(this.ids, { epoch, sequence: this.node.sequenceBase ?? 0, alone: TxIds.firstAlone })
    }
    return TxIds.make(this.node.settings.node, epoch, isAlone ? this.ids.alone++ : ++this.ids.sequence)
  }

  /** A node that remains unreachable. */
  private unreachable(
    work: ReadonlyArray<{ readonly node: NodeId }>,
    { prepareTimeout = reachTimeout }: RunOptions
  ): Effect.Effect<NodeId | undefined> {
    const find = () =>
      work.find(({ node }) => node !== this.node.settings.node && !this.elsewhere.isReachable(node))?.node
    if (find() === undefined) return Effect.succeed(undefined)
    const patience = Math.min(reachTimeout, clampedMillis(prepareTimeout))
    return Effect.map(
      Effect.timeoutOption(Effect.repeat(pause, { until: () => find() === undefined }), patience),
      find
    )
  }

  /** Starts a transaction when all its nodes are reachable, and waits for its end. */
  private begin(work: ReadonlyArray<{ node: NodeId; work: Work }>, options: RunOptions, retries = 0): Completion {
    const removal = this.node.settings.member?.removal
    return Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(
        restore(this.unreachable(work, options)),
        (gone) =>
          Effect.flatMap(restore(durableEpochOf(this.node)), (epoch) => {
            if (removal?.isRemoved === true) return Effect.fail(new CoordinatorUnavailable({ reason: "Stopped" }))
            if (gone === undefined && this.node.awaitsLog?.(epoch) === true) {
              const isOver = () =>
                removal?.isRemoved === true || this.node.state()?.epoch !== epoch ||
                this.node.awaitsLog?.(epoch) !== true
              return restore(Effect.flatMap(Effect.repeat(pause, { until: isOver }), () => this.begin(work, options)))
            }
            const tx = this.nextId(epoch, false)
            if (gone !== undefined) {
              this.node.unsafeAsk({ _tag: "Leave", transaction: tx }, () => undefined) // so that its outcome is known
              const culprit = unreachableIn(work, gone)
              return Effect.succeed(new Aborted({ tx, reason: "PrepareTimeout", culprit }))
            }
            // `undefined` as in `completionOf`
            const completion = new Awaited<Outcome | undefined, InDoubt | CoordinatorUnavailable>()
            const ended = this.awaitsParticipants(work, options) ? new Awaited<void, InDoubt>() : undefined
            const isPatient = ended !== undefined
            if (isPatient) this.ending.set(tx, ended)
            const voteTimeout = options.prepareTimeout === undefined
              ? undefined
              : clampedMillis(options.prepareTimeout)
            this.node.unsafeAsk({ _tag: "Begin", transaction: tx, work, voteTimeout }, (reply) => {
              completion.end(
                completionOf(this.node, tx, withSilent(this.node, tx, work, reply), work.map(({ node }) => node)) ??
                  Effect.succeed(undefined)
              )
            })
            const concluded = Effect.flatMap(Effect.exit(restore(completion.wait)), (first): Completion => {
              if (Exit.hasInterrupts(first)) return this.leave(tx, completion.wait)
              return Effect.flatMap(first, (outcome) => {
                if (outcome === undefined) return restore(this.begin(work, options))
                // each such vote tells the lifetime of one node
                if (outcome._tag === "Aborted" && outcome.culprit?.isOtherLifetime === true && retries < work.length) {
                  return restore(this.begin(work, options, retries + 1))
                }
                // it is committed, even if the caller leaves now
                return outcome._tag === "Committed" && isPatient
                  ? Effect.as(
                    Effect.catchCauseIf(
                      restore(this.carriedOut(tx, ended, options)),
                      Cause.hasInterrupts,
                      () => Effect.void
                    ),
                    outcome
                  )
                  : Effect.succeed(outcome)
              })
            })
            if (!isPatient && removal === undefined) return concluded
            const onRemoved = (): void => {
              completion.end(Effect.fail(new InDoubt({ tx })))
              ended?.end(Effect.fail(new InDoubt({ tx })))
            }
            removal?.listeners.add(onRemoved)
            return Effect.ensuring(
              concluded,
              Effect.sync(() => {
                this.ending.delete(tx)
                removal?.listeners.delete(onRemoved)
              })
            )
          })
      )
    )
  }

  /** A `TransactionalStore` makes the reads of a prepared key wait, so it needs no wait here. */
  private awaitsParticipants(work: ReadonlyArray<{ node: NodeId; work: Work }>, options: RunOptions): boolean {
    if (options.await !== undefined) return options.await === "allAcked"
    const { participants, settings } = this.node
    const isOwnStore = ({ participant }: Part) => ownStoreOf(participants.find(participant)) !== undefined
    return !work.every(({ node, work }) => node === settings.node && work.every(isOwnStore))
  }

  /** Waits until all participants have committed, and warns if that takes longer than their votes may. */
  private carriedOut(tx: TxId, ended: Awaited<void, InDoubt>, options: RunOptions): Effect.Effect<void, InDoubt> {
    const millis = clampedMillis(options.prepareTimeout ?? this.node.settings.config.voteTimeout ?? 5_000)
    const warning = () =>
      ObservedLog.warning(
        `${tx} is committed, but a participant has not confirmed it within ${millis} ms. Its caller waits until it does.`
      )
    return Effect.flatMap(
      Effect.timeoutOption(Effect.interruptible(ended.wait), millis),
      (inTime) => inTime._tag === "Some" ? Effect.void : Effect.andThen(warning(), ended.wait)
    )
  }

  /** The caller was interrupted. It leaves when it is known whether the transaction is committed. */
  private leave(
    tx: TxId,
    completion: Effect.Effect<Outcome | undefined, InDoubt | CoordinatorUnavailable>
  ): Completion {
    this.node.unsafeAsk({ _tag: "Leave", transaction: tx }, () => undefined)
    return Effect.flatMap(
      briefly(tx, completion),
      (outcome) => outcome?._tag === "Committed" ? Effect.succeed(outcome) : Effect.interrupt
    )
  }
}

/** Waits while the node restarts. */
const epochOf = (node: CommitNode): Effect.Effect<number, CoordinatorUnavailable> =>
  Effect.suspend(() => {
    const state = node.state()
    if (state !== undefined) return Effect.succeed(state.epoch)
    return node.events.isOver
      ? Effect.fail(new CoordinatorUnavailable({ reason: "Stopped" }))
      : Effect.andThen(pause, epochOf(node))
  })

/** The epoch for a new id. After a crash, the node repeats an epoch that was not durable. So does an older copy. */
const durableEpochOf = (node: CommitNode): Effect.Effect<number, CoordinatorUnavailable> =>
  Effect.suspend(() => {
    if (!node.hasCompared()) return Effect.andThen(node.compared, durableEpochOf(node))
    const state = node.state()
    if (state?.isOpen === true) return Effect.succeed(state.epoch)
    return Effect.flatMap(epochOf(node), (epoch) => {
      if (node.state()?.isOpen === true) return durableEpochOf(node)
      // the answer waits for the disk
      const transaction = TxIds.make(node.settings.node, epoch, TxIds.firstAlone)
      const written = Effect.catch(ask(node, { _tag: "Ask", transaction }), () => pause)
      return Effect.andThen(written, durableEpochOf(node))
    })
  })

/** Refuses invalid requests before any participant is asked. */
const partsOf = (
  { participants, settings }: CommitNode,
  work: ReadonlyArray<Enlisted>,
  { declared, largestWork: { bytes: limit, option } }: Pick<Elsewhere, "declared" | "largestWork">
): ReadonlyArray<{ node: NodeId; work: Work }> | Unfit => {
  if (work.length === 0) throw new IllegalTransaction({ reason: "NoParticipant" })
  const byNode = new Map<NodeId, Array<Part>>()
  for (const one of work) {
    const { codec, node = settings.node, participant, payload } = one
    const isOwn = node === settings.node
    if (!settings.nodes.includes(node)) throw new IllegalTransaction({ reason: "UnknownNode", participant })
    if (isOwn && !isMeant(participants.find(participant), one)) {
      throw new IllegalTransaction({ reason: "UnknownParticipant", participant })
    }
    const parts = byNode.get(node) ?? []
    if (parts.some((part) => part.participant === participant)) {
      throw new IllegalTransaction({ reason: "DuplicateParticipant", participant })
    }
    const carried = isOwn || codec === undefined
      ? { value: payload }
      : writePayload({ node, participant, declaration: declared(node) }, codec, payload)
    if (carried instanceof Unfit) return carried
    const all = [...parts, { participant, payload: carried }]
    const bytes = isOwn ? 0 : all.reduce((sum, { payload }) => sum + ("bytes" in payload ? payload.bytes.length : 0), 0)
    if (bytes > limit) {
      const detail = `the work for the node has ${bytes} bytes, and the limit is ${limit} (${option})`
      return new Unfit({ culprit: { node, participant, detail } })
    }
    byNode.set(node, all)
  }
  return Array.from(byNode, ([node, work]) => ({ node, work }))
}
