/** The client of all engines of workflows. It starts executions, and checks their results and the starts of their activities. */
import type { Round } from "../../../harness/Suite.js"

export const shape = { inFlight: 64, activities: 10 }

/** The size of the pool of each peer on PostgreSQL, as in the other cases. Their default is 10. */
export const peerConnections = 32

/** An execution begins with its id as the value, and passes that through `length` activities. */
export interface Order {
  readonly id: number
  readonly length: number
}

export interface Engine {
  /** Starts an execution, and waits for its result. */
  readonly execute: (order: Order) => Promise<number>
  /** Returns the stored result of an execution that has ended. */
  readonly repeat: (order: Order) => Promise<number>
  /** The number of activities that have begun. */
  readonly starts: () => Promise<number>
}

/** The work of an activity. The last value depends on each activity, and on their order. */
export const next = (value: number, position: number): number => (31 * value + position + 1) % 1_000_003

const check = (order: Order, result: number): void => {
  const expected = Array.from({ length: order.length }).reduce<number>((value, _, i) => next(value, i), order.id)
  if (result !== expected) throw new Error(`the execution ${order.id} has returned ${result}, it must be ${expected}`)
}

/**
 * A round has `n` activities, and its checksum is the number of those that have begun. After the measured time it asks for its first
 * execution again, so an engine that forgets results has too many.
 */
export const executing = (engine: Engine) => {
  let ids = 0
  return async (n: number): Promise<Round> => {
    const orders = Array.from(
      { length: Math.ceil(n / shape.activities) },
      (_, i): Order => ({ id: ids++, length: Math.min(shape.activities, n - i * shape.activities) })
    )
    const waiting = orders.values()
    const caller = async () => {
      for (const order of waiting) check(order, await engine.execute(order))
    }
    const before = await engine.starts()
    const began = performance.now()
    await Promise.all(Array.from({ length: shape.inFlight }, caller))
    const wallSeconds = (performance.now() - began) / 1_000
    check(orders[0]!, await engine.repeat(orders[0]!))
    return { operations: n, checksum: String(await engine.starts() - before), wallSeconds }
  }
}

/** An execution that no round has. Its result shows that an engine has started. */
export const probe: Order = { id: -1, length: 1 }
