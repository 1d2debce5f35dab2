/**
 * The simulated cluster: a discrete-event loop over nodes, disks, links and clients, on virtual time in integer
 * microseconds.
 *
 * @internal
 */
import { Digest } from "../../../core/Canonical.js"
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { RequestId, Vocabulary } from "../../../core/Protocol.js"
import { TapeMismatch } from "../../../core/Tape.js"
import { nameOf } from "../../model/Event.js"
import type { FaultPlan } from "../Faults.js"
import type { Recording } from "../Recording.js"
import type { Member, Scenario, Session, Violation } from "../Scenario.js"
import type { Watcher } from "../Watcher.js"
import { Agenda } from "./Agenda.js"
import { Bursts } from "./Bursts.js"
import { Clients } from "./Clients.js"
import { drawLiars, type Liar } from "./Liars.js"
import { Limits } from "./Limits.js"
import { Mark } from "./marks.js"
import { Nemesis, noCounters, type Target } from "./Nemesis.js"
import { Network, type Scheduled } from "./Network.js"
import { SimulatedNode } from "./Node.js"

/** The microseconds between two steps of an adversary, which would otherwise say everything at its start. */
const adversaryRest = 1_000

/** @internal */
export class Cluster<P extends Vocabulary> implements Target<P> {
  readonly nodes: ReadonlyArray<SimulatedNode<P>>
  readonly digest = new Digest()
  readonly counters = noCounters()
  readonly plan: FaultPlan
  readonly limits: Limits
  readonly bursts: Bursts
  readonly nemesis: Nemesis<P>
  readonly agenda = new Agenda<Scheduled<P>>()
  now = 0
  events = 0
  violation: Violation | undefined
  /** Whether the faults have ended. */
  healed = false
  closing = false
  private hasStarted = false
  private readonly session: Session<P>
  private readonly network: Network<P>
  private readonly clients: Clients<P>
  private readonly pacedNodes: ReadonlyArray<NodeId>
  private readonly tearing: ReadonlyArray<Choice>
  /** The nodes as properties see them. Byzantine nodes have no state there. */
  readonly members: Array<Member<P>>
  readonly liars: ReadonlyMap<NodeId, Liar<P>>
  readonly numbersPerNode: boolean
  private readonly paces: Choice
  private readonly paceByName = new Map<string, number>()

  constructor(
    readonly scenario: Scenario<P>,
    choice: Choice,
    requested: FaultPlan,
    private readonly eventBudget: number,
    readonly watcher?: Watcher | undefined,
    terms: Pick<Recording, "liars" | "strategy" | "keeps"> = {}
  ) {
    watcher?.begins(() => this.now)
    this.limits = new Limits(scenario.declared, terms.keeps ?? [], requested)
    const { plan } = this.limits
    this.plan = plan
    this.bursts = new Bursts(plan, choice.fork("bursts"))
    this.pacedNodes = (terms.strategy ?? "random") === "random" ? [] : scenario.declared?.adversaries ?? []
    this.numbersPerNode = terms.strategy === "wide" && scenario.declared !== undefined
    this.paces = choice.fork("paces")
    this.session = scenario.session()
    this.session.onStart?.(terms.keeps ?? [], terms.strategy ?? "random", () => this.isFaultless)
    const skew = choice.fork("skew")
    const ofNode = (id: NodeId): Choice => choice.fork(`node-${id}`)
    const liars = plan.byzantine === 0
      ? new Map<NodeId, Liar<P>>()
      : drawLiars(scenario, plan, terms.liars, choice.fork("liars"))
    this.liars = liars
    this.nodes = scenario.nodes.map((id, i) => {
      const percent = plan.skew === 0 ? 100 : [100, 80, 90, 110, 120][skew.below(5, "clock")]!
      return new SimulatedNode<P>(this, id, i, liars.get(id)?.protocol ?? scenario.protocol(id), ofNode(id), percent)
    })
    this.tearing = scenario.nodes.map((id) => ofNode(id).fork("tornFlush"))
    this.members = this.nodes.map(({ durable, id }) => ({ id, state: undefined, durable, isLiar: liars.has(id) }))
    this.network = new Network(this, choice.fork("link"))
    this.nemesis = new Nemesis(this, choice.fork("nemesis"))
    for (const node of this.nodes) node.boot()
    this.hasStarted = true
    this.settled()
    this.clients = new Clients(this, this.session, choice, scenario.nodes.filter((id) => !liars.has(id)))
  }

  at(delay: number, run: () => void): void {
    this.agenda.add({
      time: this.now + delay,
      run,
      from: undefined,
      to: undefined,
      message: undefined,
      incarnation: 0,
      next: undefined
    })
  }

  /** Runs all events up to a time, or until the first violation. */
  runUntil(time: number): void {
    this.guarded(() => this.runEvents(time))
  }

  /** Runs code of the nodes. An error of theirs is a violation. */
  private guarded(run: () => void): void {
    try {
      run()
    } catch (error) {
      if (error instanceof TapeMismatch) throw error
      this.violate("HandlersAreTotal", error instanceof Error ? error.message : String(error))
    }
  }

