/** A run of a system of nodes in progress: its states, and what a scheduler must remember besides. */
import { encode } from "../../../../core/Canonical.js"
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Event } from "../../../model/Event.js"
import * as Enabled from "../../../model/internal/Enabled.js"
import * as Flight from "../../../model/internal/Flight.js"
import { asksProgress } from "../../../model/internal/progress.js"
import type { Delay } from "../../../model/internal/Steps.js"
import { firstTimers, Timing } from "../../../model/internal/Timing.js"
import { blocks } from "../../../model/Partition.js"
import type { Envelope, System, SystemModel } from "../../../model/SystemModel.js"
import { isInside } from "../../../model/Transitions.js"
import { pick } from "./Walk.js"

type Transitions<P extends Vocabulary, H> = ReadonlyArray<Enabled.Transition<P, H>>

/** Returns the `_tag` of a message, a request or a timer, or its `type` or `kind`. Without one, the names of its fields tell its kind. */
export const kindOf = (message: unknown): string => {
  if (typeof message !== "object" || message === null) return typeof message === "string" ? message : ""
  if (Array.isArray(message)) return kindOf(message[0])
  const { _tag, kind, type } = message as { readonly [field: string]: unknown }
  return String(_tag ?? type ?? kind ?? Object.keys(message))
}

/** The state of a run, with what its scheduler remembers. */
export interface Progress<P extends Vocabulary, H> {
  readonly system: System<P, H>
  readonly events: ReadonlyArray<Event<P>>
  /** The messages that were sent, and that the scheduler has neither delivered nor given up. */
  readonly fresh: ReadonlyArray<Envelope<P["message"]>>
  /** The messages that it has given up, and that the model does not let it lose. */
  readonly overdue: ReadonlyArray<Envelope<P["message"]>>
  /** For each node, how each of its timers was last set, by its encoding. */
  readonly delays: ReadonlyArray<ReadonlyMap<string, Delay<P>>>
  /** Only a model with a `clockDrift` keeps the durations of its timers. */
  readonly timing: Timing<P, H> | undefined
}

/** Returns the beginning of a run. */
export const begun = <P extends Vocabulary, H>(model: SystemModel<P, H>, system: System<P, H>): Progress<P, H> => {
  const delays = model.nodes.map(() => new Map<string, Delay<P>>())
  for (const delay of firstTimers(model)) delays[delay.slot]!.set(encode(delay.timer), delay)
  const timing = model.clockDrift === undefined ? undefined : Timing.start(model, system)
  return { system, events: [], fresh: system.network, overdue: [], delays, timing }
}

export class SystemWalk<P extends Vocabulary, H> implements Progress<P, H> {
  system: System<P, H>
  readonly events: Array<Event<P>>
  readonly fresh: Array<Envelope<P["message"]>>
  readonly overdue: Array<Envelope<P["message"]>>
  readonly delays: ReadonlyArray<Map<string, Delay<P>>>
  timing: Timing<P, H> | undefined
  /** The last event, if it was a step of a node. */
  last: Enabled.Transition<P, H>["step"]
  /** The messages that the last event has sent. */
  sent: ReadonlyArray<Envelope<P["message"]>> = []
  /** The number of steps that the model's boundary has prevented. */
  refused = 0

  /** `model` has the clients of its `ending`, and the first `regular` clients are the others. */
  constructor(
    readonly model: SystemModel<P, H>,
    readonly regular: number,
    from: Progress<P, H>,
    public choice: Choice,
    private readonly onStep: (event: Event<P>, after: System<P, H>) => void
  ) {
    this.system = from.system
    this.timing = from.timing
    this.events = [...from.events]
    this.fresh = [...from.fresh]
    this.overdue = [...from.overdue]
    this.delays = from.delays.map((delays) => new Map(delays))
  }

  /** Returns a copy that later steps do not change. */
  save(): Progress<P, H> {
    const { delays, events, fresh, overdue, system, timing } = this
    const copies = delays.map((one) => new Map(one))
    return { system, events: [...events], fresh: [...fresh], overdue: [...overdue], delays: copies, timing }
  }

  /** Takes one of these steps. Returns false if the list is empty, or if the step would leave the boundary. */
  take(transitions: Transitions<P, H>): boolean {
    const transition = pick(this.choice, transitions)
    if (transition === undefined) return false
    const { fresh } = this
    const sent: Array<Envelope<P["message"]>> = []
    const after = transition.after((envelope) => sent.push(envelope))
    if (!isInside(this.model, after)) {
      this.refused++
      return false
    }
    const { event, step } = transition
    for (const envelope of sent) fresh.push(envelope)
    for (const delay of step?.made.delays ?? []) this.delays[step!.slot]!.set(encode(delay.timer), delay)
    if (event._tag === "Duplicate") fresh.push(event.envelope)
    if (event._tag === "Tick") fresh.splice(0, fresh.length, ...after.network) // it has changed each envelope
    this.timing = this.timing?.after(this.system, transition, after)
    this.system = after
    this.last = step
    this.sent = sent
    this.events.push(event)
    this.onStep(event, after)
    return true
  }

  /** Returns the position of a message in the network, or -1. On an ordered network it is the first of its channel. */
  find(envelope: Envelope<P["message"]>): number {
    const { network } = this.system
    if (this.model.network.kind === "ordered") {
      return network.findIndex(({ from, to }) => from === envelope.from && to === envelope.to)
    }
    const key = Flight.keyOf(envelope)
    const at = Flight.endOf(network, key) - 1
    if (at >= 0 && Flight.keyOf(network[at]!) === key) return at
    const mayBeMarked = this.system.used.crashes > 0 && envelope.mayBeLost !== true
    return mayBeMarked ? this.find({ ...envelope, mayBeLost: true }) : -1
  }

