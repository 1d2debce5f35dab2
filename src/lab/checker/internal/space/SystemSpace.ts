/**
 * The state space of a system of nodes. A handler runs once for each pair of local state and event, and a global state
 * is a few integers. The semantics is that of `lab/model/Transitions`, and tests compare the two.
 */
import { isSupported } from "../../../../core/internal/webAssembly.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { describe, type Event, nameOf } from "../../../model/Event.js"
import type { SystemFairness } from "../../../model/Fairness.js"
import * as Steps from "../../../model/internal/Steps.js"
import { type Envelope, noFaults, type System, type SystemModel } from "../../../model/SystemModel.js"
import type { Ask } from "../../../model/Workload.js"
import { Kernel, largestPart } from "../kernel/Kernel.js"
import { systemPrograms } from "../kernel/SystemPrograms.js"
import type { Entry } from "../search/Frontier.js"
import type { Step } from "../search/Report.js"
import type { Part } from "./Audit.js"
import { Audit } from "./Audit.js"
import { boundaryOf } from "./boundary.js"
import { Clock } from "./Clock.js"
import type { Interner } from "./Interner.js"
import { fairnessOf, type Labelled, Labels, optional } from "./Labels.js"
import { LostMessages } from "./LostMessages.js"
import type { Move } from "./Moves.js"
import { Moves, none } from "./Moves.js"
import { type Concern, premisesOfSystem } from "./premises.js"
import { Purity } from "./Purity.js"
import { Rounds } from "./Rounds.js"
import type { Batch, Course, Occurrences, Readable, Reader, Sink, Space, Store } from "./Space.js"
import { awaitedReply, notANode } from "./Space.js"
import type { Conditions, Fault } from "./Successor.js"
import { Successor } from "./Successor.js"
import { SystemParts } from "./SystemParts.js"
import { SystemStates } from "./SystemStates.js"

