/**
 * Builds successors. It first calculates the fingerprint, and writes the vector only for a new state. One object is
 * reused for all edges of a search.
 *
 * The vector has one component for each node, one for the history, one for the conditions (faults so far, partition,
 * GST), one for the last delivered message, and one for each client. The network follows: the numbers of the envelopes
 * in ascending order, or the queue of each channel.
 */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Event } from "../../../model/Event.js"
import { mostCopies } from "../../../model/internal/Flight.js"
import * as TimerBudget from "../../../model/internal/TimerBudget.js"
import { blocks } from "../../../model/Partition.js"
import type { Used } from "../../../model/SystemModel.js"
import { Refusal } from "../Refusal.js"
import { Entry } from "../search/Frontier.js"
import { PairTable } from "../tables/PairTable.js"
import { Channels } from "./Channels.js"
import { Fingerprint, Interner, SlotKeys } from "./Interner.js"
import { type Labels, type Waiver, waiverOf } from "./Labels.js"
import type { Move, Moves } from "./Moves.js"
import { none } from "./Moves.js"
import type { Sink } from "./Space.js"
import { maxParts } from "./Space.js"

/** The state of the environment, apart from nodes and messages. */
export interface Conditions {
  readonly used: Used
  /** The number of the current partition, or `none`. */
  readonly cut: number
  readonly isStable: boolean
}

/** Receives the event of each edge, to find the name of a single edge. */
type Watch<P extends Vocabulary> = (index: number, event: Event<P>) => void

/** Timers have separate budgets. */
export type Fault = Exclude<keyof Used, "timers">

const faults: ReadonlyArray<Fault> = [
  "crashes",
  "restarts",
  "drops",
  "duplicates",
  "partitions",
  "heals"
]

export class Successor<P extends Vocabulary, H> {
  readonly historyAt: number
  readonly conditionsAt: number
  readonly lastAt: number
  readonly clientsAt: number
  /** The index at which the network begins. */
  readonly head: number
  readonly channels: Channels<P, H>
  readonly conditions = new Interner<Conditions>()
  /** The conditions of the states inside `boundary`, if the model has one. */
  readonly inside = new Set<number>()
  sink!: Sink
  edges = 0
  /** The number of these that leave the state and need not happen, such as faults and lies. */
  faultEdges = 0
  /** If set, it receives each node that a step changes, followed by its new state. */
  changes: Array<number> | undefined = undefined
  watch: Watch<P> | undefined = undefined
  /** Set only if the labels of edges are needed. */
  labels: Labels<P> | undefined = undefined
  private readonly isOrdered: boolean
  private readonly isSet: boolean
  private readonly drops: boolean
  readonly keys: ReadonlyArray<SlotKeys>
  readonly envelopeKeys: SlotKeys
  private readonly spent = new PairTable()
  private readonly fired = new PairTable()
  private readonly blocked: Array<Array<boolean | undefined>>
  private readonly print = new Fingerprint()
  readonly hasBoundary: boolean
  private vector = new Int32Array(256)
  private length = 0
  private isOutside = false
  /** The state of which this is a successor. */
  private origin = new Entry()

  constructor(
    private readonly moves: Moves<P, H>,
    private readonly isAllowed: (vector: Int32Array, length: number) => boolean
  ) {
    const { model } = moves
    const count = model.nodes.length
    this.historyAt = count
    this.conditionsAt = count + 1
    this.lastAt = count + 2
    this.clientsAt = count + 3
    this.head = this.clientsAt + model.clients.length
    this.hasBoundary = model.nodeBoundary !== undefined || moves.boundsWrites
    this.isOrdered = model.network.kind === "ordered"
    this.isSet = model.network.kind === "set"
    this.drops = model.partitions.blocked !== "delay"
    this.blocked = model.partitions.cuts.map(() => [])
    this.channels = new Channels(moves)
    this.envelopeKeys = new SlotKeys(moves.envelopes, this.head)
    this.keys = [
      ...moves.nodes.map(({ keys }) => keys),
      new SlotKeys(moves.stories.histories, this.historyAt),
      new SlotKeys(this.conditions, this.conditionsAt),
      new SlotKeys(moves.envelopes, this.lastAt),
      ...moves.clients.map(({ keys }) => keys),
      ...Array.from(
        { length: this.isOrdered ? count * count : 0 },
        (_, channel) => new SlotKeys(this.channels.queues, this.head + 1 + channel)
      )
    ]
  }

  /** Calculates the fingerprint of a vector. */
  entry(vector: ArrayLike<number>): Entry {
    this.print.set({ low: 0, high: 0 })
    for (let at = 0; at < vector.length; at++) {
      const component = vector[at]!
      const keys = this.isOrdered || at < this.head ? this.keys[at]! : this.envelopeKeys
      if (component >= 0) this.print.plus(keys, component)
    }
    return this.asEntry(Int32Array.from(vector))
  }

