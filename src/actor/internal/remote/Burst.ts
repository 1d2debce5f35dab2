/**
 * Spreads a burst of watches over turns of the event loop. A handler may begin or end any number of watches, and each
 * takes a step of the session and a frame. After the first ones, requests wait here. Messages and answers wait behind
 * them, so that an actor is watched before it is told to end.
 */
import * as Effect from "effect/Effect"
import type { Request } from "../../../protocols/actor-session/Types.js"
import { Ring } from "../Ring.js"
import type { Host } from "./Link.js"
import type { Content } from "./wire.js"

/** The number of requests about watches that are performed together. */
const slice = 256

/** The connection to the other node (see `Peer`). */
interface Connection {
  readonly host: Host
  readonly isOpen: boolean
  /** Whether a session is open, or its handshake has begun. */
  readonly isAttended: boolean
  /** Gives a request to the session. */
  step(request: Request<Content>): void
  /** Called when no request waits any more. */
  onDrain(): void
}

const isAboutWatch = ({ _tag }: Request<Content>): boolean =>
  _tag === "Watch" || _tag === "Unwatch" || _tag === "Terminate"

export class Burst {
  private readonly waiting = new Ring<Request<Content>>()
  /** The number of requests about watches since other code last ran. */
  private count = 0
  private isScheduled = false

  constructor(private readonly peer: Connection) {}

  get isWaiting(): boolean {
    return this.waiting.length > 0
  }

  /** Returns whether the request has to wait. It is then performed later. */
  holds(request: Request<Content>): boolean {
    if (isAboutWatch(request)) {
      if (this.count++ === 0) this.peer.host.soon(this.reset)
      if (!this.isWaiting && (this.count <= slice || !this.peer.isAttended)) return false
    } else if (!this.isWaiting || !("data" in request)) return false
    this.waiting.push(request)
    this.schedule()
    return true
  }

  /** Continues in the next turn, if the session is open. */
  schedule(): void {
    if (this.isScheduled || !this.isWaiting || !this.peer.isOpen) return
    this.isScheduled = true
    const { system } = this.peer.host
    system.background(Effect.map(system.pace.nextTurn, this.advance))
  }

  /** Removes the waiting requests, and gives each to a function. */
  takeAll(take: (request: Request<Content>) => void): void {
    while (this.isWaiting) take(this.waiting.shift()!)
  }

  private readonly advance = (): void => {
    this.isScheduled = false
    for (let left = slice; left > 0 && this.isWaiting && this.peer.isOpen;) {
      const request = this.waiting.shift()!
      if (isAboutWatch(request)) left--
      this.peer.step(request)
    }
    if (this.isWaiting) this.schedule()
    else this.peer.onDrain()
  }

  private readonly reset = (): void => {
    this.count = 0
  }
}
