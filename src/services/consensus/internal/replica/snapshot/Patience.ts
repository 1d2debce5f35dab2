/**
 * How long a node waits for the pages of each member. With a fixed time, a slow link would deliver only answers that were given up,
 * and each further request would delay the next one. An answer that comes late shows that the link is slow and not broken.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"

export const leastMillis = 2_000

const mostMillis = 600_000

/** An answer may wait behind those to the other requests that are under way. */
const margin = 5

/** The number of recent requests whose answers are timed. */
const maxTimed = 256

export class Patience {
  /** When the last answer arrived that was given up already. */
  lateAt = -Infinity
  private readonly asked = new Map<number, { readonly to: NodeId; readonly at: number }>()
  private readonly millis = new Map<NodeId, number>()

  constructor(private readonly now: () => number) {}

  of(member: NodeId): number {
    return this.millis.get(member) ?? leastMillis
  }

  noteRequest(id: number, to: NodeId): void {
    this.asked.set(id, { to, at: this.now() })
    this.asked.delete(id - maxTimed)
  }

  /** The patience falls slowly, because a quick answer may only have been small. */
  noteAnswer(id: number, from: NodeId, isLate: boolean): void {
    const request = this.asked.get(id)
    if (request?.to !== from) return
    this.asked.delete(id)
    if (isLate) this.lateAt = this.now()
    const needed = Math.max(leastMillis, margin * (this.now() - request.at), 0.75 * this.of(from))
    this.millis.set(from, Math.min(mostMillis, needed))
  }
}
