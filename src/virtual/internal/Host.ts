/**
 * The virtual actors of one node. It follows the placement of the partitions, and keeps a lease on those that it serves
 * (`protocols/placement`). It has a `Gate` to each partition, and a `Tenure` for each that it owns or is handing over.
 */
import type { Cell } from "../../actor/internal/Cell.js"
import type { Location } from "../../actor/internal/remote/addressCodec.js"
import type { Handover } from "../../actor/internal/remote/frames.js"
import { Obstacle, unreachable } from "../../actor/internal/remote/Obstacle.js"
import { anyNode, type VirtualActors } from "../../actor/internal/remote/virtual.js"
import type { SystemImpl } from "../../actor/internal/SystemImpl.js"
import type { ActorRef } from "../../actor/internal/types.js"
import { unescape } from "../../core/Names.js"
import type { NodeId } from "../../core/NodeId.js"
import { holderOf, Leases, type Round } from "../../protocols/placement/Leases.js"
import { hash, type Ownership } from "../../protocols/placement/Placement.js"
import { Barrier } from "./Barrier.js"
import { unlisted } from "./declare.js"
import { Gate } from "./Gate.js"
import { Kind } from "./Kind.js"
import { epochIn, hashIn, isStashLane, laneOf, pathOf, prefixIn, prefixOf } from "./paths.js"
import { type Placement, Site } from "./Site.js"
import { type Landlord, Tenure } from "./Tenure.js"
import type { Census, Declared } from "./types.js"
import { VirtualRef } from "./VirtualRef.js"

/**
 * The parts of `lostAfter` for which a lease lasts, and in which `stopping` may run after that. The rest is a margin.
 * A lease must outlast the death of Raft's leader: up to 0.2 until the next round, and up to 0.4 for each election.
 */
const leaseShare = 0.88
const stoppingShare = 0.08

/** The factor of a lease before the store loses its majority, and how many `lostAfter` without that loss end the alarm. */
const outageStretch = 16
const alarmPeriods = 4

const ticksPerLostAfter = 25
const singletonRetryMillis = 1_000

/** A predecessor with more ids left does not list them yet. */
const maxRemains = 20_000

export interface Settings {
  readonly partitions: number
  readonly lostAfter: number
  readonly isHost: boolean
  /** True if no other node can use the store. The node then needs no lease. */
  readonly isExclusive: boolean
}

/** What a round with the store has returned. */
export interface View {
  readonly routes: ReadonlyArray<Ownership>
  /** The keys of the rows of `members`. */
  readonly keys: ReadonlyArray<string>
}

export class Host implements Landlord, VirtualActors {
  readonly site: Site
  readonly tenures = new Set<Tenure>()
  readonly gates: ReadonlyArray<Gate>
  leases: Leases | undefined = undefined
  readonly barrier: Barrier
  /** By the prefix of their paths. */
  private readonly kinds: ReadonlyMap<string, Kind>
  /** By partition: the latest tenure, and the latest epoch that this node has heard of. */
  private readonly latest: Array<Tenure | undefined> = []
  private readonly epochs: Array<number>
  /** By partition, the nodes that have asked what remains, with their epochs. */
  private readonly successors = new Map<number, Map<NodeId, number>>()
  private readers: Array<(view: View) => void> = []
  private holder = ""
  /** When the store was last about to lose its majority. Undefined if it has answered long after that. */
  private lastVoteAt: number | undefined = undefined
  private isTickDue = false
  private isLeaseWatched = false

  constructor(system: SystemImpl, types: ReadonlyArray<Declared>, private readonly settings: Settings) {
    const site = this.site = new Site(system, settings.lostAfter, (from, message) => this.receive(from, message))
    site.onWait = () => this.tickLater()
    const { partitions } = settings
    this.gates = Array.from({ length: partitions }, (_, partition) => new Gate(site, partition, partitions))
    this.barrier = new Barrier(site, this.gates)
    site.onChange = () => this.barrier.advance()
    this.epochs = this.gates.map(() => 0)
    this.kinds = new Map(types.map((declared) => [prefixOf(declared.name), new Kind(site, declared)]))
  }

  attach(placement: Placement): void {
    const { isExclusive, isHost, lostAfter } = this.settings
    this.site.placement = placement
    this.holder = holderOf(placement.id)
    const times = { duration: leaseShare * lostAfter, grace: (1 - leaseShare) * lostAfter }
    if (isHost && !isExclusive) this.leases = new Leases(this.holder, times)
    this.site.system.virtual = this
  }

  get census(): ReadonlyArray<Census> {
    return Array.from(this.kinds.values(), (kind) => kind.census)
  }

  /** True if the store has no lease of this node. */
  get isReleased(): boolean {
    return this.leases?.isReleased !== false
  }

  // ---- refs and messages

  has(type: string): boolean {
    return this.kinds.has(prefixOf(type))
  }

  refOf(path: string): VirtualRef {
    return this.site.system.refAt({ node: anyNode, path, incarnation: 0 }) as VirtualRef // `refAt` has made it
  }

