/**
 * The queue of ready actors. `synod bench actor --case ping-pong` measures it, with a batch of 512 and a slice of 4,096
 * messages.
 *
 * The budget belongs to a turn of the event loop, not to one call of `drain`. Otherwise a chain of microtasks, such as
 * an actor that sends itself a message from an Effect, would begin each `drain` with a new slice, and no timer would
 * fire. The time limit belongs to the turn for the same reason.
 *
 * The number of messages between two readings of the clock follows from their duration. One reading costs as much as
 * two plain messages, but 64 slow messages are a long turn.
 */
import * as AsyncContext from "../../fibers/AsyncContext.js"
import type { Turns } from "../Dispatcher.js"
import { Ring } from "./Ring.js"

/** An entry of the queue: the cell of an actor that has messages. */
export interface Runnable {
  /** Returns the number of messages in the mailbox. */
  readonly waiting: () => number
  /** Synchronously handles up to `limit` messages and returns their number. Never throws. */
  readonly run: (limit: number) => number
  /** Ends the batch. Returns whether the actor has more messages. Never throws. */
  readonly endBatch: () => boolean
}

/**
 * The maximum number of messages between two readings of the clock. Also the number of Effects that may be waiting
 * before their fibers get a chance to continue.
 */
const chunk = 64

/** Settings with which a simulation can replace the dispatcher of each actor system. */
export interface ReplaceableTurns extends Turns {
  readonly makeLoop?: () => DispatchLoop
}

export class DispatchLoop {
  /** The number of messages that may still be handled in this turn of the event loop. */
  private budget: number
  /** The number of handler Effects that began in this `drain` and are waiting. Their fibers continue after it. */
  waits = 0
  private readonly ready = new Ring<Runnable>()
  private armed = false
  private refilling = false
  /** The time of the first `drain` in this turn. */
  private began: number | undefined = undefined
  /** The clock is read again when the budget reaches this value. */
  private checkAt: number
  /**
   * The number of messages between two readings of the clock. They take a small part of a turn, at the speed of the
   * last messages.
   */
  private stride = chunk
  /** The last reading of the clock. */
  private seen = 0

  constructor(private readonly turns: Turns) {
    this.budget = turns.slice
    this.checkAt = turns.slice - chunk
  }

  /** The number of ready actors. */
  get length(): number {
    return this.ready.length
  }

  /** Adds a cell to the queue. The caller must not add a cell that is already there. */
  schedule(cell: Runnable): void {
    this.ready.push(cell)
    if (this.armed === true) return // see the flags of `Cell`
    this.armed = true
    if (this.budget > 0) this.drainSoon()
    else this.refillLater()
  }

  /** One `drain` handles the messages of many requests, so it must not run in the async context of the first sender. */
  private drainSoon(): void {
    AsyncContext.scheduleOutside(this.soon, this.drain)
  }

  private readonly soon = (turn: () => void): void => this.turns.soon(turn)

  private readonly drain = (): void => {
    const { batch } = this.turns
    const began = this.began ??= this.seen = this.turns.now()
    if (this.waits > 0) this.look(began)
    this.waits = 0
    if (this.turns.first !== undefined) this.bringForward(this.turns.first)
    while (this.budget > 0 && this.waits < chunk) {
      const cell = this.ready.shift()
      if (cell === undefined) break
      const present = cell.waiting()
      if (present > 1) this.runBatch(cell, Math.min(batch, present), began)
      else {
        cell.run(1)
        this.spend(1, began) // a turn without a message also costs time
      }
      if (cell.endBatch()) this.ready.push(cell)
    }
    this.armed = this.ready.length > 0
    // waiting fibers continue first, so that their duration counts: 4,096 of them took 24 ms
    if (this.armed && this.budget > 0) this.drainSoon()
    else this.refillLater()
  }

  private bringForward(first: (ready: number) => number): void {
    let i = this.ready.length > 1 ? first(this.ready.length) : 0
    const cell = i === 0 ? undefined : this.ready.take(() => i-- === 0)
    if (cell !== undefined) this.ready.unshift(cell)
  }

  /**
   * Separate from `drain`, so that the loop over cells with one message each is small enough for V8 to compile as a
   * whole. This raised the ring benchmark from 22 to 25 M hops per CPU second.
   */
  private runBatch(cell: Runnable, quota: number, began: number): void {
    const before = this.budget
    do {
      const used = cell.run(Math.min(quota, this.stride))
      quota = used === 0 ? 0 : quota - used
      this.spend(used, began)
    } while (quota > 0 && this.budget > 0)
    if (this.budget === before) this.budget--
  }

  private spend(used: number, began: number): void {
    this.budget -= used
    if (this.budget <= this.checkAt) this.look(began)
  }

  private look(began: number): void {
    const { maxMillis, now } = this.turns
    const { seen } = this
    this.seen = now()
    if (this.seen - began > maxMillis) this.budget = 0
    this.stride = Math.max(1, Math.min(chunk, Math.floor(this.stride * maxMillis / (16 * (this.seen - seen)))))
    this.checkAt = this.budget - this.stride
  }

  private refillLater(): void {
    if (this.refilling) return
    this.refilling = true
    this.turns.later(this.onTurn)
  }

  private readonly onTurn = (): void => {
    this.refilling = false
    this.began = undefined
    this.budget = this.turns.slice
    this.checkAt = this.budget - this.stride
    // `drain` is not called directly: V8 inlined it here and, in one process of three, compiled it without its callees
    // (12 M instead of 17 M round trips)
    if (this.armed) this.drainSoon()
  }
}
