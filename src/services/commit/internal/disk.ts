/**
 * What atomic commit learns from the comparison of its node's disk with the memory of the peers.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { ActorSystem } from "../../../actor/ActorSystem.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import { defectsOf, errorsOf } from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Network } from "../../../network/Network.js"
import { newId } from "../../../node/internal/identity/open.js"
import { NodeHalted, RecoveryFailed } from "../../../node/NodeError.js"
import type { NodeOptions, ProtocolNode } from "../../../node/ProtocolNode.js"
import * as Node from "../../../node/ProtocolNode.js"
import { baseAbove, baseJustAbove } from "../../../protocols/two-phase-commit/internal/epochs.js"
import type { Succession } from "../../../protocols/two-phase-commit/internal/recovery.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import type { Storage } from "../../../storage/Storage.js"
import type { StartError } from "../../consensus/ReplicatedStateMachine.js"
import { CoordinatorUnavailable, Transient } from "../AtomicCommit.js"
import { ownStoreOf } from "./ownStore.js"
import type { Participants } from "./participants.js"

export const makeSuccession: Effect.Effect<Succession & { floor: number; readonly onAccept: () => void }> = Effect.map(
  newId,
  (random) => {
    let isAccepted = false
    return {
      floor: 0,
      baseAbove: (epoch: number) => baseAbove(epoch, random),
      onAccept: () => {
        isAccepted = true
      },
      takeAcceptance: () => {
        const was = isAccepted
        isAccepted = false
        return was
      }
    }
  }
)

/** For a node whose log knows all its former epochs. Only its first range must be unlike those of other clusters. */
export const makeSuccessionOnLog: typeof makeSuccession = Effect.zipWith(makeSuccession, newId, (disk, random) => ({
  ...disk,
  baseAbove: (epoch: number) => baseJustAbove(epoch === 0 ? disk.baseAbove(0) : epoch, random)
}))

/** Nothing may act on the data of a node before the comparison, because they may be an older copy. */
export interface Comparison {
  /** Whether the node runs, and no peer has objected to its disk. */
  readonly hasCompared: () => boolean
  /** Waits for `hasCompared`, also across restarts. Fails when the node has stopped. */
  readonly compared: Effect.Effect<void, CoordinatorUnavailable>
  /** Whether it has also compared its disk with this peer, which may have been unreachable at the start. */
  readonly hasMet: (peer: NodeId) => boolean
  /** Begins that comparison. */
  readonly greet: (peer: NodeId) => void
  /** Greets a peer until `hasMet`, for at most `millis`. */
  readonly meet: (peer: NodeId, millis: number) => Effect.Effect<boolean>
}

/** A refusal and a crash call nobody back, so a waiting caller looks again after this time. */
const recheckMillis = 100

/** Starts a node, and keeps its local stores from serving data that it has not compared, or has refused. */
export const launch = <P extends Vocabulary>(
  options: NodeOptions<P>,
  participants: Participants,
  events: { readonly isOver: boolean; readonly end: () => void },
  pause: Effect.Effect<void>
): Effect.Effect<readonly [ProtocolNode<P>, Comparison], StartError, ActorSystem | Network | Storage | Scope.Scope> =>
  Effect.gen(function*() {
    const stores = participants.all.flatMap((one) => ownStoreOf(one)?.local ?? [])
    const admit = (admission: Effect.Effect<void, Transient>): void => {
      for (const store of stores) store.admission = admission
    }
    const peers = new Peers()
    const node = yield* Effect.tapError(
      Node.make<P>({ ...options, aside: (from) => (peers.hear(from), false), onLifeEnd: () => peers.heard.clear() }),
      (cause) =>
        Effect.suspend(() => {
          if (!isRefusal(cause)) return Effect.void
          admit(Effect.fail(new Transient({ reason: cause.message, cause })))
          return Effect.forEach(stores, ({ keepLack }) => keepLack, { discard: true })
        })
    )
    const comparison = comparisonOf(node, peers, events, pause, options.disks !== undefined)
    admit(Effect.ignore(comparison.compared))
    const end = Effect.sync(() => events.end())
    yield* Effect.addFinalizer(() => end)
    yield* Microtask.forkScoped(Effect.flatMap(node.await, ({ reason }) => {
      const errors = reason._tag === "Failed" ? [...defectsOf(reason.cause), ...errorsOf(reason.cause)] : []
      const refusal = errors.find(isRefusal)
      // this also ends the reads that wait for a lock
      return Effect.andThen(Effect.forEach(refusal === undefined ? [] : stores, ({ crash }) => crash(refusal)), end)
    }))
    return [node, comparison] as const
  })

const isRefusal = (error: unknown): boolean =>
  error instanceof NodeHalted || (error instanceof RecoveryFailed && error.isHalted === true)

/** The peers from which a message of the protocol has arrived in this lifetime. It passes only after a comparison. */
class Peers {
  readonly heard = new Set<NodeId>()
  readonly waiting = new Set<() => void>()

  hear(peer: NodeId): void {
    if (this.heard.has(peer)) return
    this.heard.add(peer)
    for (const wake of Array.from(this.waiting)) wake()
  }
}

const comparisonOf = <P extends Vocabulary>(
  node: ProtocolNode<P>,
  { heard, waiting }: Peers,
  events: { readonly isOver: boolean },
  pause: Effect.Effect<void>,
  hasDisk: boolean
): Comparison => {
  const hasCompared = () => hasDisk ? node.unsafeDisks?.()?.hasCompared === true : node.unsafeState() !== undefined
  const compared: Comparison["compared"] = Effect.suspend(() => {
    if (hasCompared()) return Effect.void
    if (events.isOver) return Effect.fail(new CoordinatorUnavailable({ reason: "Stopped" }))
    const disks = node.unsafeDisks?.()
    if (disks === undefined) return Effect.andThen(pause, compared)
    const called = Microtask.callback<void>((resume) => disks.whenCompared(() => resume(Effect.void)))
    return Effect.andThen(Effect.timeoutOption(Effect.interruptible(called), recheckMillis), compared)
  })
  const hasMet = (peer: NodeId) => hasCompared() && (heard.has(peer) || peer === node.node)
  // both protocols answer this question in every release, and write nothing for it
  const greet = (peer: NodeId) =>
    node.unsafeLinks()?.send(peer, { _tag: "Query", transaction: TxIds.make(peer, 0, TxIds.firstAlone) } as never)
  const news = (peer: NodeId) =>
    Microtask.callback<void>((resume) => {
      if (hasMet(peer)) return resume(Effect.void)
      const wake = () => waiting.delete(wake) && resume(Effect.void)
      waiting.add(wake)
      greet(peer)
      return Effect.sync(() => void waiting.delete(wake))
    })
  const meet: Comparison["meet"] = (peer, millis) =>
    Effect.suspend(() =>
      hasMet(peer) || events.isOver || millis <= 0 ? Effect.succeed(hasMet(peer)) : Effect.flatMap(
        Effect.timeoutOption(Effect.interruptible(news(peer)), Math.min(millis, recheckMillis)),
        ({ _tag }) => meet(peer, _tag === "None" ? millis - recheckMillis : millis)
      )
    )
  return { hasCompared, compared, hasMet, greet, meet }
}
