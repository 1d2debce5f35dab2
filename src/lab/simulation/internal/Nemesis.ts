/**
 * Injects the faults. Each kind of fault has its own beat and its own stream of choices, so that no kind changes
 * another.
 *
 * @internal
 */
import type { Choice } from "../../../core/Choice.js"
import { chance } from "../../../core/Choice.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { FaultPlan } from "../Faults.js"
import type { Member, Scenario } from "../Scenario.js"
import type { Watcher } from "../Watcher.js"
import type { Bursts } from "./Bursts.js"
import type { Grudge } from "./Grudge.js"
import * as Grudges from "./Grudge.js"
import { Mark, stamp } from "./marks.js"
import type { Host, SimulatedNode } from "./Node.js"

/** Returns the counters of a run, all zero. */
export const noCounters = () => ({
  delivered: 0,
  dropped: 0,
  duplicated: 0,
  crashes: 0,
  restarts: 0,
  partitions: 0,
  pauses: 0,
  grayFailures: 0,
  damagedDisks: 0,
  flushes: 0,
  tornFlushes: 0,
  lateReplies: 0,
  holds: 0,
  reordered: 0,
  lies: 0
})

/** The maximum duration of a gray failure, in microseconds. */
const longest = 3_000_000

/** The cluster, as far as faults need it. */
export interface Target<P extends Vocabulary> extends Host<P> {
  readonly nodes: ReadonlyArray<SimulatedNode<P>>
  readonly scenario: Scenario<P>
  readonly members: ReadonlyArray<Member<P>>
  readonly counters: ReturnType<typeof noCounters>
  readonly bursts: Bursts
  readonly watcher?: Watcher | undefined
  /** Returns whether this node serves a request. */
  isServing(node: SimulatedNode<P>): boolean
  /** Delivers the messages that have waited for a node. */
  restarted(): void
}

/** @internal */
export class Nemesis<P extends Vocabulary> {
  /**
   * The time until which some link may be cut or lossy; Infinity during a partition. It is checked for every message,
   * so that a healthy network costs one comparison.
   */
  spoiledUntil = 0
  /** The counters before the first fault that no step has followed yet. A restart does not count as a step. */
  countersAtRest: Target<P>["counters"] | undefined
  private grudge: Grudge | undefined
  /** The times until which the link from i to j is cut, or loses every second message, at j * n + i. */
  private readonly cutUntil: Array<number>
  private readonly lossyUntil: Array<number>
  private spoiledLinksUntil = 0
  private readonly losing: Choice
  private readonly damaging: Choice
  private readonly robbing: Choice
  private hasLostDisk = false
  /** Whether the present partition is one that the model declares. */
  private isDeclared = false
  /** Whether the present step is a restart. A crash after it could repeat for the whole burst. */
  isRestarting = false

  constructor(private readonly cluster: Target<P>, private readonly choice: Choice) {
    const { length } = cluster.nodes
    this.cutUntil = Array.from({ length: length * length }, () => 0)
    this.lossyUntil = Array.from({ length: length * length }, () => 0)
    this.losing = choice.fork("lossyLink")
    this.damaging = choice.fork("damagedDisk")
    this.robbing = choice.fork("lostDisk")
    this.recur("partition", (own) => this.partition(own))
    this.recur("crash", (own) => this.crash(this.pick(own), own))
    this.recur("killLeader", (own) => {
      const leader = this.leader()
      if (leader !== undefined) this.crash(cluster.nodes[leader]!, own)
    })
    this.recur("pause", (own) => {
      cluster.counters.pauses++
      const node = this.pick(own)
      node.pause(1 + own.below(1_500_000, "length"))
      if (node.isUp) cluster.watcher?.happens({ _tag: "Pause", node: node.id })
    })
    this.recur("slowNode", (own) => {
      cluster.counters.grayFailures++
      const factor = 10 * (1 + own.below(100, "factor"))
      const node = this.pick(own)
      node.slow(factor, cluster.now + 1 + own.below(longest, "length"))
      if (node.isUp) cluster.watcher?.happens({ _tag: "Slow", node: node.id })
    })
    this.recur("clockJump", (own) => this.jump(this.pick(own), own))
    this.recur("cutLink", (own) => this.spoil(this.cutUntil, own))
    this.recur("lossyLink", (own) => this.spoil(this.lossyUntil, own))
  }