export class SystemSpace<P extends Vocabulary, H>
  implements Space, Readable<System<P, H>, "history" | "nodes" | "system">
{
  readonly guardsMembers = true
  private readonly moves: Moves<P, H>
  private readonly nodes: Moves<P, H>["nodes"]
  private readonly next: Successor<P, H>
  private readonly clock: Clock<P, H>
  private readonly rounds: Rounds<P, H>
  private readonly lost: LostMessages<P, H>
  private readonly fairness: SystemFairness
  private readonly labels: Labels<P>
  private readonly states: SystemStates<P, H>
  private readonly isOrdered: boolean
  private readonly isSet: boolean
  /** Whether partitions or GST are possible. */
  private readonly hasWorld: boolean

  constructor(
    private readonly model: SystemModel<P, H>,
    private readonly purity = new Purity(),
    readonly audit = new Audit()
  ) {
    this.isOrdered = model.network.kind === "ordered"
    this.isSet = model.network.kind === "set"
    this.hasWorld = model.faults.partitions > 0 || model.time.kind === "partiallySynchronous"
    this.moves = new Moves(model, purity, audit)
    this.nodes = this.moves.nodes
    this.next = new Successor(
      this.moves,
      boundaryOf(this, `boundary of ${model.name}`, (system) => model.boundary!(system))
    )
    this.clock = new Clock(this.moves, this.next)
    this.rounds = new Rounds(this.moves, this.next)
    this.states = new SystemStates(model, this.moves, this.next)
    this.lost = new LostMessages(this.moves, this.next)
    this.fairness = fairnessOf(model)
    this.labels = new Labels(this.fairness, this.isOrdered)
  }

  // ---- initial states

  begin(sink: Sink): void {
    const { model, moves, next } = this
    next.sink = sink
    next.edges = 0
    const unborn = this.nodes.map((node) => node.locals.intern(Steps.unborn(node.stepping)))
    const clients = model.clients.map((client, i) =>
      moves.clients[i]!.locals.intern({ state: client.initial, asked: 0, open: undefined })
    )
    const conditions = next.conditions.intern({ used: noFaults, cut: none, isStable: false })
    const history = moves.stories.histories.intern(model.history.initial)
    const empty = this.isOrdered ? next.channels.queues.intern([]) : none
    const network = Array.from({ length: this.isOrdered ? unborn.length ** 2 : 0 }, () => empty)
    // the nodes start in order, and each combination of their choices is an initial state
    const extend = (slot: number, state: Entry): void => {
      if (slot === this.nodes.length) {
        next.from(state, none)
        next.offer(-1)
        return
      }
      for (const move of moves.restartOf(this.nodes[slot]!, state.vector[slot]!)) {
        next.from(state, none)
        next.move(slot, move)
        extend(slot + 1, next.capture())
      }
    }
    extend(0, next.entry([...unborn, history, conditions, none, ...clients, ...network]))
  }

  // ---- successors

  expand(state: Entry, sink: Sink): void {
    const { next } = this
    next.sink = sink
    next.edges = 0
    next.faultEdges = 0
    const conditions = next.conditions.values[state.vector[next.conditionsAt]!]!
    const { byCrash, byIgnoring } = this.moves.losses
    next.changes = byIgnoring !== "never" ? [] : undefined
    if (this.model.time.kind === "synchronous") {
      this.expandClients(state)
      this.rounds.expand(state)
      // a crash between two rounds can lose what the node has sent at its start or for a request
      if (byCrash) { for (const slot of this.nodes.keys()) this.expandCrashes(state, slot, conditions) }
    } else {
      if (this.isOrdered) this.expandChannels(state, conditions)
      else this.expandMessages(state, conditions)
      this.expandClients(state)
      this.expandNodes(state, conditions)
      if (this.hasWorld) this.expandWorld(state, conditions)
    }
    if (byCrash) this.lost.byCrash(state, conditions)
    if (next.changes !== undefined) this.lost.byIgnoring(state, conditions, next.changes)
  }

  faultEdges(): number {
    return this.next.faultEdges
  }

  batch(course: Course): Batch | undefined {
    const { model: { boundary, time }, moves, next, purity } = this
    if (purity.isOn || !isSupported || time.kind !== "asynchronous" || boundary !== undefined) return undefined
    if (moves.losses.byMark) return undefined
    if (this.stores().some(({ values }) => values.length > largestPart)) return undefined
    return new Kernel(course, systemPrograms(moves, next, course.judge.ended !== undefined))
  }

  private expandMessages(state: Entry, conditions: Conditions): void {
    const { moves, next } = this
    const { length, vector } = state
    const mayDrop = next.mayDrop(conditions)
    const mayRepeat = next.mayRepeat(conditions)
    for (let at = next.head; at < length; at++) {
      const envelope = vector[at]!
      if (at > next.head && vector[at - 1] === envelope) continue // equal messages are one event
      const slot = moves.receivers[envelope]!
      if (slot !== none && !next.isBlocked(conditions.cut, envelope)) {
        const made = moves.deliveryOf(this.nodes[slot]!, vector[slot]!, envelope)
        for (let m = 0; m < made.length; m++) this.deliver(state, slot, envelope, at, made[m]!)
      }
      if (moves.isOwn[envelope]!) continue
      if (mayDrop) {
        next.from(state, at)
        this.endDrop(envelope)
      }
      if (mayRepeat) {
        next.from(state, none)
        next.insert(envelope)
        next.spend("duplicates")
        next.faultEdges++
        next.end(next.isWatched && { _tag: "Duplicate", envelope: moves.envelopes.values[envelope]! })
      }
    }
  }

  private deliver(state: Entry, slot: number, envelope: number, at: number, move: Move): void {
    const { moves, next } = this
    next.from(state, this.isSet && !moves.isOwn[envelope]! ? none : at)
    this.endDelivery(slot, envelope, move)
  }

  private endDelivery(slot: number, envelope: number, move: Move): void {
    const { moves, next } = this
    if (move.isIgnored) {
      return next.end(next.isWatched && { _tag: "Ignore", envelope: moves.envelopes.values[envelope]! })
    }
    if (this.model.network.remembersLast) next.set(next.lastAt, envelope)
    next.move(slot, move)
    const { outcome, waiver } = move
    next.end(next.isWatched && { _tag: "Deliver", envelope: moves.envelopes.values[envelope]!, outcome }, waiver)
  }

  /** Drops are counted only if they have a budget. Otherwise the count would make equal states differ. */
  private endDrop(envelope: number): void {
    if (this.model.faults.drops > 0) this.next.spend("drops")
    this.next.faultEdges++
    this.next.end(this.next.isWatched && { _tag: "Drop", envelope: this.moves.envelopes.values[envelope]! })
  }

  private expandChannels(state: Entry, conditions: Conditions): void {
    const { moves, next } = this
    const { vector } = state
    for (let at = next.head; at < state.length; at++) {
      const { envelope, rest } = next.channels.shift(vector[at]!)
      if (envelope === none) continue
      const slot = moves.receivers[envelope]!
      if (!next.isBlocked(conditions.cut, envelope)) {
        for (const move of moves.deliveryOf(this.nodes[slot]!, vector[slot]!, envelope)) {
          next.from(state, none)
          next.set(at, rest)
          this.endDelivery(slot, envelope, move)
        }
      }
      if (moves.isOwn[envelope]!) continue
      if (next.mayDrop(conditions)) {
        next.from(state, none)
        next.set(at, rest)
        this.endDrop(envelope)
      }
      if (next.mayRepeat(conditions)) {
        next.from(state, none)
        next.set(at, next.channels.repeat(vector[at]!))
        next.spend("duplicates")
        next.faultEdges++
        next.end(next.isWatched && { _tag: "Duplicate", envelope: moves.envelopes.values[envelope]! })
      }
    }
  }

  private expandClients(state: Entry): void {
    const { moves, next } = this
    const { vector } = state
    for (let client = 0; client < moves.clients.length; client++) {
      for (const asking of moves.asksOf(client, vector[next.clientsAt + client]!)) {
        const { ask: { node, request }, slot } = asking
        const memo = this.nodes[slot]!
        if (!memo.locals.values[vector[slot]!]!.up) continue
        for (const move of moves.requestOf(memo, vector[slot]!, client, asking)) {
          next.from(state, none)
          next.set(next.clientsAt + client, asking.client)
          next.move(slot, move)
          next.end(next.isWatched && { _tag: "Request", client, node, request, outcome: move.outcome }, move.waiver)
        }
      }
    }
  }

  private expandNodes(state: Entry, conditions: Conditions): void {
    const { moves, nodes } = this
    const mayCrash = conditions.used.crashes < this.model.faults.crashes
    for (let slot = 0; slot < nodes.length; slot++) {
      // most nodes are idle in most states; this check alone made `paxos` with 5 clients 13 % faster
      if (mayCrash || !moves.isIdle(nodes[slot]!, state.vector[slot]!)) this.expandNode(state, slot, conditions)
    }
  }

  private expandNode(state: Entry, slot: number, conditions: Conditions): void {
    const { moves, next } = this
    const { isStable, used } = conditions
    const { faults } = this.model
    const node = this.nodes[slot]!
    const local = state.vector[slot]!
    if (!node.locals.values[local]!.up) {
      if (used.restarts >= faults.restarts) return
      for (const move of moves.restartOf(node, local)) {
        next.from(state, none)
        next.spend("restarts")
        next.move(slot, move)
        const waiver = this.fairness.restarts === "none" ? optional : undefined
        next.end(next.isWatched && { _tag: "Restart", node: node.id, outcome: move.outcome }, waiver)
      }
      return
    }
    const timers = moves.timersOf(node, local)
    for (let t = 0; t < timers.length; t++) {
      const { budget, isRipe, moves: made, timer } = timers[t]!
      if (isStable && !isRipe) continue
      const before = state.vector[next.conditionsAt]!
      const after = budget === none ? before : next.afterTimer(before, budget)
      if (after === none) continue
      for (const move of made) {
        next.from(state, none)
        next.set(next.conditionsAt, after)
        next.move(slot, move)
        next.end(next.isWatched && { _tag: "Fire", node: node.id, timer, outcome: move.outcome }, move.waiver)
      }
    }
    if (node.stepping.isDelayed) {
      for (const { frames, moves: made } of moves.flushesOf(node, local)) {
        for (const move of made) {
          next.from(state, none)
          next.move(slot, move)
          next.end(next.isWatched && { _tag: "Durable", node: node.id, frames, outcome: move.outcome }, move.waiver)
        }
      }
    }
    this.expandCrashes(state, slot, conditions)
  }

  private expandCrashes(state: Entry, slot: number, { used }: Conditions): void {
    const { moves, next } = this
    const node = this.nodes[slot]!
    const local = state.vector[slot]!
    if (used.crashes >= this.model.faults.crashes || !node.locals.values[local]!.up) return
    for (const [left, down] of moves.crashOf(node, local).entries()) {
      next.from(state, none)
      next.spend("crashes")
      next.faultEdges++
      next.crash(slot, down)
      next.end(next.isWatched && { _tag: "Crash", node: node.id, left })
    }
  }

  private expandWorld(state: Entry, { cut, isStable, used }: Conditions): void {
    const { next } = this
    const { faults, partitions, time } = this.model
    if (cut !== none && used.heals < faults.heals) {
      next.from(state, none)
      next.change({ cut: none })
      next.spend("heals")
      next.end(next.isWatched && { _tag: "Heal" }, this.fairness.heals === "none" ? optional : undefined)
    }
    if (cut === none && !isStable && used.partitions < faults.partitions) {
      for (let number = 0; number < partitions.cuts.length; number++) {
        next.from(state, none)
        next.change({ cut: number })
        next.spend("partitions")
        next.faultEdges++
        if (partitions.blocked !== "delay") next.keep((envelope) => !next.isBlocked(number, envelope))
        next.end(next.isWatched && { _tag: "Partition", cut: number })
      }
    }
    if (time.kind !== "partiallySynchronous") return
    if (isStable) this.clock.tick(state)
    else if (cut === none) this.clock.stabilise(state)
  }

  // ---- reading states

  /** Returns the parts of states, for symmetry reduction. */
  parts(): SystemParts<P, H> {
    return new SystemParts(this.model, this.moves, this.next)
  }

  decode(vector: Int32Array, length: number): System<P, H> {
    return this.states.decode(vector, length)
  }

  reader(reads: "history" | "nodes" | "system", of: string): Reader<System<P, H>> | undefined {
    return this.states.reader(reads, of)
  }

  whole(place: string): (state: System<P, H>) => System<P, H> {
    return this.states.guard(place)
  }

  get repeatsMessages(): boolean {
    return this.isSet && this.moves.isOwn.includes(false)
  }

  get bounds() {
    const { boundary, nodeBoundary } = this.model
    return { isDeclared: (boundary ?? nodeBoundary) !== undefined, ofWrites: this.moves.boundsWrites }
  }

  get keepsIgnored(): boolean {
    return this.moves.keepsIgnored
  }

  partsOf(vector: ReadonlyArray<number>, slots: ReadonlyArray<number> = [...vector.keys()]): ReadonlyArray<Part> {
    const { moves, next } = this
    return slots.flatMap((slot): ReadonlyArray<Part> => {
      const component = vector[slot]!
      if (component === none || slot === next.conditionsAt) return []
      if (slot < next.historyAt) return [[this.nodes[slot]!.locals, component]]
      if (slot === next.historyAt) return [[moves.stories.histories, component]]
      if (slot >= next.clientsAt && slot < next.head) return [[moves.clients[slot - next.clientsAt]!.locals, component]]
      const envelopes = this.isOrdered && slot >= next.head ? next.channels.envelopesOf(component) : [component]
      return envelopes.map((envelope) => [moves.envelopes, envelope])
    })
  }

  assertUnchanged(): void {
    this.moves.assertUnchanged()
  }

  beginLabels(): void {
    this.next.labels = this.labels
  }

  labelName(label: number): string {
    return this.labels.nameOf(label)
  }

  kindOf(label: number): string {
    return this.labels.kindOf(label)
  }

  stores(): ReadonlyArray<Store> {
    return storesOf(this.moves, this.next, this.labels)
  }

  occurrences(): Occurrences {
    this.moves.stories.auditSkipped()
    return occurrencesOf(this.moves, this.next)
  }

  premises(concern: Concern): ReadonlyArray<string> {
    const hasDisks = this.nodes.some(({ stepping }) => stepping.protocol.durable !== undefined)
    return premisesOfSystem(this.model, concern, hasDisks)
  }

  caveat(trace: ReadonlyArray<Step<System<P, H>>>): string | undefined {
    return this.moves.rounding?.caveat(trace)
  }

  kinds(): Iterable<string> {
    return expectedKinds(this.moves)
  }

  classesOf(label: number): ReadonlyArray<number> {
    return this.labels.classesOf(label)
  }

  waivedBy(label: number): ReadonlyArray<number> {
    return this.labels.waivedBy(label)
  }

  isStrong(fairClass: number): boolean {
    return this.labels.isStrong(fairClass)
  }

  /** Returns the event of an edge, as `lab/model/Transitions` defines it. */
  eventOf(state: Entry, index: number): Event<P> | undefined {
    let found: Event<P> | undefined
    this.next.watch = (at, event) => {
      if (at === index) found = event
    }
    this.expand(state, { vector: new Int32Array(0), edge: () => false, commit: () => {} })
    this.next.watch = undefined
    return found
  }

  eventName(state: Entry, event: number): string {
    const found = this.eventOf(state, event)
    return found === undefined ? "" : describe(found)
  }
}