  private asEntry(vector: Int32Array<ArrayBuffer>): Entry {
    const entry = new Entry()
    entry.low = this.print.low
    entry.high = this.print.high
    entry.length = vector.length
    entry.vector = vector
    return entry
  }

  // ---- building a successor

  /** Starts with a copy of the state, without the message at index `without`. */
  from(state: Entry, without: number): void {
    this.print.set(state)
    this.origin = state
    this.isOutside = false
    const { length, vector } = state
    if (this.vector.length < length + 64) this.vector = new Int32Array(length * 2 + 64)
    const into = this.vector
    const end = without === none ? length : without
    for (let at = 0; at < end; at++) into[at] = vector[at]!
    if (without === none) {
      this.length = length
      return
    }
    for (let at = without + 1; at < length; at++) into[at - 1] = vector[at]!
    this.length = length - 1
    this.print.subtract(this.envelopeKeys, vector[without]!)
  }

  /** Sets a component before the network, or the queue of a channel. */
  set(at: number, component: number): void {
    const before = this.vector[at]!
    if (before === component) return
    this.print.replace(this.keys[at]!, before, component)
    this.vector[at] = component
    if (this.hasBoundary && at < this.historyAt && !this.moves.isInside(at, component)) this.isOutside = true
  }

  /** Removes all messages from a network without channels. */
  clear(): void {
    for (let at = this.head; at < this.length; at++) this.print.subtract(this.envelopeKeys, this.vector[at]!)
    this.length = this.head
  }

  tell(hook: number): void {
    if (hook !== 0) this.set(this.historyAt, this.moves.stories.after(this.vector[this.historyAt]!, hook))
  }

  /** Applies the outcome of an event to a node. */
  move(slot: number, { hook, local, replies, sends }: Move): void {
    this.changes?.push(slot, local)
    this.set(slot, local)
    this.tell(hook)
    for (let i = 0; i < sends.length; i++) this.send(sends[i]!)
    for (let i = 0; i < replies.length; i++) this.reply(replies[i]!)
  }

  private reply(answer: number): void {
    const client = this.moves.clientOf(answer)
    if (client >= this.moves.clients.length) return // no client has this id
    const answered = this.moves.answerOf(client, this.vector[this.clientsAt + client]!, answer)
    if (answered === undefined) return // the client no longer waits for it
    this.tell(answered.hook)
    this.set(this.clientsAt + client, answered.client)
  }

  send(envelope: number): void {
    if (this.drops && this.isBlocked(this.conditions.values[this.vector[this.conditionsAt]!]!.cut, envelope)) return
    if (this.isOrdered) {
      const channel = this.channels.channelOf(envelope)
      const at = this.head + channel
      if (channel >= 0) this.set(at, this.channels.append(this.vector[at]!, envelope))
      return
    }
    // a message that is sent again must arrive
    const marked = this.moves.losses.byMark ? this.moves.marked[envelope] : undefined
    if (marked !== undefined) this.keep((other) => other !== marked)
    this.insert(envelope)
  }

  /** Adds a message to the network, even if a partition blocks it. */
  insert(envelope: number): void {
    const { head, length } = this
    let { vector } = this
    let at = length
    while (at > head && vector[at - 1]! > envelope) at--
    if (this.isSet) {
      const copy = at - mostCopies(this.moves.model, this.moves.isOwn[envelope]!)
      if (copy >= head && vector[copy] === envelope) return
    }
    if (length === vector.length) {
      vector = new Int32Array(length * 2)
      vector.set(this.vector)
      this.vector = vector
    }
    for (let to = length; to > at; to--) vector[to] = vector[to - 1]!
    vector[at] = envelope
    this.length = length + 1
    this.print.plus(this.envelopeKeys, envelope)
  }

  /** Removes the messages that `isKept` rejects. */
  keep(isKept: (envelope: number) => boolean): void {
    if (this.isOrdered) {
      for (let at = this.head; at < this.length; at++) this.set(at, this.channels.filter(this.vector[at]!, isKept))
      return
    }
    let to = this.head
    for (let at = this.head; at < this.length; at++) {
      const envelope = this.vector[at]!
      if (isKept(envelope)) this.vector[to++] = envelope
      else this.print.subtract(this.envelopeKeys, envelope)
    }
    this.length = to
  }

  /** Crashes a node. Its messages to itself are lost, and so are the replies that clients are waiting for. */
  crash(slot: number, down: number): void {
    const { moves } = this
    this.set(slot, down)
    for (let client = 0; client < moves.clients.length; client++) {
      const lost = moves.lostOf(client, this.vector[this.clientsAt + client]!, moves.nodes[slot]!.id)
      if (lost === undefined) continue
      this.tell(lost.hook)
      this.set(this.clientsAt + client, lost.client)
    }
    if (moves.hasOwn) this.keep((envelope) => !(moves.isOwn[envelope]! && moves.receivers[envelope] === slot))
    if (moves.losses.byMark) this.mark(slot)
  }

