/**
 * The way of a message from its sender to its receiver: it may be lost, duplicated, delayed by its link, or held at the
 * end. A message that the limits do not allow to be lost waits until its receiver can be reached.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Agenda } from "./Agenda.js"
import { Holds } from "./Holds.js"
import { Links } from "./Links.js"
import { Mark, stamp } from "./marks.js"
import type { Nemesis, Target } from "./Nemesis.js"
import type { SimulatedNode } from "./Node.js"

/**
 * An event: a function to run, or a message to deliver. Most events are messages and need no closure. Both have the
 * same object shape, which keeps the queue fast.
 */
export interface Scheduled<P extends Vocabulary> {
  readonly time: number
  readonly run: (() => void) | undefined
  readonly from: SimulatedNode<P> | undefined
  readonly to: SimulatedNode<P> | undefined
  readonly message: P["message"] | undefined
  /** That of the sender, when it sent the message. */
  readonly incarnation: number
  next: Scheduled<P> | undefined
}

/** The cluster, as far as messages need it. */
interface Host<P extends Vocabulary> extends Target<P> {
  readonly agenda: Agenda<Scheduled<P>>
  readonly nemesis: Nemesis<P>
}

/** The microseconds after which a message tries a cut link again. */
const retryAfter = 50_000

/** Selects the messages between two nodes, in both directions. */
const between =
  <P extends Vocabulary>(a: Scheduled<P>["from"], b: Scheduled<P>["to"]) => ({ from, to }: Scheduled<P>) =>
    (from === a && to === b) || (from === b && to === a)

/** @internal */
export class Network<P extends Vocabulary> {
  private readonly byId: ReadonlyMap<NodeId, SimulatedNode<P>>
  private readonly links: Links
  private readonly holds: Holds<Scheduled<P>>
  private readonly losing: Choice
  /** The messages of the present step. */
  private readonly sent: Array<Scheduled<P>> = []
  /** For each link, the time at which its last delivered message was due. A message that was due before was held. */
  private readonly lastDue: Array<number>
  /** For each link, the last incarnation of its sender whose crash has lost a message. */
  private readonly broken = new Map<number, number>()

  constructor(private readonly host: Host<P>, choice: Choice) {
    const { counters, limits, nodes, plan } = host
    this.byId = new Map(nodes.map((node) => [node.id, node]))
    this.links = new Links(nodes.length, plan, limits.longestDelay, counters, choice)
    this.holds = new Holds(host, (passage) => this.deliver(passage))
    this.lastDue = Array.from({ length: nodes.length ** 2 }, () => 0)
    this.losing = choice.fork("lostInCrash")
  }

  send(from: SimulatedNode<P>, id: NodeId, message: P["message"]): void {
    const { host, links } = this
    const { bursts, healed, limits, now } = host
    const to = this.byId.get(id)
    host.digest.int(stamp(Mark.send | from.index << 12 | (to?.index ?? 0xfff), now, host.scenario.digest(message)))
    if (to === undefined || this.isLostAtOnce(from.index, to.index)) return this.lose(from.id, id, message)

    const isRepeated = (!healed && links.duplicates()) || bursts.strikes("burstDuplicate") !== undefined
    const copies = isRepeated && limits.spends("duplicates") ? 2 : 1
    if (copies === 2) {
      host.counters.duplicated++
      host.watcher?.happens({ _tag: "Duplicated", from: from.id, to: id, message })
    }
    for (let i = 0; i < copies; i++) {
      const latency = limits.isInRounds
        ? limits.delay(now, 0, "messages") + from.index
        : links.latency(from.index, to.index, now, healed)
      const { incarnation } = from
      const passage = { time: now + latency, run: undefined, from, to, message, incarnation, next: undefined }
      host.agenda.add(passage)
      this.sent.push(passage)
      const own = bursts.strikes("burstHoldLink")
      if (own !== undefined) this.holdLink(passage, own)
    }
    if (host.plan.burstHoldCompeting === 0 || !host.isServing(from) || !host.isServing(to)) return
    if (bursts.strikes("burstHoldCompeting") === undefined) return
    host.counters.holds++
    this.holds.add(between(from, to), 32, 200_000)
  }

  deliver(passage: Scheduled<P>): void {
    const { holds, host } = this
    const { from, message, to } = passage
    if (from === undefined || to === undefined) return
    if (holds.covers(passage)) return holds.keep(passage)
    if (passage.incarnation !== from.incarnation && this.isLostInCrash(from.index, to.index, passage.incarnation)) {
      return this.lose(from.id, to.id, message)
    }

    if (host.now < host.nemesis.spoiledUntil && host.nemesis.cuts(from.index, to.index)) {
      if (this.mayLose(from.index, to.index)) return this.lose(from.id, to.id, message)
      holds.add((other) => other.from === from && other.to === to, Infinity, retryAfter)
      return holds.keep(passage)
    }
    if (!to.isUp && this.waitsForRestart()) return holds.keep(passage)

    const link = from.index * host.nodes.length + to.index
    if (passage.time < this.lastDue[link]!) host.counters.reordered++
    this.lastDue[link] = passage.time
    host.counters.delivered++
    host.digest.int(stamp(Mark.deliver | to.index << 12 | from.index, host.now))
    if (to.isUp) to.receive(from.id, message)
    else host.watcher?.happens({ _tag: "Lost", from: from.id, to: to.id, message })
  }