  private runEvents(time: number): void {
    const { agenda, eventBudget } = this
    while (this.violation === undefined) {
      const next = agenda.take(time)
      if (next === undefined) {
        this.now = time
        return
      }
      if (this.events >= eventBudget) {
        return this.violate(
          "EventBudget",
          `${this.events} events, and the run has not ended: the nodes do not come to rest`
        )
      }
      this.now = next.time
      this.events++
      if (next.run === undefined) this.network.deliver(next)
      else next.run()
    }
  }

  /** Sends a message of a node over the network. */
  send(from: SimulatedNode<P>, to: NodeId, message: P["message"]): void {
    this.session.onSend?.(this.members[from.index]!, to, message)
    if (this.liars.size === 0) return this.network.send(from, to, message)

    for (const { story } of this.liars.values()) story?.overhear(message)
    for (const told of this.liars.get(from.id)?.tell(to, message) ?? [message]) this.network.send(from, to, told)
  }

  sendsToSelf(node: SimulatedNode<P>, message: P["message"]): void {
    this.session.onSendToSelf?.(this.members[node.index]!, message)
  }

  missed(
    to: SimulatedNode<P>,
    messages: ReadonlyArray<{ readonly from: NodeId; readonly message: P["message"] }>
  ): void {
    this.network.missed(to, messages)
  }

  restarted(): void {
    this.network.retry()
  }

  handled(node: SimulatedNode<P>): void {
    this.network.afterStep(node)
    this.nemesis.afterStep(node)
    this.bursts.step()
  }

  isServing(node: SimulatedNode<P>): boolean {
    return this.hasStarted && this.clients.isServedBy(node)
  }

  paceOf(timer: unknown): number {
    const name = nameOf(timer)
    return this.paceByName.getOrInsertComputed(name, () => [100, 300, 1_000][this.paces.fork(name).below(3, "pace")]!)
  }

  restOf(node: SimulatedNode<P>): number {
    if (this.limits.isInRounds) return Math.max(1, this.limits.delay(this.now, 0, "endOfBatch"))
    return this.pacedNodes.includes(node.id) ? adversaryRest : 0
  }

  emit(node: SimulatedNode<P>, event: P["event"]): void {
    this.digest.int(Mark.emit | node.index << 12)
    if (this.members[node.index]!.isLiar === true) return
    this.session.onEvent?.(node.id, event)
  }

  reply(node: SimulatedNode<P>, id: RequestId, reply: P["reply"]): void {
    this.clients.reply(node, id, reply)
  }

  flushing(node: SimulatedNode<P>, micros: number): void {
    this.counters.flushes++
    const choice = this.tearing[node.index]!
    if (this.healed || this.plan.tornFlush === 0 || !chance(choice, "tornFlush")) return
    const { incarnation } = node
    this.at(choice.below(micros, "moment"), () => {
      if (node.incarnation !== incarnation || this.healed) return
      if (this.limits.allows("crashes")) this.counters.tornFlushes++
      this.nemesis.crash(node, choice)
    })
  }

  /** Checks the properties after every step and every other change of a node. */
  stepped(node: SimulatedNode<P>): void {
    const { current, durable, index } = node
    const before = this.members[index]!
    if ((current === before.state && durable === before.durable) || before.isLiar === true) return
    this.members[index] = { id: node.id, state: current, durable, isLiar: false }
    const found = this.session.always(this.members, index, before)
    if (found !== undefined) this.violate(found.property, found.detail)
  }

  settled(): void {
    if (this.session.afterStep === undefined || !this.hasStarted) return
    const found = this.session.afterStep(this.members, this.nodes.some((node) => node.isWriting))
    if (found !== undefined) this.violate(found.property, found.detail)
  }

  private violate(property: string, detail: string): void {
    this.violation ??= { property, detail, atMillis: Math.floor(this.now / 1000) }
  }

  heal(): void {
    this.healed = true
    this.bursts.end()
    this.session.onHeal?.()
    this.guarded(() => {
      this.nemesis.heal()
      this.network.heal()
    })
  }

  /** Runs up to a time, and checks the `eventually` properties on the way. */
  converge(end: number): void {
    const start = this.now
    let due = (this.session.eventually ?? []).filter(({ within }) => start + within * 1000 <= end)
    while (due.length > 0 && this.violation === undefined && this.now < end) {
      this.runUntil(Math.min(end, this.now + 20_000))
      due = due.filter(({ missing, property, within }) => {
        const detail = missing(this.members)
        if (detail !== undefined && this.now >= start + within * 1000) {
          this.violate(property, `${within} ms after the faults ended: ${detail}`)
        }
        return detail !== undefined
      })
    }
    this.runUntil(end)
  }

  finish(): ReadonlyArray<Violation> {
    for (const { lies } of this.liars.values()) this.counters.lies += lies.length
    if (this.violation !== undefined) return [this.violation]
    if (this.limits.hasStoppedTimer) return []
    const atMillis = Math.floor(this.now / 1000)
    return this.session.atEnd(this.members).map((found) => ({ ...found, atMillis }))
  }

  private get isFaultless(): boolean {
    const { crashes, dropped, duplicated, partitions } = this.counters
    return crashes + dropped + duplicated + partitions === 0
  }

  get unjudged(): ReadonlyArray<string> {
    return this.session.unjudged?.() ?? []
  }

  get skipped(): ReadonlyArray<string> {
    return this.limits.hasStoppedTimer ? this.session.progress ?? [] : []
  }

  get operations(): number {
    return this.session.operations()
  }
}
