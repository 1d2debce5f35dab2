/**
 * Moves the updates of one subscription to its link. It has a fiber only while it reads from the actor or checks access.
 * An idle pump is an entry in its feed, and one that keeps up with the events writes them without any Effect.
 */
import * as Effect from "effect/Effect"
import { type AnyFiber, fork, type References } from "../../../../actor/internal/fiber.js"
import * as AsyncContext from "../../../../fibers/AsyncContext.js"
import { interrupt } from "../../../../fibers/resumption.js"
import type { Update } from "../feeds/types.js"
import type { Follower } from "../server/Follower.js"
import type { Failure } from "../server/types.js"
import { type Frame, lengthOf, type Link, type Writer } from "./Link.js"

/** The connection to which a pump writes. */
export interface Peer {
  readonly link: Link
  /** Those of the client's request, for the fibers that serve it. */
  readonly references: References
  /** A pump pauses while this many characters are not acknowledged. */
  readonly window: number
  send(frame: Frame): void
}

/** Gives the updates of one pump their form, and hears of its end. */
export interface Sink {
  frameOf(updates: ReadonlyArray<Update>): Frame
  /** The pump has stopped, with a failure unless somebody has asked it to. */
  onEnd(failure: Failure | undefined): void
}

/** The interval at which `Pumps.sweep` must run. */
export const sweepMillis = 2_000

/** Updates that would wait behind more than this are dropped, and read again later. */
const maxKeptBytes = 1_048_576

/** An event for many clients leaves in several turns of the event loop, so that calls and heartbeats pass in between. */
const pumpsPerTurn = 512

export class Pump implements Writer {
  /** True once it has sent an update, or has found that none is due. */
  hasBegun = false
  private isReading = false
  private isReviewing = false
  private isConfirming = false
  private isStopped = false
  private unacknowledged = 0
  private fibers: Set<AnyFiber> | undefined = undefined

  constructor(
    private readonly pumps: Pumps,
    private readonly follower: Follower,
    private readonly peer: Peer,
    private readonly sink: Sink
  ) {
    pumps.all.add(this)
    peer.link.writers.add(this)
    follower.doubt.onRaise = this.wake
    this.review()
    this.wake()
  }

  readonly wake = (): void => this.pumps.schedule(this)

  acknowledge(length: number): void {
    const wasFull = this.unacknowledged >= this.peer.window
    this.unacknowledged = Math.max(0, this.unacknowledged - length)
    if (wasFull) this.wake()
  }

  stop(failure?: Failure): void {
    if (this.isStopped) return
    const { starved, writers } = this.peer.link
    this.isStopped = true
    this.pumps.all.delete(this)
    writers.delete(this)
    if (starved.includes(this)) starved.splice(starved.indexOf(this), 1)
    this.follower.feed.unlisten(this.wake)
    this.fibers?.forEach(interrupt)
    this.sink.onEnd(failure)
  }

  /** Writes updates until the client has all of them, or has no room. */
  advance(): void {
    if (this.peer.link.isClosed) this.stop()
    else if (this.follower.isInDoubt) this.confirm()
    else this.write()
  }

  sweep(): void {
    const { link } = this.peer
    this.review()
    // a read can wait through a pause of its actor, so it keeps the turn only until the next sweep
    if (link.writers.values().next().value === this) link.wakeStarved()
  }

  private write(): void {
    const { follower, peer: { link, window } } = this
    if (this.isReading || link.starved.includes(this)) return
    while (!this.isStopped && !link.isBehind && this.unacknowledged < window) {
      const updates = follower.poll()
      if (updates === undefined) return this.read()
      this.hasBegun ||= follower.feed.revision !== undefined
      if (updates.length === 0) return follower.feed.listen(this.wake)
      this.offer(updates)
    }
  }

  private read(): void {
    this.isReading = true
    this.run(this.follower.next(), (updates) => {
      this.isReading = false
      if (updates.length > 0 && !this.follower.maySend(updates[0]!)) this.follower.rewind(updates[0]!)
      else if (updates.length > 0) this.offer(updates)
      this.peer.link.wakeStarved()
      this.wake()
    })
  }

  private offer(updates: ReadonlyArray<Update>): void {
    const { peer, peer: { link }, sink } = this
    const frame = sink.frameOf(updates)
    const length = lengthOf(frame)
    if (link.isBehind && link.queuedBytes + length > maxKeptBytes) {
      this.follower.rewind(updates[0]!)
      link.starved.push(this)
    } else {
      this.hasBegun = true
      this.unacknowledged += length
      peer.send(frame)
    }
  }

  /** Checks access after a doubt. The pump sends nothing meanwhile, and all doubts of that time share the next check. */
  private confirm(): void {
    if (this.isConfirming || this.isStopped) return
    this.isConfirming = true
    this.run(this.follower.confirm(), () => {
      this.isConfirming = false
      // the next doubt may have been raised already
      this.write()
      this.wake()
    })
  }

  /** Starts the next check of access shortly before it is due. */
  private review(): void {
    if (this.isReviewing || this.follower.dueAt > this.pumps.now() + 2 * sweepMillis) return
    this.isReviewing = true
    this.run(this.follower.review(), () => {
      this.isReviewing = false
      this.review()
      this.wake()
    })
  }

  private run<A>(task: Effect.Effect<A, Failure>, onSuccess: (value: A) => void): void {
    const fiber = fork(
      this.peer.references,
      Effect.match(task, {
        onSuccess: (value) => this.isStopped || onSuccess(value),
        onFailure: (failure) => this.stop(failure)
      })
    )
    ;(this.fibers ??= new Set()).add(fiber)
    fiber.addObserver((exit) => {
      this.fibers?.delete(fiber)
      if (this.fibers?.size === 0) this.fibers = undefined
      // a stream must not fall silent while its client believes it to be current
      if (exit._tag === "Failure" && !this.isStopped) this.peer.link.close(1011, "a stream was interrupted")
    })
  }
}

/** The pumps of a gateway. */
export class Pumps {
  readonly all = new Set<Pump>()
  private readonly due = new Set<Pump>()
  private isScheduled = false

  constructor(readonly now: () => number) {}

  schedule(pump: Pump): void {
    this.due.add(pump)
    if (!this.isScheduled) this.scheduleTurn()
  }

  sweep(): void {
    for (const pump of this.all) pump.sweep()
  }

  private scheduleTurn(): void {
    this.isScheduled = this.due.size > 0
    if (this.isScheduled) AsyncContext.scheduleOutside(setImmediate, () => this.turn())
  }

  private turn(): void {
    let left = pumpsPerTurn
    for (const pump of this.due) {
      this.due.delete(pump)
      pump.advance()
      if (--left === 0) break
    }
    this.scheduleTurn()
  }
}