  /** Takes back the messages that a node had received and not handled when it crashed. */
  missed(
    to: SimulatedNode<P>,
    messages: ReadonlyArray<{ readonly from: NodeId; readonly message: P["message"] }>
  ): void {
    const { host } = this
    const kept: Array<Scheduled<P>> = []
    for (const { from: id, message } of messages) {
      const from = this.byId.get(id)!
      if (from !== to && this.waitsForRestart()) {
        kept.push({ time: host.now, run: undefined, from, to, message, incarnation: from.incarnation, next: undefined })
      } else host.watcher?.happens({ _tag: "Lost", from: id, to: to.id, message })
    }
    this.holds.keepFirst(kept)
  }

  /** Counts a step for the holds, and may hold its messages, or those to the node, from it, or both. */
  afterStep(node: SimulatedNode<P>): void {
    this.holds.step()
    if (this.sent.length > 1) {
      if (!this.host.nemesis.isRestarting) this.interruptBroadcast(node)
      if (this.holds.isEmpty) this.holdBroadcast()
      if (this.holds.isEmpty) this.holdAnswers(node)
    }
    while (this.sent.length > 0) this.sent.pop()
    const own = this.host.bursts.strikes("burstHoldNode")
    if (own === undefined) return
    const side = (["to", "from", "both"] as const)[own.below(3, "side")]
    this.hold(({ from, to }) => (side !== "from" && to === node) || (side !== "to" && from === node), own)
  }

  /** Delivers the waiting messages that can now arrive. */
  retry(): void {
    this.holds.retry()
  }

  heal(): void {
    this.holds.clear()
  }

  /** May crash a node after its step, so that at least one of its messages is lost. */
  private interruptBroadcast(node: SimulatedNode<P>): void {
    const { host, sent } = this
    const own = host.bursts.strikes("burstCrashBroadcast")
    if (own === undefined) return
    const { to } = sent[own.below(sent.length, "lost")]!
    this.broken.set(node.index * host.nodes.length + to!.index, node.incarnation)
    host.nemesis.crashSoon(node, own, 1)
  }

  /** May hold the messages of a step while everything else runs freely, which leaves an operation half done. */
  private holdBroadcast(): void {
    const { holds, host } = this
    const own = host.bursts.strikes("burstHoldBroadcast")
    if (own === undefined) return
    const sent = [...this.sent]
    const late = own.below(4, "some") < 3 ? sent : sent.toSpliced(own.below(sent.length, "spared"), 1)
    const covers = (other: Scheduled<P>): boolean =>
      host.plan.reorder > 0 ? late.includes(other) : late.some(({ from, to }) => other.from === from && other.to === to)
    host.counters.holds++
    holds.add(covers, own.below(3, "short") < 2 ? 64 : 1 + own.below(8, "steps"), 2_000_000)
  }

  /** May hold the messages to a node, so that it times out and then gets the answers to its earlier attempt. */
  private holdAnswers(node: SimulatedNode<P>): void {
    if (this.host.bursts.strikes("burstHoldAnswers") === undefined) return
    this.host.counters.holds++
    this.holds.add(({ to }) => to === node, 64, 2_000_000)
  }

  /** Holds the link of a message, both directions of it, or the message alone if others may overtake it. */
  private holdLink(passage: Scheduled<P>, own: Choice): void {
    const { from, to } = passage
    const extent = (["link", "pair", "message", "message"] as const)[own.below(4, "extent")]
    if (extent === "message" && this.host.plan.reorder > 0) return this.hold((other) => other === passage, own)
    this.hold(extent === "pair" ? between(from, to) : (other) => other.from === from && other.to === to, own)
  }

  private hold(covers: (passage: Scheduled<P>) => boolean, own: Choice): void {
    const steps = 1 + own.below([6, 6, 16, 64][own.below(4, "scale")]!, "steps")
    this.host.counters.holds++
    this.holds.add(covers, steps, own.below(4, "deadline") === 3 ? 20_000 : 2_000_000)
  }

  private isLostAtOnce(from: number, to: number): boolean {
    const { bursts, healed, nemesis, now } = this.host
    const isStruck = (now < nemesis.spoiledUntil && nemesis.loses(from, to)) || (!healed && this.links.drops()) ||
      bursts.strikes("burstDrop") !== undefined
    return isStruck && this.mayLose(from, to)
  }

  /** Returns whether a crash of its sender has lost a message. As on TCP, the later ones of its link are lost with it. */
  private isLostInCrash(from: number, to: number, incarnation: number): boolean {
    const { healed, nodes, plan } = this.host
    if (plan.lostInCrash === 0) return false
    const link = from * nodes.length + to
    if (this.broken.get(link) === incarnation) return true
    if (healed || !chance(this.losing, "lostInCrash")) return false
    this.broken.set(link, incarnation)
    return true
  }

  private mayLose(from: number, to: number): boolean {
    return this.host.nemesis.partitions(from, to) || this.host.limits.spends("drops")
  }

  /** Returns whether a message to a node that is down must wait. Otherwise it is lost. */
  private waitsForRestart(): boolean {
    const { limits } = this.host
    return limits.keepsInFlight && limits.allows("restarts")
  }

  private lose(from: NodeId, to: NodeId, message: P["message"]): void {
    this.host.digest.int(Mark.lost)
    this.host.counters.dropped++
    this.host.watcher?.happens({ _tag: "Lost", from, to, message })
  }
}
