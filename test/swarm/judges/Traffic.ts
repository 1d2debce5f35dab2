/** Notices nodes whose messages multiply. Such a run would take minutes to reach its limit of turns. */
import type { Run } from "../Workload.js"

/** A busy node sends fewer messages within one tempo, on average. */
const rate = 500

/** The messages beyond that rate that make a flood. A view change of PBFT alone can take some thousands. */
const burst = 10_000

/** A member of PBFT that stops orders reads up to its next checkpoint, and sends each peer at most this much for one. */
const messagesPerRound = 4

export class Traffic {
  /** A leaky bucket for each node. */
  private readonly buckets = new Map<string, { readonly level: number; readonly at: number }>()
  private isFlooded = false

  constructor(private readonly run: Pick<Run, "configuration" | "now" | "violation">) {}

  /** Counts a message. After a flood it returns false, and no message is delivered. */
  admits(node: string): boolean {
    if (this.isFlooded) return false
    const { configuration: { foundation, nodes, options, tempo }, now, violation } = this.run
    const before = this.buckets.get(node) ?? { level: 0, at: 0 }
    const level = 1 + Math.max(0, before.level - rate * (now() - before.at) / tempo)
    this.buckets.set(node, { level, at: now() })
    const rounds = foundation === "pbft" ? options.snapshotEvery ?? 0 : 0
    this.isFlooded = level > burst + rounds * messagesPerRound * (nodes.length - 1)
    if (this.isFlooded) violation("no flood", `${node} keeps sending more than ${rate} messages in ${tempo} ms`)
    return true
  }
}
