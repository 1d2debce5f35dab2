/**
 * A transaction in one commit. Its locks are in memory, epochs are their fences, and the store decides.
 *
 * Guarantee: all parts take effect exactly once, or none does. Transactions and ordinary steps are strictly serializable. When the
 * result is told, the store has all parts. After the faults have ended, no actor stays locked.
 * Model: that of `durable-actors`. An epoch handles a request at most once. No clock is needed.
 * Non-goal: to outlast the coordinator. An attempt that has not committed by then has no effect, and its caller repeats it.
 *
 * ```
 * coordinator --Lock-->    buyer, then seller   each runs its handler, and votes with its epoch and its writes
 * coordinator --Decide-->  fees                 an ordinary step, whose batch has the votes and the receipt as foreign writes
 * coordinator --Unlock-->  buyer and seller     each applies or drops its step, in memory. The caller does not wait for this
 * ```
 *
 * The coordinator is the owner of the partition of the transaction's key, and the receipt is a row there. So the commit depends on
 * the epochs of all who take part. **When any of these epochs has ended, the outcome is final, and the store shows it.** Nobody
 * else ends a wait: the coordinator then reads its receipt, a locked actor reads its own rows, and a new owner loads as always.
 *
 * The driver has these duties, and asserts each of them:
 *
 * - An actor votes only when its earlier steps are durable. It then handles nothing until it knows the outcome.
 * - `Decide` names one epoch of the last actor, and no other epoch executes it.
 * - The failure of a part, and a row that was read to learn an outcome, count only after the store has confirmed the reader's epoch.
 * - The coordinator has one attempt for each key, and lets nobody use the key's row meanwhile.
 */
import type { ForeignWrites, Ownership } from "../durable-actors/Rows.js"
import type { Part } from "./Types.js"

export type Fence = Omit<ForeignWrites<unknown>, "writes">

/** What the owner of an actor answers. `V` is a vote, and `R` a result. */
export type Reply<V, R> =
  | { readonly _tag: "Voted"; readonly vote: V }
  | { readonly _tag: "Decided"; readonly isCommitted: boolean; readonly result: R }
  /** The part has not run, and never will, because this epoch is ending. */
  | { readonly _tag: "Moved"; readonly fence: Fence }
  /** The epoch that was asked is ending, and gives no answer. */
  | { readonly _tag: "Lost"; readonly fence: Fence }

export interface Attempt<P, V> {
  /** The parts that have not voted. The first one has been asked. */
  readonly parts: ReadonlyArray<P>
  readonly votes: ReadonlyArray<V>
}

export type Action<P, V, R> =
  /** Sends this request to the first of the parts. */
  | { readonly _tag: "Lock" | "Decide"; readonly attempt: Attempt<P, V> }
  /** Waits until the store has a later epoch, reads the receipt, and passes that to `onReceipt`. */
  | { readonly _tag: "ReadReceipt"; readonly fence: Fence }
  /** Unlocks the voters, and tells the result. */
  | { readonly _tag: "End"; readonly isCommitted: boolean; readonly result: R }
  /** Unlocks the voters without a commit. The next attempt begins when a later epoch serves. */
  | { readonly _tag: "Retry"; readonly fence: Fence }

/** All transactions lock their actors in this one order, so no two can wait for each other. */
export const inOrder = <P extends Part>(parts: ReadonlyArray<P>): ReadonlyArray<P> =>
  parts.toSorted((a, b) => Number(a.isHot) - Number(b.isHot) || (a.actor < b.actor ? -1 : 1))

/** The last actor takes no lock, so a busy one can share commits among transactions. */
const ask = <P, V>(attempt: Attempt<P, V>): Action<P, V, never> => (
  { _tag: attempt.parts.length === 1 ? "Decide" : "Lock", attempt }
)

export const begin = <P extends Part>(parts: ReadonlyArray<P>): Action<P, never, never> =>
  ask({ parts: inOrder(parts), votes: [] })

export const onReply = <P, V, R>({ parts, votes }: Attempt<P, V>, reply: Reply<V, R>): Action<P, V, R> => {
  switch (reply._tag) {
    case "Voted":
      return ask({ parts: parts.slice(1), votes: [...votes, reply.vote] })
    case "Decided":
      return { _tag: "End", isCommitted: reply.isCommitted, result: reply.result }
    case "Moved":
      return { _tag: "Retry", fence: reply.fence }
    case "Lost":
      return { _tag: parts.length === 1 ? "ReadReceipt" : "Retry", fence: reply.fence }
  }
}

/** A transaction that only reads may leave no receipt, and can run again. */
export const onReceipt = <R>(fence: Fence, result: R | undefined): Action<never, never, R> =>
  result === undefined ? { _tag: "Retry", fence } : { _tag: "End", isCommitted: true, result }

/** True if the store refuses each further commit that depends on this epoch. A closed epoch alone does not prove that. */
export const hasEnded = ({ epoch, partition }: Fence, routes: ReadonlyArray<Pick<Ownership, "epoch">>): boolean =>
  routes[partition]!.epoch > epoch