// The kinds of steps to expect of a system: those of the faults that it allows, of each message and of each timer.

/** Returns the kinds, in terms of `Event.kindOf`, for the messages and timers that were found so far. */
const expectedKinds = <P extends Vocabulary, H>({ envelopes, model, nodes }: Moves<P, H>): Iterable<string> => {
  const { clients, faults, time } = model
  if (time.kind === "synchronous") return ["round"]
  const timers = nodes.flatMap(({ locals }) =>
    locals.values.flatMap(({ endOfBatch = [], timers }) => [...timers, ...endOfBatch])
  )
  return new Set([
    ...clients.length > 0 ? ["request"] : [],
    ...envelopes.values.map(({ message }) => `deliver ${nameOf(message)}`),
    ...timers.map((timer) => `timer ${nameOf(timer)}`),
    ...faults.crashes > 0 ? ["crash"] : [],
    ...faults.restarts > 0 ? ["restart"] : [],
    ...faults.partitions > 0 ? ["partition"] : [],
    ...faults.heals > 0 ? ["heal"] : []
  ])
}

/** Returns the faults that the model declares, and whether the conditions of some state have counted them. */
const occurrencesOf = <P extends Vocabulary, H>(moves: Moves<P, H>, next: Successor<P, H>): Occurrences => {
  const { boundary, faults, forgetful, network, partitions } = moves.model
  const used = next.conditions.values.filter((_, at) => boundary === undefined || next.inside.has(at))
    .map((conditions) => conditions.used)
  const names = { crashes: "crash", restarts: "restart", drops: "drop", duplicates: "duplicate" }
  const found = new Map<string, boolean>()
  for (const [fault, name] of Object.entries({ ...names, partitions: "partition", heals: "heal" })) {
    const key = fault as Fault // the keys above
    const isImplied = key === "partitions" ? partitions.cuts.length > 0 : key === "restarts" && forgetful.length > 0
    if (faults[key] > 0) found.set(name, used.some((counts) => counts[key] > 0))
    else if (isImplied) found.set(key === "restarts" ? "restart of a forgetful node (no budget)" : name, false)
  }
  if (network.lossy && faults.drops === 0) found.set("drop", moves.isOwn.includes(false))
  for (const [name, most] of typeof faults.timers === "number" ? [] : Object.entries(faults.timers)) {
    if (most === 0 || !Number.isFinite(most)) continue
    found.set(`timer ${name}`, used.some(({ timers }) => typeof timers !== "number" && name in timers))
  }
  for (const [client, { locals }] of moves.clients.entries()) found.set(`request of client ${client}`, locals.size > 1)
  for (const client of moves.clients.keys()) {
    for (const [request, isAnswered] of repliesOf(moves, client)) {
      found.set(`${awaitedReply}request ${request} of client ${client}`, isAnswered)
    }
  }
  for (const name of moves.strangers) found.set(`delivery to ${name}${notANode}`, false)
  return found
}

