/**
 * Divides a state of a system into parts with names: nodes, history, conditions, last delivered message, clients, and
 * each message or channel.
 */
import { encodeAs } from "../../../../core/Canonical.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { localShape, orderOf } from "../../../model/internal/Renaming.js"
import type { NodeOrder } from "../../../model/Symmetry.js"
import { unordered } from "../../../model/Symmetry.js"
import type { SystemModel } from "../../../model/SystemModel.js"
import { Refusal } from "../Refusal.js"
import type { Moves } from "./Moves.js"
import type { Parts, Say } from "./Space.js"
import type { Successor } from "./Successor.js"

export class SystemParts<P extends Vocabulary, H> implements Parts {
  private readonly order: NodeOrder
  private readonly isOrdered: boolean
  private readonly emptyQueue: number

  constructor(
    private readonly model: SystemModel<P, H>,
    private readonly moves: Moves<P, H>,
    private readonly next: Successor<P, H>
  ) {
    this.order = orderOf(model)
    this.isOrdered = model.network.kind === "ordered"
    this.emptyQueue = next.channels.queues.intern([])
  }

  eachPart(vector: Int32Array, length: number, visit: (position: number, component: number) => void): void {
    const { head } = this.next
    for (let at = 0; at < head; at++) if (vector[at]! >= 0) visit(at, vector[at]!)
    if (!this.isOrdered) { for (let at = head; at < length; at++) visit(head, vector[at]!) }
    else for (let at = head; at < length; at++) if (vector[at] !== this.emptyQueue) visit(at, vector[at]!)
  }

  isCrowded(position: number): boolean {
    return position === this.next.head && !this.isOrdered
  }

  namesOf(position: number): ReadonlyArray<string> {
    const { nodes } = this.model
    if (position < nodes.length) return [nodes[position]!]
    const channel = position - this.next.head
    return this.isOrdered && channel >= 0
      ? [nodes[Math.floor(channel / nodes.length)]!, nodes[channel % nodes.length]!]
      : []
  }

  textOf(position: number, component: number): (say: Say) => string {
    const names = this.namesOf(position)
    // places without names are identified by their index
    const kind = names.length === 0 ? `${position}` : names.length === 1 ? "node" : "channel"
    const shape = this.shapeOf(position, component)
    return (say) => `${kind} ${names.map(say).join(" ")}=${encodeAs(shape, say)}`
  }

  private shapeOf(position: number, component: number): unknown {
    const { moves, next, order } = this
    try {
      return position < next.historyAt
        ? localShape(moves.nodes[position]!.locals.values[component]!, order)
        : unordered(this.valueAt(position, component), order)
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      throw new Refusal("invalid", "symmetry", `${this.model.name}: ${error.message}`, { cause: error })
    }
  }

  private valueAt(position: number, component: number): unknown {
    const { moves, next } = this
    if (position === next.historyAt) return moves.stories.histories.values[component]
    if (position === next.conditionsAt) {
      const { cut, isStable, used } = next.conditions.values[component]!
      return { cut: this.model.partitions.cuts[cut], isStable, used }
    }
    if (position === next.lastAt) return moves.envelopes.values[component]
    if (position < next.head) return moves.clients[position - next.clientsAt]!.locals.values[component]
    return this.isOrdered ? next.channels.queues.values[component] : moves.envelopes.values[component]
  }

  fingerprintOf(vector: Int32Array, length: number): { readonly low: number; readonly high: number } {
    return this.next.entry(vector.subarray(0, length))
  }
}
