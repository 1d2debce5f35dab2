/**
 * The steps in which a crash loses a message, or a receiver consumes one without effect, on numbered states.
 * `lab/model/internal/Losses` says which models have them.
 */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Entry } from "../search/Frontier.js"
import { optional } from "./Labels.js"
import type { Moves } from "./Moves.js"
import { none } from "./Moves.js"
import type { Conditions, Successor } from "./Successor.js"

/**
 * Whether the loss of a message to a node that is down is a step. It is not if nothing could tell, or if the next
 * round removes the message anyway.
 */
export const mayMiss = <P extends Vocabulary, H>({ losses, model }: Moves<P, H>, { used }: Conditions): boolean =>
  losses.toDeadNodes || (used.restarts < model.faults.restarts && model.time.kind !== "synchronous")

export class LostMessages<P extends Vocabulary, H> {
  private readonly isOrdered: boolean

  constructor(private readonly moves: Moves<P, H>, private readonly next: Successor<P, H>) {
    this.isOrdered = moves.model.network.kind === "ordered"
  }

  /** While a node is down, each message from or to it may be lost in a step of its own, which covers every subset. */
  byCrash(state: Entry, conditions: Conditions): void {
    if (conditions.used.crashes === conditions.used.restarts) return // no node is down
    const { isOrdered, moves, next } = this
    const { length, vector } = state
    const isDown = (slot: number): boolean => slot !== none && !moves.nodes[slot]!.locals.values[vector[slot]!]!.up
    const mayLoseArrivals = mayMiss(moves, conditions)
    for (let at = next.head; at < length; at++) {
      if (!isOrdered && at > next.head && vector[at - 1] === vector[at]) continue // equal messages are one event
      const envelope = isOrdered ? next.channels.shift(vector[at]!).envelope : vector[at]!
      if (envelope === none) continue
      const sender = moves.senders[envelope]!
      const receiver = moves.receivers[envelope]!
      // on an ordered network, a crash of the sender cuts off the end of a queue, and leaves no gap
      if (isDown(sender)) this.lose(state, at, sender, "pop")
      if (mayLoseArrivals && isDown(receiver)) this.lose(state, at, receiver, "shift")
    }
  }

  /** `changes` has the nodes that the other steps of this state change, each followed by its new state. */
  byIgnoring(state: Entry, { cut, isStable, used }: Conditions, changes: ReadonlyArray<number>): void {
    const { moves, next } = this
    const { faults, partitions } = moves.model
    const { length, vector } = state
    const mayDelay = cut === none && !isStable && used.partitions < faults.partitions && partitions.blocked === "delay"
    for (let at = next.head; at < length; at++) {
      const envelope = vector[at]!
      if (at > next.head && vector[at - 1] === envelope) continue // equal messages are one event
      const slot = moves.receivers[envelope]!
      const node = moves.nodes[slot]
      if (node === undefined || next.isBlocked(cut, envelope) || node.ignored.get(vector[slot]!, envelope) < 0) continue
      const heeds = (local: number): boolean => moves.deliveryOf(node, local, envelope).length > 0
      // behind a partition, the receiver may change before the message can arrive
      let mayBeHeeded = moves.losses.byIgnoring === "always" || heeds(vector[slot]!) ||
        (mayDelay && partitions.cuts.some((_, number) => next.isBlocked(number, envelope)))
      for (let i = 0; i < changes.length && !mayBeHeeded; i += 2) {
        mayBeHeeded = changes[i] === slot && heeds(changes[i + 1]!)
      }
      if (!mayBeHeeded) continue
      next.from(state, at)
      // only some states have this step, so a verdict must not count on it
      next.end(next.isWatched && { _tag: "Ignore", envelope: moves.envelopes.values[envelope]! }, optional)
    }
  }

  /** Reports the loss of the message at this index, or of the one at this side of the queue there. */
  private lose(state: Entry, at: number, crashed: number, side: "shift" | "pop"): void {
    const { moves, next } = this
    let lost = state.vector[at]!
    if (this.isOrdered) {
      const { envelope, rest } = next.channels[side](lost)
      lost = envelope
      next.from(state, none)
      next.set(at, rest)
    } else next.from(state, at)
    next.faultEdges++
    next.end(
      next.isWatched && { _tag: "Drop", envelope: moves.envelopes.values[lost]!, crashed: moves.nodes[crashed]!.id }
    )
  }
}
