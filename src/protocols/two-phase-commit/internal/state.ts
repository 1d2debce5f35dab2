/**
 * Changes of the state of a node.
 *
 * @internal
 */
import type { Record } from "../Durable.js"
import { fold } from "../Durable.js"
import type { State } from "../Types.js"

/**
 * Returns `{ ...state, ...changes }`. V8 gives the result of each spread a hidden class of its own, so a chain of them
 * makes every copy and every read of a field slow.
 */
export const changed = <W>(state: State<W>, changes: Partial<State<W>>): State<W> => {
  const { asked, asking, begun, committing, deliveries, doubts, durable, epoch, isOpen, lives, rounds, self } = state
  const copy = { self, durable, epoch, isOpen, begun, rounds, lives, deliveries, asked, doubts, committing, asking }
  return Object.assign(copy satisfies State<W>, changes)
}

/** Writes a record, and returns the state with it. */
export const persist = <W>(
  state: State<W>,
  record: Record,
  out: { readonly persist: (record: Record) => void }
): State<W> => {
  out.persist(record)
  return changed(state, { durable: fold(state.durable, record) })
}
