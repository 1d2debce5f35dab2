/**
 * A ref to an actor on another node, or to a terminated actor of this node. It has the members of `Cell` that
 * `ActorRef`, `Self` and the runtime use, so that they can treat both alike.
 */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Address } from "../../DeathWatch.js"
import type { Cell, System } from "../Cell.js"
import type { Ask, Watcher } from "../Envelope.js"
import { GATED } from "../Status.js"
import { type Tagged, TypeId, type Verdict } from "../types.js"
import { textOf } from "./addressCodec.js"
import type { Stop } from "./frames.js"
import type { Sealed } from "./messageCodec.js"
import { type Addressee, type Obstacle, terminated, unreachable } from "./Obstacle.js"

/** Passes on what a third node sends to the actors of another one. `Transit` implements it. */
export interface Passage {
  /** Whether something waits for the link. */
  readonly isHolding: boolean
  /** Passes on messages that were sent with credit. `settle` returns it. */
  offer(to: Addressee, messages: ReadonlyArray<Sealed>, settle: () => void): void
  /** Passes on an ask, or a message that was sent without credit. */
  deliver(to: Addressee, entry: Tagged): void
  /** Calls a function when all that was passed on before has left, or was lost with the session. */
  inTurn(step: (isLost: boolean) => void): void
  /** Returns the credit of publishers if the node is given up. Returns whether some still wait for theirs. */
  release(): boolean
}

/** The connection to the actor system of another node, as a ref uses it. `Peer` implements it. */
export interface RemoteNode {
  /** Whether a frame could be sent at this moment, and the node is not suspected. */
  readonly isResponsive: boolean
  /** Whether the session has lost its connection, which may return. */
  readonly isInterrupted: boolean
  readonly transit: Passage
  tell(to: Addressee, message: Tagged): Verdict
  offer(to: Addressee, message: Tagged): Effect.Effect<void> | undefined
  ask(to: Addressee, ask: Ask): void
  watch(address: Address, watcher: Watcher, stop: Stop): void
  unwatch(watcher: Watcher): boolean
}

export interface RemoteNodes {
  /** Returns the connection that leads to a node. For a thread and from a thread, it ends at another node. */
  peer(node: NodeId): RemoteNode | undefined
  /** Returns the nodes with which this one is in contact. A thread knows none. */
  nodes?(): Iterable<NodeId>
}

export interface RemoteSystem extends System {
  /** The connection to the actors of other nodes, if there is a network. */
  readonly remote: RemoteNodes | undefined
}

type LikeCell = Pick<
  Cell,
  "address" | "system" | "tell" | "offer" | "ask" | "status" | "extras" | "asking" | "terminated"
>

export class RemoteRef implements LikeCell, Equal.Equal {
  readonly status = GATED
  readonly extras = undefined
  readonly asking = undefined
  readonly terminated = undefined
  readonly watchers = {
    add: (watcher: Watcher): void => this.watch(watcher, "no"),
    delete: (watcher: Watcher): boolean => this.peer?.unwatch(watcher) ?? false
  }

  private subscriber: RemoteRef | undefined = undefined

  constructor(readonly system: RemoteSystem, readonly address: Address, readonly isSubscriber = false) {}

  /** The ref by which topics and broadcasts send to this actor. */
  get asSubscriber(): RemoteRef {
    return this.isSubscriber ? this : this.subscriber ??= new RemoteRef(this.system, this.address, true)
  }

  get [TypeId](): (message: never) => void {
    return () => {}
  }

  /** Two decoded refs are equal if they refer to the same actor. */
  [Equal.symbol](that: unknown): boolean {
    return that instanceof RemoteRef && textOf(this.address) === textOf(that.address)
  }

  [Hash.symbol](): number {
    return Hash.string(textOf(this.address))
  }

  tell(message: Tagged): Verdict {
    return this.peer?.tell(this, message) ?? this.obstacle.dropTell(this.system, this, message)
  }

  offer(message: Tagged): Effect.Effect<void> | undefined {
    const { peer } = this
    return peer === undefined ? void this.tell(message) : peer.offer(this, message)
  }

  ask(ask: Ask): void {
    const { peer } = this
    if (peer === undefined) this.obstacle.dropAsk(this.system, this, ask)
    else peer.ask(this, ask)
  }

  stop(millis: number | undefined): Effect.Effect<void> {
    return Microtask.callback<void>((resume) => this.watch(() => resume(Effect.void), millis ?? "own"))
  }

  watch(watcher: Watcher, stop: Stop): void {
    const { address, peer } = this
    if (peer !== undefined) peer.watch(address, watcher, stop)
    else watcher({ address, reason: this.obstacle.reason })
  }

  get isReachable(): boolean {
    return this.peer?.isResponsive === true
  }

  get isInterrupted(): boolean {
    return this.peer?.isInterrupted === true
  }

  /** Undefined if no connection leads to the actor. */
  get transit(): Passage | undefined {
    return this.peer?.transit
  }

  get isOwn(): boolean {
    return this.address.node === this.system.node
  }

  /** Undefined for this node itself, and if there is no network. */
  private get peer(): RemoteNode | undefined {
    return this.isOwn ? undefined : this.system.remote?.peer(this.address.node)
  }

  /** Why nothing can be sent without a peer. */
  private get obstacle(): Obstacle {
    return this.isOwn ? terminated : unreachable
  }
}
