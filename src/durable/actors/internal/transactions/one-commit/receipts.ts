/**
 * The rows that prove a commit to its coordinator: those of an idempotency key, the receipt of a call, or a note beside the record
 * of an actor's transaction. The coordinator makes them blank, because only the last part knows the outcome.
 */
import * as Effect from "effect/Effect"
import { invariant } from "../../errors.js"
import type { Epoch, Row } from "../../partition/Epoch.js"
import { keyRow, stored } from "../../rows/records.js"

export const blank = new Uint8Array(0)

export const withOutcome = (row: Row, outcome: Uint8Array): Row => {
  const { key, table, value = blank } = row
  if (table === "keys") {
    return { table, key, value: keyRow.encode({ ...keyRow.decode(value), outcome }) }
  }
  if (table === "counters") return { table, key, value: outcome }
  const receipt = table === "answers" ? stored.decode(value) : undefined
  return receipt?._tag === "Receipt" ? { table, key, value: stored.encode({ ...receipt, outcome }) } : row
}

export const outcomeIn = ({ table }: Row, value: Uint8Array): Uint8Array => {
  if (table === "keys") return keyRow.decode(value).outcome
  const receipt = table === "answers" ? stored.decode(value) : undefined
  return receipt?._tag === "Receipt" ? receipt.outcome : value
}

/** A former owner may not know that it has been replaced. `ticket` was the last one of the epoch when it learned something. */
export const assertConfirmed = (epoch: Epoch, ticket: number): void =>
  invariant(epoch.committed > ticket, "a failure or a read counts only after the store has confirmed the epoch")

/** Reads rows of a partition, with all that any node has committed so far. */
export const readLatest = (
  epoch: Epoch,
  rows: ReadonlyArray<Row>,
  onValues: (values: ReadonlyArray<Uint8Array | undefined>) => void
): void => {
  const { env: { reads, store }, partition } = epoch
  const keys = rows.map(({ key, table }) => ({ table, partition, key }))
  const read = Effect.suspend(() => Effect.flatMap(store.coordinate([], []), () => store.get(keys)))
  // a later owner may have changed the rows, so they count only if the store then confirms this epoch
  reads.insist(epoch, read, (values) => {
    const { ticket } = epoch
    const onCommitted = (): void => {
      assertConfirmed(epoch, ticket)
      onValues(values)
    }
    epoch.step({ onCommitted })
  })
}

/** Waits until the reads of this node see a commit. Its replica of the store may lag behind that of the node which has made it. */
export const whenReadable = (epoch: Epoch, isOwnCommit: boolean, then: () => void): void =>
  isOwnCommit || epoch.env.store.readsLatest === true ? then() : void epoch.step({ onCommitted: then })
