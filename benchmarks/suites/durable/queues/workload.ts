/** The client of all queues. It offers numbers, and checks that the workers get each of them once. */
import type { Round } from "../../../harness/Suite.js"
import { inParallel, keys } from "../bank.js"

export const shape = { producers: 64, workers: 64 }

export const batchSize = 100

export interface Queue {
  /** Resolves when the item is durable. A second offer with the same id must add nothing. */
  readonly offer: (item: number, id?: string) => Promise<unknown>
  /** If it is there, each producer offers `batchSize` items at once. */
  readonly offerAll?: ((items: ReadonlyArray<number>) => Promise<unknown>) | undefined
  /** Resolves when the items that the workers have handled are settled, if that happens after they have reported them. */
  readonly settled?: () => Promise<void>
}

/**
 * The workers report each item to `handle`. A round lasts until all its `n` items are settled, and its checksum is the
 * number of items that were handled. With ids, it offers its first item twice.
 */
export const offering = (hasIds: boolean) => {
  const nextId = keys()
  const waiting = new Set<number>()
  let offered = 0
  let handled = 0
  let checked = 0
  let onEmpty = () => {}
  const handle = (item: number): void => {
    handled++
    if (waiting.delete(item) && waiting.size === 0) onEmpty()
  }
  const runOn = ({ offer, offerAll, settled }: Queue) => async (n: number): Promise<Round> => {
    const first = offered
    while (offered < first + n) waiting.add(offered++)
    const emptied = new Promise<void>((resolve) => onEmpty = resolve)
    const began = performance.now()
    const offerOne = async (i: number) => {
      const id = hasIds ? nextId() : undefined
      await offer(first + i, id)
      if (hasIds && i === 0) await offer(first, id)
    }
    const batchAt = (start: number) =>
      Array.from({ length: Math.min(batchSize, n - start) }, (_, i) => first + start + i)
    if (offerAll === undefined) await inParallel(shape.producers, n, offerOne)
    else await inParallel(shape.producers, Math.ceil(n / batchSize), (i) => offerAll(batchAt(i * batchSize)))
    await emptied
    await settled?.()
    const wallSeconds = (performance.now() - began) / 1_000
    const checksum = String(handled - checked)
    checked = handled
    return { operations: n, checksum, wallSeconds }
  }
  return { handle, runOn }
}