  /** Returns whether the link from one node to another is cut. */
  cuts(from: number, to: number): boolean {
    const { cluster, cutUntil, grudge } = this
    const link = to * cluster.nodes.length + from
    return (grudge !== undefined && grudge[link] === 1) || cluster.now < cutUntil[link]!
  }

  /** Returns whether a link is cut by a partition of the model, whose losses count against no budget. */
  partitions(from: number, to: number): boolean {
    return this.isDeclared && this.grudge?.[to * this.cluster.nodes.length + from] === 1
  }

  /** Returns whether a message that is sent at this time is lost to a cut or lossy link. */
  loses(from: number, to: number): boolean {
    const { cluster, lossyUntil, losing } = this
    if (this.cuts(from, to)) return true
    return cluster.now < lossyUntil[to * cluster.nodes.length + from]! && losing.below(2, "lost") === 1
  }

  /** Injects the faults of a burst after a step of a node. */
  afterStep(node: SimulatedNode<P>): void {
    const { cluster } = this
    if (this.isRestarting) return
    this.countersAtRest = undefined
    const jumping = cluster.bursts.strikes("burstClockJump")
    if (jumping !== undefined) this.jump(node, jumping)

    const crashing = cluster.bursts.strikes("burstCrash")
    if (crashing !== undefined) return this.crashSoon(node, crashing, crashing.below(2, "stays") === 0 ? 1 : undefined)

    // requests survive these restarts, so they can be frequent
    if (cluster.now === 0 || cluster.isServing(node)) return
    const restarting = cluster.bursts.strikes("burstRestart")
    if (restarting === undefined) return
    // most writes must end, or nothing would happen
    if (!node.isWriting || restarting.below(4, "whileWriting") === 3) this.crashSoon(node, restarting, 1)
  }

  /** Crashes a node when its present step has ended. */
  crashSoon(node: SimulatedNode<P>, choice: Choice, down: number | undefined): void {
    const { incarnation } = node
    this.cluster.at(1, () => {
      if (node.incarnation === incarnation && !this.cluster.healed) this.crash(node, choice, down)
    })
  }

  /**
   * Crashes a node. It restarts soon, late or after `down` microseconds, possibly with a blank disk. If its disk is damaged, it stays down until
   * the faults end and the disk is repaired.
   */
  crash(node: SimulatedNode<P>, choice: Choice, down?: number): void {
    const { cluster } = this
    if (!node.isUp || !cluster.limits.spends("crashes")) return
    cluster.counters.crashes++
    node.crash()
    const { incarnation } = node
    if (cluster.plan.lostDisk > 0 && !cluster.healed && !this.hasLostDisk && chance(this.robbing, "lostDisk")) {
      this.hasLostDisk = true
      node.loseDisk()
    }
    if (cluster.plan.damagedDisk > 0 && !cluster.healed && chance(this.damaging, "damagedDisk")) {
      cluster.counters.damagedDisks++
      cluster.digest.int(stamp(Mark.damage | node.index << 12, cluster.now))
      return
    }
    const micros = down ?? 1 + choice.below(choice.below(2, "long") === 0 ? 50_000 : 3_000_000, "down")
    cluster.at(cluster.limits.delay(cluster.now, micros, "between"), () => {
      if (node.incarnation === incarnation) this.restart(node)
    })
  }

