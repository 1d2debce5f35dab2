/**
 * What atomic commit learns from the comparison of its node's disk with the memory of the peers.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Vocabulary } from "../../../core/Protocol.js"
import { newId } from "../../../node/internal/identity/open.js"
import type { ProtocolNode } from "../../../node/ProtocolNode.js"
import { baseAbove } from "../../../protocols/two-phase-commit/internal/epochs.js"
import type { Succession } from "../../../protocols/two-phase-commit/internal/recovery.js"
import { CoordinatorUnavailable } from "../../AtomicCommit.js"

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

/** Nothing may act on the data of a node before the comparison, because they may be an older copy. */
export interface Comparison {
  /** Whether the node runs, and no peer has objected to its disk. */
  readonly hasCompared: () => boolean
  /** Waits for `hasCompared`, also across restarts. Fails when the node has stopped. */
  readonly compared: Effect.Effect<void, CoordinatorUnavailable>
}

/** A refusal and a crash call nobody back, so a waiting caller looks again after this time. */
const recheckMillis = 100

export const comparisonOf = <P extends Vocabulary>(
  node: ProtocolNode<P>,
  events: { readonly isOver: boolean },
  pause: Effect.Effect<void>
): Comparison => {
  const hasCompared = () => node.unsafeDisks?.()?.hasCompared === true
  const compared: Comparison["compared"] = Effect.suspend(() => {
    if (hasCompared()) return Effect.void
    if (events.isOver) return Effect.fail(new CoordinatorUnavailable({ reason: "Stopped" }))
    const disks = node.unsafeDisks?.()
    if (disks === undefined) return Effect.zipRight(pause, compared)
    const called = Effect.async<void>((resume) => disks.whenCompared(() => resume(Effect.void)))
    return Effect.zipRight(Effect.timeoutOption(Effect.interruptible(called), recheckMillis), compared)
  })
  return { hasCompared, compared }
}