  refAt(path: string): ActorRef<never> {
    const number = hash(path)
    return new VirtualRef(this.site.system, this.kindAt(path), path, number, this.gates[number % this.gates.length]!)
  }

  private kindAt(path: string): Kind {
    const prefix = prefixIn(path)
    return this.kinds.get(prefix) ?? new Kind(this.site, unlisted(unescape(prefix.slice(2, -1), "/")))
  }

  cellsAt(path: string): ReadonlyArray<Cell> {
    const kind = this.kindAt(path)
    return this.tenuresOf(hash(path) % this.gates.length).flatMap((tenure) => tenure.cellAt(kind, path) ?? [])
  }

  receiverAt(from: NodeId, { incarnation: lane, path }: Location): Cell | Obstacle {
    // after a freeze, what has arrived meanwhile may come before the timer of the lease
    this.checkLease()
    const number = hashIn(lane)
    const partition = number % this.gates.length
    const isStash = isStashLane(lane)
    const isMeant = (tenure: Tenure) => tenure.isAccepting && laneOf(number, tenure.epoch, isStash) === lane
    const latest = this.latest[partition]
    const tenure = latest !== undefined && isMeant(latest) ? latest : this.tenuresOf(partition).find(isMeant)
    if (tenure === undefined) {
      // the sender has missed the end of a tenure
      this.site.send(from, { _tag: "Close", partition, epoch: epochIn(lane) })
      return unreachable
    }
    tenure.onMessage(from)
    const found = tenure.activationOf(this.kindAt(path), path, number)
    return found instanceof Obstacle ? found : isStash ? found.stashInlet() : found.cell
  }

  private tenuresOf(partition: number): ReadonlyArray<Tenure> {
    return [...this.tenures].filter((tenure) => tenure.partition === partition)
  }

  // ---- handovers

  receive(from: NodeId, message: Handover): void {
    const { epoch, partition } = message
    const { site } = this
    const gate = this.gates[partition]
    if (gate === undefined) return
    const tenure = this.tenuresOf(partition).findLast((one) => one.epoch === epoch)
    switch (message._tag) {
      case "Open":
        if (tenure !== undefined) tenure.onOpen(from)
        else if (from !== site.system.node) site.placement.refresh()
        return
      case "Opened":
        return gate.onOpened(epoch, from === site.system.node ? tenure : undefined)
      case "Close":
        return gate.onClose(from, epoch)
      case "Closed":
        return tenure?.onClosed(from)
      case "Query":
        this.successors.getOrInsertComputed(partition, () => new Map()).set(from, epoch)
        this.learn(partition, epoch)
        return this.answerSuccessors(partition)
      case "Remains":
        return tenure?.onRemains(message.holder, { epochs: message.epochs, hashes: new Set(message.hashes) })
    }
  }

  onSynced(from: NodeId, number: number): void {
    this.barrier.onSynced(from, number)
  }

  /** Hands a partition over if it has got a later epoch. */
  private learn(partition: number, epoch: number): void {
    if (epoch <= this.epochs[partition]!) return
    this.epochs[partition] = epoch
    this.latest[partition]?.close()
  }

  private answerSuccessors(partition: number): void {
    const { holder, site, successors } = this
    for (const [node, epoch] of successors.get(partition) ?? []) {
      // a lost tenure can have a successor in the same epoch
      const earlier = this.tenuresOf(partition).filter((one) => one.epoch < epoch || one.phase === "lost")
      if (earlier.some((one) => one.isAccepting) || earlier.reduce((sum, { size }) => sum + size, 0) > maxRemains) {
        continue
      }
      if (earlier.length === 0) successors.get(partition)!.delete(node)
      const hashes = earlier.flatMap(({ activations }) => activations.map((activation) => activation.hash))
      const epochs = earlier.map((one) => one.epoch)
      const answer = () => site.send(node, { _tag: "Remains", partition, epoch, holder, epochs, hashes })
      if (earlier.some(({ phase }) => phase === "sealed")) this.barrier.after(`${partition} ${node}`, answer)
      else answer()
    }
  }

  onProgress(tenure: Tenure): void {
    // the lease on its partition ends with it, and a successor then waits no longer
    if (tenure.isOver && tenure.phase === "sealed") this.barrier.after(tenure, () => this.report(tenure))
    else this.report(tenure)
  }

  private report(tenure: Tenure): void {
    const { latest, site } = this
    const { partition } = tenure
    if (tenure.isOver) {
      this.tenures.delete(tenure)
      if (latest[partition] === tenure) latest[partition] = undefined
    }
    // the answer may start an actor, which must not happen within the end of another
    site.enqueue(() => this.answerSuccessors(partition))
    site.changed()
  }

  // ---- rounds with the store

