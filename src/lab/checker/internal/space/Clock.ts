/** Partial synchrony on numbered states: the global stabilisation time (GST) and the clock ticks after it. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import * as Armed from "../../../model/internal/Armed.js"
import type { Entry } from "../search/Frontier.js"
import { PairTable } from "../tables/PairTable.js"
import type { Moves } from "./Moves.js"
import { none } from "./Moves.js"
import type { Successor } from "./Successor.js"

export class Clock<P extends Vocabulary, H> {
  /** By node, local state and conditions: 1 more than the local state one tick later, or 0 if a timer is due first. */
  private readonly ticked: ReadonlyArray<PairTable>
  /** By envelope: the same envelope one tick later. */
  private readonly aged: Array<number | undefined> = []

  constructor(private readonly moves: Moves<P, H>, private readonly next: Successor<P, H>) {
    this.ticked = moves.nodes.map(() => new PairTable())
  }

  stabilise(state: Entry): void {
    const { moves, next } = this
    next.from(state, none)
    next.change({ isStable: true })
    for (const [slot, { locals }] of moves.nodes.entries()) {
      next.set(slot, locals.intern(Armed.stabilised(locals.values[state.vector[slot]!]!)))
    }
    next.end(next.isWatched && { _tag: "Stabilise" })
  }

  tick(state: Entry): void {
    const { moves, next } = this
    const { vector } = state
    for (let slot = 0; slot < moves.nodes.length; slot++) if (this.tickedOf(state, slot) === none) return
    const flight = this.flight(state)
    const due = flight.filter((envelope) => moves.envelopes.values[envelope]!.left === 0)
    if (due.some((envelope) => this.isMinded(state, envelope))) return
    const isStill = moves.nodes.every((_, slot) => this.tickedOf(state, slot) === vector[slot])
    if (isStill && due.length === flight.length) return
    next.from(state, none)
    for (let slot = 0; slot < moves.nodes.length; slot++) next.set(slot, this.tickedOf(state, slot))
    const isLater = (envelope: number): boolean => moves.envelopes.values[envelope]!.left! > 0
    next.keep(isLater)
    if (moves.model.network.kind === "ordered") {
      for (let at = next.head; at < state.length; at++) next.set(at, this.agedQueue(vector[at]!))
    } else {
      next.clear()
      for (const envelope of flight) if (isLater(envelope)) next.insert(this.agedOf(envelope))
    }
    next.end(next.isWatched && { _tag: "Tick" })
  }

  private flight(state: Entry): ReadonlyArray<number> {
    const { channels, head } = this.next
    const parts = Array.from(state.vector.subarray(head, state.length))
    return this.moves.model.network.kind === "ordered"
      ? parts.flatMap((queue) => channels.queues.values[queue]!.map((envelope) => this.moves.envelope(envelope)))
      : parts
  }

  private isMinded({ vector }: Entry, envelope: number): boolean {
    const slot = this.moves.receivers[envelope]!
    return slot !== none &&
      this.moves.deliveryOf(this.moves.nodes[slot]!, vector[slot]!, envelope).some((move) => !move.isIgnored)
  }

  private tickedOf({ vector }: Entry, slot: number): number {
    const { moves, next } = this
    const node = moves.nodes[slot]!
    const local = vector[slot]!
    const conditions = vector[next.conditionsAt]!
    const known = this.ticked[slot]!.get(local, conditions)
    if (known >= 0) return known - 1
    const holding = moves.timersOf(node, local)
      .filter(({ budget, mayIdle }) => budget === none ? !mayIdle : next.afterTimer(conditions, budget) !== none)
      .map(({ timer }) => timer)
    const later = Armed.ticked(node.locals.values[local]!, (timer) => Armed.has(holding, timer))
    const ticked = later === undefined ? none : node.locals.intern(later)
    this.ticked[slot]!.set(local, conditions, ticked + 1)
    return ticked
  }

  private agedOf(envelope: number): number {
    const value = this.moves.envelopes.values[envelope]!
    return this.aged[envelope] ??= this.moves.envelope({ ...value, left: value.left! - 1 })
  }

  private agedQueue(queue: number): number {
    const { channels } = this.next
    const later = channels.filter(queue, (envelope) => this.moves.envelopes.values[envelope]!.left! > 0)
    return channels.map(later, (envelope) => ({ ...envelope, left: envelope.left! - 1 }))
  }
}
