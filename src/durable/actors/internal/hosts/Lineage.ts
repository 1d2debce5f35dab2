/**
 * Binds a node to one history of its store. A restore or a loss of commits begins another history, in which the numbers of
 * epochs and sends occur again. So the node stops when it sees another history, and drops the messages of one.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import type { Endpoint } from "../../../../network/Network.js"
import { isHost, obstacleOf, rolledBack } from "../../../../protocols/durable-actors/Imports.js"
import type { Ownership, View } from "../../../../protocols/durable-actors/Rows.js"
import type { PeerMessage } from "../../../../protocols/durable-actors/Types.js"
import type { Tasks } from "../runtime/Tasks.js"
import { identityIn } from "../stores/lineage.js"
import type { Marked } from "./messages.js"

type Message = PeerMessage<Uint8Array>

export class Lineage {
  identity = 0
  /** Until it has seen a host own a partition, a node has nothing of a history, and follows its store. */
  private isBound = false
  private hasEnded = false

  constructor(private readonly tasks: Tasks, private readonly stop: (detail: string) => void) {}

  /** Returns whether the node may use the view of its latest round. Otherwise it stops the node. */
  admits(view: View<Uint8Array>, routes: ReadonlyArray<Ownership>): boolean {
    if (this.hasEnded) return false
    const problem = this.problemOf(view, routes)
    if (problem === undefined) {
      this.identity = identityIn(view)
      this.isBound ||= view.partitions.some(({ owner }) => isHost(owner))
      return true
    }
    this.hasEnded = true
    const detail = `the node has stopped: ${problem}`
    this.tasks.run(ObservedLog.error(`${this.tasks.subject}: ${detail}`), () => this.stop(detail))
    return false
  }

  private problemOf(view: View<Uint8Array>, routes: ReadonlyArray<Ownership>): string | undefined {
    const { partitions } = view
    if (this.isBound && partitions.some(({ owner }) => owner === rolledBack)) {
      return `${obstacleOf(rolledBack)}. In each case, this node needs a restart`
    }
    if (this.isBound && identityIn(view) !== this.identity) {
      return "its store was replaced by a restored one. Restart the node to use that store"
    }
    const isLost = ({ epoch, owner }: Ownership, i: number) =>
      (partitions[i]?.epoch ?? -1) < epoch || (partitions[i]!.epoch === epoch && partitions[i]!.owner !== owner)
    return routes.some(isLost)
      ? "the store has lost data that this node has seen. Stop all nodes, restore the data, and start the nodes again. " +
        "If you have reset the store on purpose, only restart them"
      : undefined
  }

  /** Returns an endpoint that marks its messages, and drops them while `isSilent` says so. */
  marking(endpoint: Endpoint<Marked>, isSilent: (to: NodeId) => boolean): Endpoint<Message> {
    return {
      ...endpoint,
      reachable: (to) => !isSilent(to) && endpoint.reachable(to),
      send: (to, message) => {
        const { identity } = this
        if (!isSilent(to)) endpoint.send(to, identity === 0 ? message : { _tag: "Marked", identity, message })
      }
    }
  }

  /** Returns a receiver that passes on only the messages of this history. */
  filtering(receive: (from: NodeId, message: Message) => void): (from: NodeId, one: Marked) => void {
    return (from, one) => {
      const isMarked = one._tag === "Marked"
      if ((isMarked ? one.identity : 0) === this.identity) return receive(from, isMarked ? one.message : one)
      if (!this.isBound) return
      const advice = "so its messages are dropped; stop the nodes of the old store"
      this.tasks.warn(`store of ${from}`, `${from} uses another copy of the store, ${advice}`)
    }
  }
}