  /** Ends all faults, restores the network, and restarts the nodes that are down, as far as the limits allow. */
  heal(): void {
    if (this.mayRejoin()) this.grudge = undefined
    this.spoiledUntil = this.grudge === undefined ? 0 : Infinity
    this.spoiledLinksUntil = 0
    this.cutUntil.fill(0)
    this.lossyUntil.fill(0)
    this.cluster.digest.int(stamp(Mark.heal, this.cluster.now))
    this.cluster.watcher?.happens({ _tag: "Heal" })
    for (const node of this.cluster.nodes) {
      if (node.isUp) node.resume()
      else this.restart(node)
    }
  }

  /** Schedules the beats of one kind of fault, and calls `act` at those that the choice selects. */
  private recur(kind: keyof FaultPlan, act: (own: Choice) => void): void {
    const { cluster } = this
    if (cluster.plan[kind] === 0) return
    const own = this.choice.fork(kind)
    const next = (): void =>
      cluster.at(250_000 + own.below(500_000, "beat"), () => {
        if (cluster.healed) return
        this.countersAtRest ??= { ...cluster.counters }
        if (chance(own, kind)) act(own)
        next()
      })
    next()
  }

  private partition(own: Choice): void {
    const { cluster } = this
    const { nodes } = cluster
    if (this.grudge === undefined) {
      const drawn = Grudges.draw(nodes.length, this.leader(), own)
      const declared = cluster.limits.partitionLike(drawn, cluster.scenario.nodes)
      this.isDeclared = declared !== undefined
      this.grudge = declared ?? drawn
    } else if (this.mayRejoin()) this.grudge = undefined
    else return
    this.spoiledUntil = this.grudge === undefined ? this.spoiledLinksUntil : Infinity
    cluster.digest.int(stamp(Mark.partition, cluster.now))
    if (this.grudge === undefined) {
      cluster.watcher?.happens({ _tag: "Rejoin" })
      return
    }
    cluster.watcher?.happens({ _tag: "Partition", unheard: Grudges.named(this.grudge, nodes.map(({ id }) => id)) })
    cluster.counters.partitions++
    cluster.digest.bytes(this.grudge)
  }

  private mayRejoin(): boolean {
    return this.grudge === undefined || !this.isDeclared || this.cluster.limits.spends("heals")
  }

  private jump(node: SimulatedNode<P>, own: Choice): void {
    const { cluster } = this
    cluster.counters.grayFailures++
    node.jump(1 + own.below(1_000_000, "ahead"))
    if (node.isUp) cluster.watcher?.happens({ _tag: "ClockJump", node: node.id })
  }

  /** Impairs one link in one direction for a while. */
  private spoil(until: Array<number>, own: Choice): void {
    const { cluster } = this
    const { nodes } = cluster
    const { length } = nodes
    const from = own.below(length, "from")
    const to = (from + 1 + own.below(Math.max(1, length - 1), "to")) % length
    cluster.counters.grayFailures++
    cluster.digest.int(stamp(Mark.link | from << 12 | to, cluster.now))
    cluster.watcher?.happens({ _tag: "BadLink", from: nodes[from]!.id, to: nodes[to]!.id })
    const end = cluster.now + 1 + own.below(longest, "length")
    until[to * length + from] = end
    this.spoiledLinksUntil = Math.max(this.spoiledLinksUntil, end)
    this.spoiledUntil = Math.max(this.spoiledUntil, end)
  }

  /** Returns the index of a node that claims to be the leader, or `undefined`. */
  private leader(): number | undefined {
    const { members, scenario: { leads } } = this.cluster
    const i = leads === undefined ? -1 : members.findIndex(({ state }) => state !== undefined && leads(state))
    return i === -1 ? undefined : i
  }

  private pick(choice: Choice): SimulatedNode<P> {
    const { nodes } = this.cluster
    return nodes[choice.below(nodes.length, "who")]!
  }

  private restart(node: SimulatedNode<P>): void {
    const { cluster } = this
    if (!cluster.limits.spends("restarts")) return
    cluster.counters.restarts++
    this.isRestarting = true
    node.boot()
    this.isRestarting = false
    cluster.restarted()
  }
}
