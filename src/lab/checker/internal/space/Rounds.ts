/** Synchronous time on numbered states. One edge is a round of all nodes. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Part } from "../../../model/Event.js"
import { inboxOf, options } from "../../../model/internal/Rounds.js"
import type { Entry } from "../search/Frontier.js"
import { PairTable } from "../tables/PairTable.js"
import type { Site } from "./Audit.js"
import { fairnessOf, optional } from "./Labels.js"
import type { Move, Moves, NodeMemo } from "./Moves.js"
import { none } from "./Moves.js"
import type { Conditions, Successor } from "./Successor.js"

/** What a node may do in a round. */
interface Option {
  readonly part: Part
  /** Undefined if the node stays down. */
  readonly move: Move | undefined
  /** The node's state if it crashes at the end of the round, or `none`. */
  readonly down: number
}

/** Visits each combination of one option for each node that has at most these numbers of crashes and restarts. */
const combine = (
  choices: ReadonlyArray<ReadonlyArray<Option>>,
  mostCrashes: number,
  mostRestarts: number,
  visit: (chosen: ReadonlyArray<Option>) => void
): void => {
  const chosen: Array<Option> = []
  const choose = (slot: number, crashes: number, restarts: number): void => {
    if (crashes > mostCrashes || restarts > mostRestarts) return
    if (slot === choices.length) return visit(chosen)
    for (const option of choices[slot]!) {
      chosen[slot] = option
      const isRestart = option.part._tag === "Restart"
      choose(slot + 1, crashes + (option.down === none ? 0 : 1), restarts + (isRestart ? 1 : 0))
    }
  }
  choose(0, 0, 0)
}

export class Rounds<P extends Vocabulary, H> {
  /** Numbers for sequences of envelopes, by prefix and last element. 0 is the empty sequence. */
  private readonly sequences = new PairTable()
  private sequenceCount = 0
  /** The options of each node, by whether it may crash or restart, and by local state and inbox. */
  private readonly known: ReadonlyArray<ReadonlyArray<PairTable>>
  private readonly lists: Array<ReadonlyArray<Option>> = []
  /** The arguments are the node, its state, whether it may crash and restart, and its messages. */
  private readonly site: Site<ReadonlyArray<Option>>

  constructor(private readonly moves: Moves<P, H>, private readonly next: Successor<P, H>) {
    this.site = moves.audit.site({
      place: ([slot]) => `a round of ${moves.model.name} at ${moves.nodes[slot!]!.id}`,
      parts: ([slot, local, , , ...inbox]) => [
        [moves.nodes[slot!]!.locals, local!],
        ...inbox.map((envelope) => [moves.envelopes, envelope] as const)
      ],
      run: (args) => this.make(args),
      essence: (made) => made.map(({ down, move }) => `${down} ${move && moves.essenceOf(move)}`).toSorted()
    })
    this.known = moves.nodes.map(() => [new PairTable(), new PairTable(), new PairTable(), new PairTable()])
  }

  expand(state: Entry): void {
    const { moves, next } = this
    const { faults } = moves.model
    const conditions = next.conditions.values[state.vector[next.conditionsAt]!]!
    const { used } = conditions
    if (!this.isDue(state, conditions)) return
    const choices = moves.nodes.map((_, slot) => this.optionsOf(state, slot, conditions))
    // if a round without faults can change nothing, as with a silent adversary, then no other round is forced
    let mayIdle = false
    if (moves.asksProgress) {
      combine(choices, 0, 0, (chosen) => {
        this.build(state, chosen)
        mayIdle ||= !next.isChanged
      })
    }
    // messages that are delivered and sent again leave the state as it is, but that is no deadlock
    if (mayIdle && state.length > next.head) next.faultEdges--
    combine(choices, faults.crashes - used.crashes, faults.restarts - used.restarts, (chosen) => {
      const parts = chosen.map(({ part }) => part)
      const hasCrash = chosen.some(({ down }) => down !== none)
      const hasRestart = parts.some(({ _tag }) => _tag === "Restart")
      const isOptional = hasCrash || (hasRestart ? fairnessOf(moves.model).restarts === "none" : mayIdle)
      this.build(state, chosen)
      next.end(next.isWatched && { _tag: "Round", parts }, isOptional ? optional : undefined)
    })
  }

  private isDue({ length, vector }: Entry, { used }: Conditions): boolean {
    const { model, nodes } = this.moves
    if (length > this.next.head) return true
    return nodes.some(({ locals }, slot) => {
      const { endOfBatch, timers, up } = locals.values[vector[slot]!]!
      return up ? timers.length + (endOfBatch?.length ?? 0) > 0 : used.restarts < model.faults.restarts
    })
  }

  private build(state: Entry, chosen: ReadonlyArray<Option>): void {
    const { next } = this
    next.from(state, none)
    next.clear()
    for (const [slot, { down, move, part }] of chosen.entries()) {
      if (move === undefined) continue
      if (part._tag === "Restart") next.spend("restarts")
      next.move(slot, move)
      if (down === none) continue
      next.spend("crashes")
      next.crash(slot, down)
    }
  }

  private optionsOf(state: Entry, slot: number, { used }: Conditions): ReadonlyArray<Option> {
    const { vector } = state
    const { faults } = this.moves.model
    const mayCrash = used.crashes < faults.crashes
    const mayRestart = used.restarts < faults.restarts
    const table = this.known[slot]![(mayCrash ? 2 : 0) + (mayRestart ? 1 : 0)]!
    const inbox = this.inbox(state, slot)
    const known = table.get(vector[slot]!, inbox)
    if (known >= 0) return this.lists[known]!
    const flight = vector.subarray(this.next.head, state.length).filter((e) => this.moves.receivers[e] === slot)
    const made = this.site.call([slot, vector[slot]!, Number(mayCrash), Number(mayRestart), ...flight])
    table.set(vector[slot]!, inbox, this.lists.push(made) - 1)
    return made
  }

  /** Returns the number of the sequence of envelopes to a node, sorted by number. */
  private inbox({ length, vector }: Entry, slot: number): number {
    let prefix = 0
    for (let at = this.next.head; at < length; at++) {
      const envelope = vector[at]!
      if (this.moves.receivers[envelope] !== slot) continue
      const known = this.sequences.get(prefix, envelope)
      if (known < 0) this.sequences.set(prefix, envelope, ++this.sequenceCount)
      prefix = known < 0 ? this.sequenceCount : known
    }
    return prefix
  }

  private make([slot, before, mayCrash, mayRestart, ...envelopes]: ReadonlyArray<number>): ReadonlyArray<Option> {
    const { moves } = this
    const node: NodeMemo<P> = moves.nodes[slot!]!
    const flight = envelopes.map((e) => moves.envelopes.values[e]!)
    const inbox = inboxOf<P>(moves.model.nodes, flight, node.id)
    const local = node.locals.values[before!]!
    const notes = inbox.map((envelope) => ({ _tag: "Deliver", envelope: moves.envelope(envelope) }) as const)
    return options(node.stepping, local, inbox, mayCrash === 1, mayRestart === 1).map((
      { down, outcome, part }
    ): Option => ({
      part,
      move: outcome === undefined
        ? undefined
        : moves.move(node, part._tag === "Step" || part._tag === "Crash" ? notes : [], outcome, 0),
      down: down === undefined ? none : node.locals.intern(down)
    }))
  }
}
