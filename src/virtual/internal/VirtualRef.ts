/**
 * A ref to a virtual actor. It has the members of `Cell` that `ActorRef`, `Self` and the runtime use. It keeps the
 * receiver of its last message for as long as the passage to the partition is open, so most messages cost no lookup.
 */
import type * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"
import type { Address } from "../../actor/DeathWatch.js"
import type { Cell } from "../../actor/internal/Cell.js"
import { Ask } from "../../actor/internal/Envelope.js"
import { printAsAddress } from "../../actor/internal/remote/addressCodec.js"
import { Obstacle } from "../../actor/internal/remote/Obstacle.js"
import { RemoteRef } from "../../actor/internal/remote/RemoteRef.js"
import { anyNode } from "../../actor/internal/remote/virtual.js"
import { GATED } from "../../actor/internal/Status.js"
import type { SystemImpl } from "../../actor/internal/SystemImpl.js"
import { type Tagged, TypeId, type Verdict } from "../../actor/internal/types.js"
import { type Activation, mayExceed } from "./Activation.js"
import { admits, drop, type Gate, type Passage } from "./Gate.js"
import type { Kind } from "./Kind.js"
import { laneOf } from "./paths.js"

/** A virtual actor never terminates, so nothing happens to its watchers. */
const noWatchers = { add: (): void => {}, delete: (): boolean => false }

/** The activation of an id at another node, in one epoch of its partition. */
class Target extends RemoteRef {
  private forTopics: Target | undefined = undefined

  constructor(private readonly ref: VirtualRef, private readonly passage: Passage, use?: "topics" | "stash") {
    const incarnation = laneOf(ref.hash, passage.epoch, use === "stash")
    super(ref.system, { node: passage.node, path: ref.path, incarnation }, use === "topics")
  }

  override get asSubscriber(): Target {
    return this.forTopics ??= new Target(this.ref, this.passage, "topics")
  }

  divert(message: Tagged): boolean {
    if (this.passage.isOpen) return false
    this.ref.push(message)
    return true
  }
}

export class VirtualRef implements Equal.Equal {
  private passage: Passage | undefined = undefined
  private activation: Activation | undefined = undefined
  private target: Target | undefined = undefined
  private subscriber: VirtualRef | undefined = undefined
  readonly status = GATED

  constructor(
    readonly system: SystemImpl,
    readonly kind: Kind,
    readonly path: string,
    readonly hash: number,
    private readonly gate: Gate
  ) {}

  get [TypeId](): (message: never) => void {
    return () => {}
  }

  get address(): Address {
    return { node: anyNode, path: this.path, incarnation: 0 }
  }

  get definition(): Cell["definition"] {
    return this.kind.definition
  }

  get options(): Cell["options"] {
    return this.kind.declared.options
  }

  get watchers(): typeof noWatchers {
    return noWatchers
  }

  /** The cell that gets its messages, if that is at this node. */
  get local(): Cell | undefined {
    const to = this.receiver()
    return to === undefined || to instanceof Target || to instanceof Obstacle ? undefined : to
  }

  /** The ref by which topics send to it. It shares the queue at the gate, and does not wait for a silent host. */
  get asSubscriber(): VirtualRef {
    return this.subscriber ??= Object.assign(Object.create(this), {
      tell: (message: Tagged) => this.tell(message),
      offer: (message: Tagged) => this.offer(message, "published")
    })
  }

  [Equal.symbol](that: unknown): boolean {
    return that instanceof VirtualRef && this.path === that.path
  }

  [Hash.symbol](): number {
    return this.hash
  }

  tell(message: Tagged): Verdict {
    const to = this.receiver()
    if (to === undefined) return this.gate.hold(this, message)
    return to instanceof Obstacle ? drop(this, message, to) : to.tell(message)
  }

  offer(message: Tagged, how?: "published"): Effect.Effect<void> | undefined {
    const to = this.receiver()
    if (to === undefined) return this.gate.offer(this, message)
    if (to instanceof Obstacle) return void drop(this, message, to)
    const wait = (how !== undefined && to instanceof Target ? to.asSubscriber : to).offer(message)
    return wait === undefined ? undefined : this.waitFor(wait, message)
  }

  ask(ask: Ask): void {
    const to = this.receiver()
    if (to === undefined) this.gate.hold(this, ask)
    else this.deliver(to, ask)
  }

  /** Sends a message whose sender must not wait, also beyond the capacity of the mailbox or the gate. */
  push(message: Tagged): void {
    const to = this.receiver()
    if (to === undefined) this.gate.add(this, message)
    else this.deliver(to, message)
  }

  /** Sends a message that an activation has stashed to the next one, which gets it before all others. */
  passOn(entry: Tagged): void {
    const passage = this.gate.openPassage()
    if (passage !== undefined && admits(passage, this)) this.release(passage, entry, true)
    else this.gate.add(this, entry).isStashed = true
  }

  /** Sends a message that has waited at the gate, while later ones still wait there. */
  release(passage: Passage, entry: Tagged, isStashed: boolean): void {
    const to = this.through(passage)
    if (!isStashed || to instanceof Obstacle) this.deliver(to, entry)
    else this.deliver(to instanceof Target ? new Target(this, passage, "stash") : this.activation!.stashInlet(), entry)
  }

  private receiver(): Cell | Target | Obstacle | undefined {
    const { activation, passage } = this
    if (activation !== undefined && passage!.isOpen && activation.phase !== "ended") {
      activation.isUsed = true
      return activation.cell
    }
    const open = this.gate.openPassage()
    return open !== undefined && (open === passage || admits(open, this)) ? this.through(open) : undefined
  }

  private through(passage: Passage): Cell | Target | Obstacle {
    const { tenure } = passage
    if (tenure === undefined && this.passage === passage) return this.target!
    this.passage = passage
    this.activation = undefined
    if (tenure === undefined) return this.target = new Target(this, passage)

    const found = tenure.activationOf(this.kind, this.path, this.hash)
    if (found instanceof Obstacle) return found
    this.activation = found
    return found.cell
  }

  private deliver(to: Cell | Target | Obstacle, entry: Tagged): void {
    if (to instanceof Obstacle) drop(this, entry, to)
    else if (entry instanceof Ask) {
      if (!(to instanceof Target)) entry.target = to
      to.ask(entry)
    } else if (to instanceof Target) this.gate.site.linkTo(to.address.node)!.tells.push(to, entry) // `Gate` has checked it
    else if (to.options.mailbox.overflow === "suspend") to.enqueue(entry)
    else to.tell(entry)
  }

  /** Returns the wait of a sender for room. */
  private waitFor(wait: Effect.Effect<void>, message: Tagged): Effect.Effect<void> | undefined {
    if (mayExceed()) return void this.push(message)
    if (this.activation !== undefined) this.activation.onLateTell = (late) => this.push(late)
    return wait
  }
}

printAsAddress(VirtualRef)
