/**
 * Keeps a running host from committing on a server while others may still commit on another one.
 *
 * The host first says that it waits to commit, and then needs an answer from each of the others that was given after they heard
 * this. So of two hosts that begin at the same time at least one knows of the other, and `makesWay` decides between them.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Side } from "./sides.js"

export class Fence {
  /** Changes whenever earlier answers cease to count. Each report repeats the last ticket that its sender has heard. */
  ticket = 0
  /** The hosts that have not answered, each with the heartbeat at which the wait for it ends. */
  readonly awaited = new Map<NodeId, number>()

  raise(nodes: Iterable<NodeId>, until: number): void {
    this.ticket++
    for (const node of nodes) this.awaited.set(node, until)
  }

  /** Ends the wait for the hosts that are known to use the same server or another store, have answered, or stay silent. */
  lower(own: Pick<Side, "identity" | "started">, now: number, reportOf: (node: NodeId) => Side | undefined): void {
    for (const [node, until] of this.awaited) {
      const side = reportOf(node)
      const isPlaced = side !== undefined &&
        (side.started === own.started || side.identity !== own.identity || side.echo === this.ticket)
      if (isPlaced || now >= until) this.awaited.delete(node)
    }
  }
}
