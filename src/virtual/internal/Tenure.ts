/**
 * The virtual actors of one partition at the host that owns it in one epoch.
 *
 * ```
 * sender -> owner       Open      repeated while messages wait at its gate
 *        <-             Opened    its messages may now follow
 *        <-             Close     the owner has lost the partition
 *        ->             Closed    follows the sender's last message
 * owner -> predecessor  Query     repeated for as long as that host has a lease on the partition
 *       <-              Remains   the ids that it still runs in earlier epochs. It starts no others, and what
 *                                 those have sent has arrived (see `Barrier`)
 * ```
 * A tenure is `pending` until its lease is in the store, `closing` until its senders have confirmed, and `sealed` while
 * its activations handle their last messages. Without a lease it is `lost`.
 *
 * Guarantee: an id starts only when each predecessor has left it out of its `Remains`, or has no lease. So the messages
 * that a sender has sent to earlier owners were handled before, or never will be, and a slow id delays no other.
 * After the faults have ended, each id is served.
 * Non-goal: a message is not sent again, so a crash or a lossy network loses some.
 */
import type { Cell } from "../../actor/internal/Cell.js"
import { Children } from "../../actor/internal/Children.js"
import { type Obstacle, overflow, terminated } from "../../actor/internal/remote/Obstacle.js"
import type { NodeId } from "../../core/NodeId.js"
import { nodeOf } from "../../protocols/placement/Placement.js"
import { leases } from "../../services/internal/heldLocks.js"
import { Activation, type Home } from "./Activation.js"
import { TenureFence } from "./fencing.js"
import type { Local } from "./Gate.js"
import type { Kind } from "./Kind.js"
import type { Site } from "./Site.js"

/** What a tenure needs of its host. */
export interface Landlord {
  readonly site: Site
  /** The time at which others may take over, unless the lease is renewed. */
  readonly cutoff: number
  /** Loses all tenures if the lease has run out. */
  checkLease(): void
  /** Calls a function with the epoch of a partition in a later view. */
  readEpoch(partition: number, onRead: (epoch: number) => void): void
  /** Called when a tenure has been sealed or lost, and each time that it has half as many activations left. */
  onProgress(tenure: Tenure): void
  onSingletonEnded(kind: Kind): void
  readonly refOf: Home["refOf"]
}

/** What a predecessor still runs. */
export interface Remains {
  readonly epochs: ReadonlyArray<number>
  readonly hashes: ReadonlySet<number>
}

/** The cells of one type. A cell leaves before it terminates, and must then not take the name of its successor along. */
class Cells extends Children<Cell> {
  override remove(cell: Cell): void {
    if (this.get(cell.name) === cell) super.remove(cell)
  }
}

export class Tenure implements Home, Local {
  readonly site: Site
  phase: Home["phase"] = "pending"
  excess = 0
  /** The number of its activations. */
  size = 0
  /** The hosts that may still run ids of this partition. An entry is undefined until its host has said which. */
  readonly predecessors = new Map<string, Remains | undefined>()
  /** The nodes that may send to it, or want to. */
  private readonly senders = new Set<NodeId>()
  private readonly lists = new Map<Kind, Children<Cell>>()
  /** The activations that wait for a predecessor. */
  private readonly waiting = new Set<Activation>()
  private readonly fence: TenureFence
  private lostCutoff = Infinity
  private closingSince = 0
  private reportedSize = 0

  constructor(private readonly landlord: Landlord, readonly partition: number, readonly epoch: number) {
    this.site = landlord.site
    this.fence = new TenureFence(this, (onRead) => landlord.readEpoch(partition, onRead))
  }

  get cutoff(): number {
    return this.phase === "lost" ? this.lostCutoff : this.landlord.cutoff
  }

  /** Whether it takes messages. */
  get isAccepting(): boolean {
    return this.phase === "open" || this.phase === "closing"
  }

  get isOver(): boolean {
    return this.size === 0 && (this.phase === "sealed" || this.phase === "lost")
  }

  get needsTicks(): boolean {
    return this.phase === "pending" || this.phase === "closing" || this.predecessors.size > 0
  }

  get activations(): ReadonlyArray<Activation> {
    // `activationOf` has made each the group of its cell
    return [...this.lists.values()].flatMap((list) => list.inStartOrder().map(({ group }) => group as Activation))
  }

  refOf(path: string): ReturnType<Home["refOf"]> {
    return this.landlord.refOf(path)
  }

  // ---- activations

  cellAt(kind: Kind, path: string): Cell | undefined {
    return this.lists.get(kind)?.get(path.slice(1))
  }

  activationOf(kind: Kind, path: string, hash: number): Activation | Obstacle {
    const known = this.cellAt(kind, path)?.group as Activation | undefined // as below
    if (known !== undefined) {
      known.isUsed = true
      return known
    }
    const refusal = this.refusalOf(kind)
    if (refusal !== undefined) return refusal

    const { placement: { references }, system } = this.site
    // a path is the name of a cell behind a slash
    const cell = system.makeCell(
      undefined,
      this.listOf(kind),
      path.slice(1),
      kind.definition,
      kind.declared.options,
      references
    )
    const activation = new Activation(this, kind, hash, cell)
    this.size++
    kind.onActivated()
    this.admit(activation)
    return activation
  }

