/**
 * The durable state of a replica, and how records change it.
 *
 * @since 0.1.0
 */
import type { Batch, Checkpoint, Durable, NewView, Record, Slot } from "./Types.js"

/**
 * The initial checkpoint.
 *
 * @since 0.1.0
 * @category constants
 */
export const genesis: Checkpoint = { sequence: 0, digest: "", vouchers: [] }

/**
 * The durable state of a new replica.
 *
 * @since 0.1.0
 * @category constants
 */
export const emptyDurable: Durable<never> = {
  view: 0,
  leaving: undefined,
  entered: undefined,
  checkpoint: genesis,
  image: undefined,
  slots: []
}

const emptySlot: Slot<never> = { proposal: undefined, prepared: undefined, executed: undefined, batches: [] }

/**
 * Returns the slot of a sequence. Outside the window it is empty.
 *
 * @internal
 */
export const slotAt = <C>(durable: Durable<C>, sequence: number): Slot<C> =>
  durable.slots[sequence - durable.checkpoint.sequence - 1] ?? emptySlot

/**
 * Returns the batch with this digest, if it is known.
 *
 * @internal
 */
export const batchOf = <C>(slot: Slot<C>, digest: string): Batch<C> | undefined =>
  slot.batches.find((known) => known.digest === digest)?.batch

const withSlot = <C>(durable: Durable<C>, sequence: number, change: Partial<Slot<C>>): Durable<C> => {
  const at = sequence - durable.checkpoint.sequence - 1
  if (at < 0) return durable
  const slots = durable.slots.slice()
  while (slots.length <= at) slots.push(emptySlot)
  slots[at] = { ...slots[at]!, ...change }
  return { ...durable, slots }
}

const withBatch = <C>(slot: Slot<C>, digest: string, batch: Batch<C>): Slot<C>["batches"] =>
  slot.batches.some((known) => known.digest === digest) ? slot.batches : [...slot.batches, { digest, batch }]

/**
 * Applies a record to the durable state, by the published rule.
 *
 * @since 0.1.0
 * @category folding
 */
export const fold = <C>(durable: Durable<C>, record: Record<C>): Durable<C> => {
  switch (record._tag) {
    case "Accepted": {
      const { batch, proposal } = record
      const batches = withBatch(slotAt(durable, proposal.sequence), proposal.digest, batch)
      return withSlot(durable, proposal.sequence, { proposal, batches })
    }
    case "Prepared":
      return withSlot(durable, record.prepared.sequence, { prepared: record.prepared })
    case "Executed":
      return withSlot(durable, record.sequence, { executed: record.digest })
    case "Fetched":
      return withSlot(durable, record.sequence, {
        batches: withBatch(slotAt(durable, record.sequence), record.digest, record.batch)
      })
    case "Left":
      return { ...durable, view: record.change.view, leaving: record.change }
    case "Entered":
      return begun({ ...durable, view: record.newView.view, leaving: undefined, entered: record.newView })
    case "Stable": {
      const { checkpoint, image } = record
      const slots = durable.slots.slice(checkpoint.sequence - durable.checkpoint.sequence)
      return begun({ ...durable, checkpoint, image, slots })
    }
  }
}

/**
 * Adds the proposals with which the view began. A replica that is behind their checkpoint adds them when it has reached
 * it, so that no slot is outside the window.
 */
const begun = <C>(durable: Durable<C>): Durable<C> => {
  const { checkpoint, entered, leaving } = durable
  if (entered === undefined || leaving !== undefined || checkpoint.sequence < outsetOf(entered)) return durable
  return entered.proposals.reduce(
    (next, proposal) =>
      slotAt(next, proposal.sequence).proposal?.view === proposal.view
        ? next
        : withSlot(next, proposal.sequence, { proposal }),
    durable
  )
}

/**
 * Returns the checkpoint from which a view began: the highest one that its view changes prove.
 *
 * @internal
 */
export const outsetOf = ({ changes }: NewView): number =>
  changes.reduce((highest, { checkpoint }) => Math.max(highest, checkpoint.sequence), 0)