/** Returns for the number of each request whether some run answers it, unless nothing waits for the answer. */
const repliesOf = <P extends Vocabulary, H>(moves: Moves<P, H>, client: number): ReadonlyMap<number, boolean> => {
  const { clients, history } = moves.model
  const { answered, locals } = moves.clients[client]!
  const found = new Map([...answered].map((request) => [request, true]))
  const goesOn = (state: unknown, ask: Ask<P>): boolean => {
    try {
      return clients[client]!.asks(clients[client]!.onLost(state, ask)).length > 0
    } catch {
      return true // the client expects only a reply
    }
  }
  for (const { asked, open, state } of locals.values) {
    if (open === undefined || found.has(asked)) continue
    if (history.onReply !== undefined || goesOn(state, open)) found.set(asked, false)
  }
  return found
}

// The stores of a system: everything to which its vectors and labels refer by number.

const storesOf = <P extends Vocabulary, H>(
  moves: Moves<P, H>,
  { channels, conditions }: Successor<P, H>,
  labels: Labels<P>
): ReadonlyArray<Store> => {
  const envelopes: Store = {
    values: moves.envelopes.values,
    intern: (value) => moves.envelope(value as Envelope<P["message"]>)
  }
  const events: Store = {
    values: labels.events,
    // labels know an envelope by its object
    intern: (value) => {
      const event = value as Labelled<P>
      return labels.of(
        "envelope" in event ? { ...event, envelope: moves.envelopes.values[moves.envelope(event.envelope)]! } : event,
        event.waiver
      )
    }
  }
  const others = [
    ...moves.nodes.map(({ locals }) => locals),
    ...moves.clients.map(({ locals }) => locals),
    moves.stories.histories,
    conditions,
    channels.queues,
    moves.questions,
    moves.answers,
    moves.stories.sequences
  ]
  // each store gets back the values that it had
  return [envelopes, events, ...others.map((store): Store => store as Interner<unknown>)]
}