  /** Returns the rows of `members` that the next round writes and deletes, and the function that takes its view. */
  beginRound(): Pick<Round, "written" | "deleted"> & { readonly end: (view: View) => void } {
    const { leases, readers, site } = this
    this.checkLease()
    const partitions = new Set(this.tenures.values().map(({ partition }) => partition))
    const beganAt = site.system.now()
    const round = leases?.begin(beganAt, partitions, this.lastVoteAt === undefined ? 1 : outageStretch)
    const known = readers.length

    const end = (view: View): void => {
      if (site.phase === "ended") return
      this.checkLease()
      if (beganAt > (this.lastVoteAt ?? Infinity) + alarmPeriods * site.lostAfter) this.lastVoteAt = undefined
      const covered = round && leases!.end(site.system.now(), round, view.keys)
      this.follow(view.routes, covered)
      for (const read of readers.splice(0, known)) read(view)
      site.changed()
    }
    return { written: round?.written, deleted: round?.deleted ?? [], end }
  }

  readEpoch(partition: number, onRead: (epoch: number) => void): void {
    this.readers.push(({ routes }) => onRead(routes[partition]!.epoch))
    this.site.placement.refresh()
  }

  /** `covered` are the partitions whose lease was in the store before these routes were read. Undefined means all. */
  private follow(routes: View["routes"], covered: ReadonlySet<number> | undefined): void {
    const { latest, leases, site } = this
    for (const [partition, { epoch, owner }] of routes.entries()) {
      this.learn(partition, epoch)
      if (owner !== site.placement.id || epoch < this.epochs[partition]!) continue
      let tenure = latest[partition]
      if (tenure?.epoch !== epoch || tenure.phase === "lost") {
        // another host may assign it a partition after it has handed its own over, and nobody would take that one away
        if (site.phase === "leaving") continue
        this.tenures.add(tenure = latest[partition] = new Tenure(this, partition, epoch))
      }
      if (tenure.phase !== "pending") continue
      if (covered?.has(partition) === false) site.placement.refresh()
      else tenure.open([...leases?.holders(partition) ?? [], this.holder])
    }

    for (const tenure of this.tenures) {
      tenure.forgetAbsentSenders()
      for (const holder of tenure.predecessors.keys()) {
        if (holder !== this.holder && !leases!.holders(tenure.partition).has(holder)) {
          tenure.onRemains(holder, undefined)
        }
      }
    }
    for (const [partition, route] of routes.entries()) this.gates[partition]!.follow(route)
    this.startSingletons()
    this.watchLease()
    this.tickLater()
  }

  // ---- the lease

  get cutoff(): number {
    const { leases, settings } = this
    return leases === undefined ? Infinity : leases.validUntil + leases.stretch * stoppingShare * settings.lostAfter
  }

  onLastVote(): void {
    const { leases, site, tenures } = this
    if (leases === undefined || (site.phase === "leaving" && tenures.values().every(({ size }) => size === 0))) return
    if (this.lastVoteAt === undefined) site.placement.refresh()
    this.lastVoteAt = site.system.now()
  }

  checkLease(): void {
    const { cutoff, leases, site } = this
    if (leases === undefined || site.system.now() < leases.validUntil) return
    const serving = [...this.tenures].filter(({ phase }) => phase !== "pending" && phase !== "lost")
    const count = serving.reduce((sum, { size }) => sum + size, 0)
    for (const tenure of serving) tenure.lose(cutoff)
    if (count === 0) return
    site.warn(
      "lease",
      `${site.system.node} has ended its ${count} activations, because it has not renewed its lease for ${
        leases.stretch * leaseShare * site.lostAfter
      } ms. The store has not answered or has no majority, or this process was paused or busy. To allow longer gaps, raise lostAfter`
    )
  }

  private watchLease(): void {
    const { leases, site } = this
    if (leases === undefined || this.isLeaseWatched || site.system.now() >= leases.validUntil) return
    this.isLeaseWatched = true
    // a later round may shorten a stretched lease
    site.after(Math.min(leases.validUntil - site.system.now(), leaseShare * site.lostAfter), () => {
      this.isLeaseWatched = false
      this.checkLease()
      this.watchLease()
    })
  }

  // ---- singletons and ticks

  private startSingletons(): void {
    if (this.site.phase !== "running") return
    for (const kind of this.kinds.values()) {
      if (!kind.declared.isSingleton || this.site.system.now() < kind.restsUntil) continue
      const path = pathOf(kind.declared.name, "")
      const tenure = this.latest[hash(path) % this.gates.length]
      if (tenure?.phase === "open") tenure.activationOf(kind, path, hash(path))
    }
  }

  /** The pause keeps a singleton whose `initial` fails from spinning. */
  onSingletonEnded(kind: Kind): void {
    kind.restsUntil = this.site.system.now() + singletonRetryMillis
    this.site.after(singletonRetryMillis, () => this.startSingletons())
  }

  private tickLater(): void {
    const { barrier, gates, site, tenures } = this
    if (this.isTickDue) return
    if (site.heldCount === 0 && !barrier.needsTicks && !tenures.values().some(({ needsTicks }) => needsTicks)) return
    this.isTickDue = true
    site.after(site.lostAfter / ticksPerLostAfter, () => {
      this.isTickDue = false
      for (const tenure of tenures) tenure.tick()
      for (const gate of gates) if (gate.isHolding) gate.tick()
      barrier.tick()
      if (this.leases?.isExpiryDue(site.system.now()) === true) site.placement.refresh()
      site.changed()
      this.tickLater()
    })
  }
}
