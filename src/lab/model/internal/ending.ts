/** The schedule of the last requests of a run. */
import type { NodeId } from "../../../core/NodeId.js"
import type { Millis } from "../../../core/Protocol.js"
import type { Ending } from "../SystemModel.js"

export interface Attempt {
  /** The numbers of its clients, in the order in which they ask. */
  readonly clients: ReadonlyArray<number>
  readonly isFirst: boolean
  /** How long the nodes have before the attempt, and again for it, if this is the longest delay of their timers. */
  readonly patience: (longest: Millis) => Millis
}

/** Most runs need only the short waits. The long one also suffices for a protocol that counts the ticks of a fast timer. */
const patiences: ReadonlyArray<Attempt["patience"]> = [
  (longest) => 2 * Math.min(longest, 1_000),
  (longest) => 8 * Math.min(longest, 1_000),
  (longest) => Math.max(30 * longest, 5_000)
]

/**
 * Yields each attempt that is still needed when its turn comes. `regular` is the number of the model's own clients. Each attempt
 * begins at another node, because one request may leave a lease or a lock in the way of the next.
 */
export function* attemptsOf(
  ending: Ending,
  regular: number,
  now: () => readonly [history: unknown, running: ReadonlyArray<NodeId>]
): Generator<Attempt> {
  let [next, made] = [regular, 0]
  for (const [attempt, own] of ending.attempts.entries()) {
    const clients = own.map((_, turn) => next + (turn + attempt) % own.length)
    next += own.length
    if (!ending.isNeeded(attempt, ...now())) continue
    yield { clients, isFirst: made === 0, patience: patiences[made++] ?? patiences.at(-1)! }
  }
}
