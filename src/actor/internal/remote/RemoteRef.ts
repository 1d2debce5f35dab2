/**
 * A ref to an actor on another node, or to a terminated actor of this node. It has the members of `Cell` that
 * `ActorRef`, `Self` and the runtime use, so that they can treat both alike.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"
import type { NodeId } from "../../../core/NodeId.js"
import type { DeadLetterReason } from "../../DeadLetters.js"
import type { Address, Reason } from "../../DeathWatch.js"
import type { Cell, System } from "../Cell.js"
import type { Ask, Watcher } from "../Envelope.js"
import { endAsk } from "../MailboxSlowPath.js"
import { GATED } from "../Status.js"
import { type Tagged, TypeId, type Verdict } from "../types.js"
import { textOf } from "./addressCodec.js"
import type { Payload, Stop } from "./frames.js"
import { write, type Written } from "./messageCodec.js"

/** The connection to the actor system of another node, as a ref uses it. `Peer` implements it. */
export interface RemoteNode {
  /** Whether a frame could be sent at this moment. */
  readonly isReachable: boolean
  sendPayload(message: Tagged, frame: Payload): void
  ask(address: Address, ask: Ask, message: Written): void
  watch(address: Address, watcher: Watcher, stop: Stop): void
  unwatch(watcher: Watcher): boolean
}

export interface RemoteNodes {
  peer(node: NodeId): RemoteNode | undefined
}

export interface RemoteSystem extends System {
  /** The connection to the actors of other nodes, if there is a network. */
  readonly remote: RemoteNodes | undefined
}

type LikeCell = Pick<
  Cell,
  "address" | "system" | "tell" | "offer" | "ask" | "status" | "extras" | "asking" | "terminated"
>

/**
 * Why a message cannot be sent: the reason of the dead letter, the reason for the asker, and the result of
 * `unsafeTell`.
 */
class Obstacle {
  constructor(readonly deadLetterReason: DeadLetterReason, readonly reason: Reason, readonly verdict: Verdict) {}
}
const ended = new Obstacle("terminated", { _tag: "NotFound" }, "terminated")
const unreachable = new Obstacle("unreachable", { _tag: "NodeLost" }, "dropped")

export class RemoteRef implements LikeCell, Equal.Equal {
  readonly status = GATED
  readonly extras = undefined
  readonly asking = undefined
  readonly terminated = undefined
  readonly watchers = {
    add: (watcher: Watcher): void => this.watch(watcher, "no"),
    delete: (watcher: Watcher): boolean => this.peer?.unwatch(watcher) ?? false
  }

  constructor(readonly system: RemoteSystem, readonly address: Address) {}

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
    const written = this.write(message)
    if (written instanceof Obstacle) return written.verdict
    const { incarnation, path } = this.address
    this.peer?.sendPayload(message, { _tag: "Tell", path, incarnation, message: written })
    return "enqueued"
  }

  offer(message: Tagged): undefined {
    this.tell(message)
  }

  ask(ask: Ask): void {
    const written = this.write(ask.message)
    if (written instanceof Obstacle) return endAsk(ask, written.reason)
    if (ask.deadline < Number.POSITIVE_INFINITY) ask.deadlines.add(ask)
    this.peer?.ask(this.address, ask, written)
  }

  stop(millis: number | undefined): Effect.Effect<void> {
    return Effect.async<void>((resume) => this.watch(() => resume(Effect.void), millis ?? "own"))
  }

  private watch(watcher: Watcher, stop: Stop): void {
    const { address, peer } = this
    if (peer !== undefined) peer.watch(address, watcher, stop)
    else watcher({ address, reason: this.isOwn ? ended.reason : unreachable.reason })
  }

  get isReachable(): boolean {
    return this.peer?.isReachable === true
  }

  get isOwn(): boolean {
    return this.address.node === this.system.node
  }

  /** Undefined for this node itself, and if there is no network. */
  private get peer(): RemoteNode | undefined {
    return this.isOwn ? undefined : this.system.remote?.peer(this.address.node)
  }

  private write(message: Tagged): Written | Obstacle {
    const obstacle = this.isOwn ? ended : this.peer?.isReachable === true ? undefined : unreachable
    const written = obstacle ?? attempt(message)
    if (written instanceof Obstacle) this.system.deadLetter(this, message, written.deadLetterReason)
    return written
  }
}

const attempt = (message: Tagged): Written | Obstacle => {
  try {
    return write(message)
  } catch (error) {
    return new Obstacle("undecodable", { _tag: "Failed", cause: Cause.die(error) }, "dropped")
  }
}