  /** Whether its receiver is up, and no partition of the model is in the way. */
  mayArrive({ from, to }: Envelope<P["message"]>): boolean {
    const { cut, nodes } = this.system
    return nodes[this.model.nodes.indexOf(to)]?.up === true && (cut === undefined || !blocks(cut, from, to))
  }

  /** Whether a crash may have lost a message of a set network, so that it need not arrive. */
  mayBeLost(envelope: Envelope<P["message"]>): boolean {
    return this.system.network[this.find(envelope)]?.mayBeLost === true
  }

  deliver(envelope: Envelope<P["message"]>): boolean {
    const at = this.find(envelope)
    return at >= 0 && this.take(this.deliveriesAt(at))
  }

  /** The exhaustive search mostly leaves an ignored message in an unordered network. A run that may get stuck consumes it. */
  private deliveriesAt(at: number): Transitions<P, H> {
    const { model, system } = this
    const envelope = system.network[at]!
    const deliveries = Enabled.ofMessage(model, system, at)
    const isConsumed = deliveries.length === 0 && asksProgress(model) && this.mayArrive(envelope)
      && (model.network.kind !== "set" || envelope.from === envelope.to)
    const after = () => ({ ...system, network: system.network.toSpliced(at, 1) })
    return isConsumed ? [{ event: { _tag: "Ignore", envelope }, after }] : deliveries
  }

  /** Loses a message if the model allows that. Otherwise the message is late. */
  giveUp(envelope: Envelope<P["message"]>): void {
    if (!this.spoil(envelope, "Drop")) this.overdue.push(envelope)
  }

  /** Loses or duplicates a message, if the model allows that. */
  spoil(envelope: Envelope<P["message"]>, fault: "Drop" | "Duplicate"): boolean {
    const at = this.find(envelope)
    return at >= 0
      && this.take(Enabled.faultsOf(this.model, this.system, at).filter(({ event }) => event._tag === fault))
  }

  /** Returns the firings of the timer at this position, unless the clocks forbid it. Its handler then does not run. */
  firings(slot: number, at: number): Transitions<P, H> {
    const { model, system, timing } = this
    const { timers } = system.nodes[slot]!
    const isEarly = at < timers.length && timing?.obstacleTo(system, { slot, timer: timers[at] }) !== undefined
    return isEarly ? [] : Enabled.ofTimer(model, system, slot, at)
  }

  /** Lets a client make a request, at this node if it may ask there. */
  ask(client: number, at?: NodeId): boolean {
    const { model, system } = this
    const all = Enabled.asksOf(model, system, client)
    const asks = all.some(({ node }) => node === at) ? all.filter(({ node }) => node === at) : all
    const ask = pick(this.choice, asks.filter(({ node }) => system.nodes[model.nodes.indexOf(node)]?.up))
    return ask !== undefined && this.take(Enabled.ofRequest(model, system, client, ask))
  }

  /** Takes the step of another walk, or one of its kind. It may have changed, because an earlier step is missing here. */
  repeat(event: Event<P>): void {
    const rest = (of: Event<P>) => encode({ ...of, envelope: undefined })
    const similar = this.sourceOf(event).filter((other) => other.event._tag === event._tag)
    const same = similar.length > 1 ? similar.filter((other) => rest(other.event) === rest(event)) : []
    this.take(same.length > 0 ? same : similar.slice(-1))
  }

  private sourceOf(event: Event<P>): Transitions<P, H> {
    const { model, system } = this
    const slot = "node" in event ? model.nodes.indexOf(event.node) : -1
    switch (event._tag) {
      case "Deliver":
      case "Ignore":
      case "Drop":
      case "Duplicate": {
        const at = this.similarTo(event.envelope)
        if (at < 0) return []
        const isLostInCrash = (other: Enabled.Transition<P, H>) =>
          "envelope" in other.event && other.event.envelope === system.network[at]
        if ("crashed" in event) return Enabled.ofCrashed(model, system).filter(isLostInCrash)
        return [...this.deliveriesAt(at), ...Enabled.faultsOf(model, system, at)]
      }
      case "Request": {
        const asks = Enabled.asksOf(model, system, event.client).filter(({ node }) => node === event.node)
        const ask = asks.find(({ request }) => encode(request) === encode(event.request))
          ?? asks.find(({ request }) => kindOf(request) === kindOf(event.request))
        return ask === undefined ? [] : Enabled.ofRequest(model, system, event.client, ask)
      }
      case "Fire": {
        const { endOfBatch = [], timers } = system.nodes[slot]!
        const at = [...timers, ...endOfBatch].findIndex((timer) => encode(timer) === encode(event.timer))
        return at < 0 ? [] : this.firings(slot, at)
      }
      case "Durable":
        return Enabled.ofDisk(model, system, slot)
      case "Crash":
        return Enabled.crashesOf(model, system, slot)
      case "Restart":
        return Enabled.restartsOf(model, system, slot)
      case "Round":
        return Enabled.all(model, system)
      default:
        return Enabled.ofWorld(model, system)
    }
  }

  /** Returns the position of this message, or else of the last one of its kind between the same nodes, or -1. */
  private similarTo(envelope: Envelope<P["message"]>): number {
    const { fresh } = this
    const name = kindOf(envelope.message)
    const found = this.find(envelope) >= 0
      ? envelope
      : fresh.findLast(({ from, message, to }) =>
        from === envelope.from && to === envelope.to && kindOf(message) === name
      )
    if (found === undefined) return -1
    const sent = fresh.findIndex((other) => Flight.keyOf(other) === Flight.keyOf(Flight.unmarked(found)))
    if (sent >= 0) fresh.splice(sent, 1)
    return this.find(found)
  }
}
