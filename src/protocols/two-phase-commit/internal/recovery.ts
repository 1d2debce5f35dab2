/**
 * Two-phase commit at a node whose stores outlive its actor, its process and its disk.
 *
 * @internal
 */
import { make as nodeId } from "../../../core/NodeId.js"
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import { own } from "../Application.js"
import { isBelowFloor } from "../Durable.js"
import type { TxId } from "../TxId.js"
import { firstAlone, isBefore, partsOf } from "../TxId.js"
import type { State, Words } from "../Types.js"
import { changed, persist } from "./state.js"

/** The transactions for which the stores of a node have prepared work, or are preparing it. */
export interface Holdings {
  readonly undecided: () => ReadonlyArray<TxId>
  /** Also true while the stores carry out a decision. */
  readonly has: (transaction: TxId) => boolean
}

/** What a node knows about the disks that it had before. */
export interface Succession {
  /** Returns the start of a new range of epochs. */
  readonly baseAbove: (epoch: number) => number
  /** Whether an operator has accepted the disk for this start. */
  readonly takeAcceptance?: () => boolean
  /** The epoch below which a log of decisions aborts everything. */
  readonly floor?: number
}

/** Returns the holdings that a former disk may have promised, in ascending order. */
export const inherited = (transactions: ReadonlyArray<TxId>): ReadonlyArray<TxId> =>
  transactions.filter((one) => partsOf(one).sequence < firstAlone)
    .sort((a, b) => isBefore(partsOf(a), partsOf(b)) ? -1 : 1)

/** The floor under this name has the epoch 1 while a log decides for the node. */
const log = nodeId("two-phase-commit-decisions")

/**
 * Each start settles the holdings in its first write, before any message. A new or accepted disk takes a new range of
 * epochs. What it finds in the stores belongs to a former disk, so it raises its floors above that. A node below the floor
 * of its log takes a new range at its next request. So does a node that starts without its log, at once: it must presume
 * no abort of what the log may have committed.
 */
export const recovering = <W>(
  protocol: Protocol<Words<W>>,
  holdings: Holdings,
  disk: Succession,
  hasLog = false
): Protocol<Words<W>> => {
  const aboveFloor = (state: State<W>, out: Outbox<Words<W>>, floor = disk.floor ?? 0): State<W> => {
    if (floor <= state.epoch) return state
    const epoch = disk.baseAbove(floor) + 1
    return changed(persist(state, { _tag: "Epoch", epoch }, out), { epoch, isOpen: false, begun: 0 })
  }
  /** A floor must not erase an abort that is still to be carried out, or the next start would find an orphan. */
  const keepAborts = (before: State<W>, after: State<W>, out: Outbox<Words<W>>): State<W> => {
    if (after.durable.floors === before.durable.floors) return after
    return [...before.durable.outcomes].reduce(
      (state, [transaction, decision]) =>
        decision === "abort" && holdings.has(transaction) && !state.durable.outcomes.has(transaction)
          ? persist(state, { _tag: "Outcome", transaction, decision }, out)
          : state,
      after
    )
  }
  return {
    ...protocol,
    start: (self, durable, out) => {
      const transactions = holdings.undecided()
      const isNew = disk.takeAcceptance?.() === true || durable.epoch === 0
      let state = protocol.start(self, isNew ? { ...durable, epoch: disk.baseAbove(durable.epoch) } : durable, out)
      // the floors also erase the aborts that an older copy wrote before its peers refused it
      for (const transaction of isNew ? inherited(transactions) : []) {
        if (isBelowFloor(state.durable, transaction)) continue
        const { coordinator, epoch, sequence } = partsOf(transaction)
        state = persist(state, { _tag: "Floor", coordinator, floor: { epoch, sequence: sequence + 1 } }, out)
      }
      state = protocol.onRequest!(state, own, { _tag: "Recovered", transactions }, out)
      if (hasLog === (durable.floors.get(log)?.epoch === 1)) return state
      if (!hasLog) state = aboveFloor(state, out, state.epoch + 1)
      return persist(state, { _tag: "Floor", coordinator: log, floor: { epoch: hasLog ? 1 : 0, sequence: 0 } }, out)
    },
    onMessage: (state, from, message, out) => keepAborts(state, protocol.onMessage(state, from, message, out), out),
    onRequest: (state, id, request, out) =>
      keepAborts(state, protocol.onRequest!(aboveFloor(state, out), id, request, out), out),
    onTimer: (state, timer, out) => keepAborts(state, protocol.onTimer!(state, timer, out), out)
  }
}