  private refusalOf({ count, declared: { handlers, maxActive, name } }: Kind): Obstacle | undefined {
    const { site, site: { system: { node } } } = this
    if (handlers === undefined) {
      site.warn(name, `${node} has no type ${JSON.stringify(name)} in its list, so its messages here are dead letters`)
      return terminated
    }
    if (count < maxActive) return undefined
    site.warn(
      name,
      `${node} has ${count} actors of ${name}, which is its maxActive. Messages for others are dead letters`
    )
    return overflow
  }

  private listOf(kind: Kind): Children<Cell> {
    return this.lists.getOrInsertComputed(kind, () => {
      const list = new Cells()
      kind.lists.add(list)
      this.site.system.forests.add(list)
      leases.set(list, this.fence)
      return list
    })
  }

  admit(activation: Activation): void {
    if (this.isBlocked(activation)) return void this.waiting.add(activation)
    this.site.enqueue(() => {
      this.landlord.checkLease()
      activation.start()
    })
  }

  private isBlocked({ hash }: Activation): boolean {
    for (const remains of this.predecessors.values()) if (remains?.hashes.has(hash) !== false) return true
    return false
  }

  onEnded(activation: Activation): void {
    // a sender that learns of this end may begin the next activation at once
    activation.cell.siblings.remove(activation.cell)
    this.waiting.delete(activation)
    activation.kind.count--
    this.size--
    if (activation.kind.declared.isSingleton) this.landlord.onSingletonEnded(activation.kind)
    if (!this.isAccepting && 2 * this.size <= this.reportedSize) this.report()
  }

  private report(): void {
    this.reportedSize = this.size
    if (this.isOver) {
      for (const [kind, list] of this.lists) {
        kind.lists.delete(list)
        this.site.system.forests.delete(list)
      }
    }
    this.landlord.onProgress(this)
  }

  // ---- predecessors

  /** Opens it, once its lease is in the store. `holders` are all that may still run its ids. */
  open(holders: Iterable<string>): void {
    this.phase = "open"
    for (const holder of holders) this.predecessors.set(holder, undefined)
    this.query()
    for (const node of this.senders) this.send(node, "Opened")
  }

  private query(): void {
    for (const holder of this.predecessors.keys()) this.send(nodeOf(holder), "Query")
  }

  /** `remains` is undefined if the holder has no lease any more. */
  onRemains(holder: string, remains: Remains | undefined): void {
    if (!this.predecessors.has(holder)) return
    if (remains === undefined || remains.hashes.size === 0) this.predecessors.delete(holder)
    else this.predecessors.set(holder, remains)

    for (const activation of this.waiting) {
      if (this.isBlocked(activation)) continue
      this.waiting.delete(activation)
      this.admit(activation)
    }
  }

  // ---- senders

  onOpen(from: NodeId): void {
    if (this.site.isLast && from !== this.site.system.node) return
    if (this.phase === "pending" || this.phase === "open") this.senders.add(from)
    if (this.phase !== "pending") this.send(from, this.phase === "open" ? "Opened" : "Close")
  }

  /** A sender that was forgotten without a connection may not have noticed that. */
  onMessage(from: NodeId): void {
    this.senders.add(from)
  }

  onClosed(from: NodeId): void {
    this.senders.delete(from)
    if (this.phase === "closing" && this.senders.size === 0) this.seal()
  }

  forgetAbsentSenders(): void {
    for (const node of this.senders) if (!this.site.reaches(node)) this.onClosed(node)
  }

  /** Asks the other nodes to send no more. Returns whether one has yet to confirm that. */
  dismissOthers(): boolean {
    this.forgetAbsentSenders()
    const others = [...this.senders].filter((node) => node !== this.site.system.node)
    for (const node of others) this.send(node, "Close")
    return others.length > 0
  }

  /** Begins the handover, because the partition has a later epoch. */
  close(): void {
    if (this.phase === "pending") return this.lose(-Infinity)
    if (this.phase !== "open") return
    this.phase = "closing"
    this.closingSince = this.site.system.now()
    this.site.onWait()
    this.askSenders()
  }

  private askSenders(): void {
    this.forgetAbsentSenders()
    for (const node of this.senders) this.send(node, "Close")
    if (this.phase === "closing" && this.senders.size === 0) this.seal()
  }

  private seal(): void {
    this.phase = "sealed"
    for (const activation of this.activations) this.site.enqueue(() => activation.retire())
    this.report()
  }

  /** Ends all activations. Their `stopping` may run until `cutoff`. */
  lose(cutoff: number): void {
    const { site } = this
    this.fence.freeze()
    this.phase = "lost"
    this.lostCutoff = Math.min(cutoff, this.lostCutoff)
    this.predecessors.clear()
    for (const node of this.senders) this.send(node, "Close")
    for (const activation of this.activations) activation.abort()

    const cutOff = (): void => {
      // a timer may be a little early, and a `stopping` that began after it would never be interrupted
      this.lostCutoff = -Infinity
      for (const activation of this.activations) activation.cutOff()
    }
    if (cutoff <= site.system.now()) cutOff()
    else site.after(cutoff - site.system.now(), cutOff)
    this.report()
  }

  tick(): void {
    const { site } = this
    this.query()
    if (this.phase !== "closing") return
    if (site.system.now() - this.closingSince >= site.lostAfter) this.seal()
    else this.askSenders()
  }

  private send(to: NodeId, _tag: "Opened" | "Close" | "Query"): void {
    this.site.send(to, { _tag, partition: this.partition, epoch: this.epoch })
  }
}
