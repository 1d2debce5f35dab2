/**
 * The invariants of correct PBFT replicas, as functions of their present states. The checker uses them, and sees each
 * state once. `Monitor` judges runs, and also remembers what states forget. Each invariant returns `undefined` if it
 * holds, and otherwise describes the violation.
 *
 * @since 0.1.0
 */
import { slotAt } from "../../../../protocols/pbft/Durable.js"
import { highestOf } from "../../../../protocols/pbft/Rules.js"
import type { Durable, Message, State } from "../../../../protocols/pbft/Types.js"

/**
 * The violated property, and what was observed.
 *
 * @since 0.1.0
 * @category models
 */
export interface Violation {
  readonly property: string
  readonly detail: string
}

/**
 * A correct replica. Its state is `undefined` while it is down.
 *
 * @since 0.1.0
 * @category models
 */
export interface Correct {
  readonly state: State<unknown, unknown, unknown> | undefined
}

/**
 * A property of the correct replicas with this window.
 *
 * @since 0.1.0
 * @category models
 */
export interface Invariant {
  readonly name: string
  readonly violated: (replicas: ReadonlyArray<Correct>, window: number) => string | undefined
}

type Live = State<unknown, unknown, unknown>

const live = (replicas: ReadonlyArray<Correct>): ReadonlyArray<Live> =>
  replicas.flatMap(({ state }) => state === undefined ? [] : [state])

/** Returns a violation by any two replicas, for each sequence that either has. */
const pairs = (
  replicas: ReadonlyArray<Correct>,
  violated: (a: Live, b: Live, sequence: number) => string | undefined
): string | undefined => {
  const states = live(replicas)
  for (const a of states) {
    for (const b of states) {
      if (a === b) continue
      const { checkpoint, slots } = a.durable
      for (let i = 1; i <= slots.length; i++) {
        const found = violated(a, b, checkpoint.sequence + i)
        if (found !== undefined) return found
      }
    }
  }
  return undefined
}

/**
 * Correct replicas execute the same batch at each sequence.
 *
 * @since 0.1.0
 * @category invariants
 */
export const PbftAgreement: Invariant = {
  name: "PbftAgreement",
  violated: (replicas) =>
    pairs(replicas, (a, b, sequence) => {
      const [one, other] = [slotAt(a.durable, sequence).executed, slotAt(b.durable, sequence).executed]
      return one === undefined || other === undefined || one === other
        ? undefined
        : `${a.self} executed ${one} at ${sequence}, ${b.self} ${other}`
    })
}

/**
 * In one view, only one digest is prepared for a sequence.
 *
 * @since 0.1.0
 * @category invariants
 */
export const PreparedUnique: Invariant = {
  name: "PreparedUnique",
  violated: (replicas) =>
    pairs(replicas, (a, b, sequence) => {
      const [one, other] = [slotAt(a.durable, sequence).prepared, slotAt(b.durable, sequence).prepared]
      return one === undefined || one.view !== other?.view || one.digest === other.digest
        ? undefined
        : `${a.self} prepared ${one.digest} at ${sequence} in view ${one.view}, ${b.self} ${other.digest}`
    })
}

/**
 * A view begins with everything that was committed before it.
 *
 * @since 0.1.0
 * @category invariants
 */
export const NewViewPreservesCommitted: Invariant = {
  name: "NewViewPreservesCommitted",
  violated: (replicas) =>
    pairs(replicas, (a, b, sequence) => {
      const { executed, prepared } = slotAt(a.durable, sequence)
      const { entered } = b.durable
      // if the executed digest is that of the certificate, it was committed in the certificate's view or earlier
      if (executed === undefined || prepared?.digest !== executed || entered === undefined) return undefined
      if (entered.view <= prepared.view || sequence <= highestOf(entered.changes).sequence) return undefined
      const proposed = entered.proposals.find((proposal) => proposal.sequence === sequence)?.digest
      return proposed === executed
        ? undefined
        : `${a.self} executed ${executed} at ${sequence}, and view ${entered.view} began with ${proposed}`
    })
}

/**
 * Every executed sequence has a slot that says so, without gaps.
 *
 * @since 0.1.0
 * @category invariants
 */
export const ExecutedInOrder: Invariant = {
  name: "ExecutedInOrder",
  violated: (replicas) => {
    for (const { durable, executed, self } of live(replicas)) {
      for (let sequence = durable.checkpoint.sequence + 1; sequence <= executed; sequence++) {
        if (slotAt(durable, sequence).executed === undefined) {
          return `${self} has executed batches up to ${executed}, but not ${sequence}`
        }
      }
    }
    return undefined
  }
}

/**
 * checkpoint <= executed <= checkpoint + window, and no slot is outside the window.
 *
 * @since 0.1.0
 * @category invariants
 */
export const WatermarkOrder: Invariant = {
  name: "WatermarkOrder",
  violated: (replicas, window) => {
    for (const { state } of replicas) {
      const found = state === undefined ? undefined : beyondWatermarks(state, window)
      if (found !== undefined) return found
    }
    return undefined
  }
}

/**
 * Returns what a replica has outside its watermarks.
 *
 * @internal
 */
export const beyondWatermarks = (
  { durable: { checkpoint, slots }, executed, self }: Live,
  window: number
): string | undefined => {
  if (executed < checkpoint.sequence) {
    return `${self} has executed batches only up to ${executed}, which is below its checkpoint`
  }
  return slots.length > window ? `${self} holds ${slots.length} sequences above its checkpoint` : undefined
}

/**
 * All invariants.
 *
 * @since 0.1.0
 * @category invariants
 */
export const all: ReadonlyArray<Invariant> = [
  PbftAgreement,
  PreparedUnique,
  NewViewPreservesCommitted,
  ExecutedInOrder,
  WatermarkOrder
]

/**
 * Returns what a message promises and its sender's disk lacks. If the replica crashed now, it could contradict the
 * message.
 *
 * @internal
 */
export const brokenPromise = (onDisk: Durable<unknown>, message: Message<unknown>): string | undefined => {
  switch (message._tag) {
    case "PrePrepare":
    case "Prepare": {
      const { digest, sequence, view } = message._tag === "Prepare" ? message : message.proposal
      const { proposal } = slotAt(onDisk, sequence)
      return sequence <= onDisk.checkpoint.sequence || onDisk.view > view ||
          (proposal?.view === view && proposal.digest === digest)
        ? undefined
        : `vouches for ${digest} at ${sequence} in view ${view}, which is not on its disk`
    }
    case "Commit": {
      const { digest, sequence, view } = message
      const { prepared } = slotAt(onDisk, sequence)
      return sequence <= onDisk.checkpoint.sequence ||
          (prepared !== undefined && (prepared.view > view || (prepared.view === view && prepared.digest === digest)))
        ? undefined
        : `commits to ${digest} at ${sequence} in view ${view} without a certificate on its disk`
    }
    case "ViewChange":
      return onDisk.view >= message.change.view
        ? undefined
        : `announces view ${message.change.view}, which is not on its disk`
    default:
      return undefined
  }
}
