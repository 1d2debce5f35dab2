/** Since when a node has waited for what it needs. It looks once in each round, so a call costs nothing. */
import type { State } from "../../../../protocols/durable-actors/Types.js"

export class Progress {
  /** The times are monotonic. This is the start of the first round since the last view. */
  askedAt = Infinity
  /** The last view at which this node served, or was connected with a host that did. */
  servedAt = -Infinity
  hasView = false
  /** The loads and commits that run, and the first view at which they did. */
  private pending = new Map<string, number>()

  /** Returns since when the oldest load or commit is known to run. */
  pendingAt(state: State<unknown>): number {
    return Math.min(...requestsOf(state).map((key) => this.pending.get(key) ?? Infinity))
  }

  onRound(now: number): void {
    this.askedAt = Math.min(this.askedAt, now)
  }

  onView(now: number, state: State<unknown>, isServed: boolean): void {
    this.hasView = true
    this.askedAt = Infinity
    if (isServed) this.servedAt = now
    this.pending = new Map(requestsOf(state).map((key) => [key, this.pending.get(key) ?? now]))
  }
}

const requestsOf = ({ owned }: State<unknown>): ReadonlyArray<string> =>
  owned.flatMap((one) =>
    one?.phase === "loading" || one?.inFlight !== undefined ? [`${one.partition}/${one.epoch}/${one.sequence}`] : []
  )
