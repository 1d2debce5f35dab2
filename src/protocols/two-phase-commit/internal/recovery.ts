/**
 * Two-phase commit at a node whose stores outlive its actor, its process and its disk.
 *
 * @internal
 */
import type { Outbox, Protocol } from "../../../core/Protocol.js"
import { own } from "../Application.js"
import { isBelowFloor } from "../Durable.js"
import type { TxId } from "../TxId.js"
import { partsOf } from "../TxId.js"
import type { State, Words } from "../Types.js"
import { persist } from "./state.js"

/** The transactions for which the stores of a node have prepared work, or are preparing it. */
export interface Holdings {
  readonly undecided: () => ReadonlyArray<TxId>
  /** Also true while the stores carry out a decision. */
  readonly has: (transaction: TxId) => boolean
}

/**
 * Each start settles the holdings in its first write, before any message. A new disk counts its epochs from `base`. What
 * it finds in the stores belongs to a former disk, so it raises its floors above that.
 */
export const recovering = <W>(protocol: Protocol<Words<W>>, holdings: Holdings, base: number): Protocol<Words<W>> => {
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
      const isNew = durable.epoch === 0
      let state = protocol.start(self, isNew ? { ...durable, epoch: base } : durable, out)
      for (const transaction of isNew ? transactions : []) {
        if (isBelowFloor(state.durable, transaction)) continue
        const { coordinator, epoch, sequence } = partsOf(transaction)
        state = persist(state, { _tag: "Floor", coordinator, floor: { epoch, sequence: sequence + 1 } }, out)
      }
      return protocol.onRequest!(state, own, { _tag: "Recovered", transactions }, out)
    },
    onMessage: (state, from, message, out) => keepAborts(state, protocol.onMessage(state, from, message, out), out),
    onRequest: (state, id, request, out) => keepAborts(state, protocol.onRequest!(state, id, request, out), out),
    onTimer: (state, timer, out) => keepAborts(state, protocol.onTimer!(state, timer, out), out)
  }
}