  /** Marks the messages of a node on a set network, so that they need not arrive. */
  private mark(slot: number): void {
    const { moves } = this
    const sent = this.vector.slice(this.head, this.length).filter((envelope) => moves.senders[envelope] === slot)
    this.keep((envelope) => moves.senders[envelope] !== slot)
    for (const envelope of sent) {
      this.insert(moves.marked[envelope] ?? moves.envelope({ ...moves.envelopes.values[envelope]!, mayBeLost: true }))
    }
  }

  /** Counts one more fault of this kind. */
  spend(fault: Fault): void {
    this.set(this.conditionsAt, this.afterFault(this.vector[this.conditionsAt]!, fault))
  }

  /** Returns the conditions after one more fault of this kind. */
  afterFault(before: number, fault: Fault): number {
    const kind = faults.indexOf(fault)
    let after = this.spent.get(before, kind)
    if (after < 0) {
      const { cut, isStable, used } = this.conditions.values[before]!
      after = this.conditions.intern({ cut, isStable, used: { ...used, [fault]: used[fault] + 1 } })
      this.spent.set(before, kind, after)
    }
    return after
  }

  /** Returns the conditions after a timer of this budget has fired, or `none` if the budget is used up. */
  afterTimer(before: number, budget: number): number {
    const known = this.fired.get(before, budget)
    if (known >= 0) return known - 1
    const { cut, isStable, used } = this.conditions.values[before]!
    const timers = TimerBudget.spend(this.moves.model.faults.timers, used.timers, budget)
    const after = timers === undefined ? none : this.conditions.intern({ cut, isStable, used: { ...used, timers } })
    if (after === none) this.moves.audit.assumed.add("no run with more timers than their budget violates it")
    this.fired.set(before, budget, after + 1)
    return after
  }

  change(conditions: Partial<Conditions>): void {
    const before = this.conditions.values[this.vector[this.conditionsAt]!]!
    this.set(this.conditionsAt, this.conditions.intern({ ...before, ...conditions }))
  }

  mayDrop({ isStable, used }: Conditions): boolean {
    const { faults, network } = this.moves.model
    return !isStable && (faults.drops === 0 ? network.lossy : used.drops < faults.drops)
  }

  mayRepeat({ isStable, used }: Conditions): boolean {
    return !isStable && used.duplicates < this.moves.model.faults.duplicates
  }

  isBlocked(cut: number, envelope: number): boolean {
    if (cut === none) return false
    const { from, to } = this.moves.envelopes.values[envelope]!
    return this.blocked[cut]![envelope] ??= blocks(this.moves.model.partitions.cuts[cut]!, from, to)
  }

  // ---- finishing a successor

  /** Returns the successor as a separate entry. */
  capture(): Entry {
    return this.asEntry(this.vector.slice(0, this.length))
  }

  /** Whether events are needed. They are created only then. */
  get isWatched(): boolean {
    return this.labels !== undefined || this.watch !== undefined
  }

  /** Whether the successor differs from its state. */
  get isChanged(): boolean {
    return this.print.low !== this.origin.low || this.print.high !== this.origin.high
  }

  /** Reports the successor as an edge. */
  end(event: Event<P> | false, waiver?: Waiver): void {
    const index = this.edges++
    if (waiver?.isOptional === true && this.isChanged) this.faultEdges++
    if (event === false) this.offer(index)
    else {
      this.watch?.(index, event)
      this.offer(index, this.labels === undefined ? 0 : this.labels.of(event, waiver))
      const isIdle = this.moves.asksProgress && !this.isChanged && waiver?.isOptional !== true
      if (isIdle && this.labels !== undefined) this.sink.idle?.(this.labels.of(event, waiverOf(true, waiver?.timers)))
    }
  }

  offer(index: number, label = 0): void {
    if (this.isOutside || (this.moves.model.boundary !== undefined && !this.isAllowed(this.vector, this.length))) {
      this.sink.beyond?.(label)
      return
    }
    if (this.moves.model.boundary !== undefined) this.inside.add(this.vector[this.conditionsAt]!)
    if (!this.sink.edge(this.print.low, this.print.high, index, label)) return
    this.sink.commit(this.write(this.sink.vector))
  }

  private write(into: Int32Array): number {
    const { length, vector } = this
    if (length > maxParts) {
      const inFlight = `${length - this.head} messages are in flight`
      throw new Refusal("limit", "network", `a state has more than ${maxParts} parts: ${inFlight}`)
    }
    for (let at = 0; at < length; at++) into[at] = vector[at]!
    return length
  }
}
