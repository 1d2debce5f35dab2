/**
 * What an actor system knows of virtual actors, which `src/virtual` implements. Their paths begin with two slashes, as
 * no other path does: `//Type/id`. The address of a ref to one has no real node, and the incarnation 0.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Cell } from "../Cell.js"
import type { ActorRef } from "../types.js"
import type { Location } from "./addressCodec.js"
import type { Handover } from "./frames.js"
import type { Obstacle } from "./Obstacle.js"

export const anyNode = "*" as NodeId

/** Whether this is the path of a virtual actor, and not that of its child or of a plain actor. */
export const isVirtual = (path: string): boolean =>
  path.startsWith("//") && path.lastIndexOf("/") === path.indexOf("/", 2)

export interface VirtualActors {
  refAt(path: string): ActorRef<never>
  /** Returns the activations of an id at this node. There can be two while it moves. */
  cellsAt(path: string): ReadonlyArray<Cell>
  /** Returns the activation for a message of another node, and creates it if need be. */
  receiverAt(from: NodeId, location: Location): Cell | Obstacle
  receive(from: NodeId, message: Handover): void
  onSynced(from: NodeId, number: number): void
  /** Called when a node stops without which the store has no majority. */
  onLastVote(): void
}
