/** Notices nodes whose messages multiply. Such a run would take minutes to reach its limit of turns. */
import type { Run } from "../Workload.js"

/** A busy node sends a few hundred messages within one tempo at most. */
const maxMessages = 1_000

export class Traffic {
  private readonly counts = new Map<string, number>()
  private period = 0
  private isFlooded = false

  constructor(private readonly run: Pick<Run, "configuration" | "now" | "violation">) {}

  /** Counts a message. After a flood it returns false, and no message is delivered. */
  admits(node: string): boolean {
    const { configuration: { tempo }, now, violation } = this.run
    const period = Math.floor(now() / tempo)
    if (period !== this.period) this.counts.clear()
    this.period = period
    const count = 1 + (this.counts.get(node) ?? 0)
    this.counts.set(node, count)
    if (count === maxMessages) {
      this.isFlooded = true
      violation("no flood", `${node} has sent ${count} messages within ${tempo} ms`)
    }
    return !this.isFlooded
  }
}
