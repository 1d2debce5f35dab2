/**
 * The endpoints of one process, and their inbound queues. Deliveries are asynchronous, ordered and limited, and stop
 * while an endpoint is paused. One turn delivers at most `turnSize` messages to all endpoints together and then returns
 * to the event loop, so that a busy pair of nodes cannot delay timers.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { JoinOptions } from "../types.js"
import type { Ledger } from "./counters.js"

const turnSize = 1_024

export interface Inbox {
  readonly options: JoinOptions<unknown>
  readonly queue: Array<{ readonly from: NodeId; readonly message: unknown }>
  head: number
  isPaused: boolean
  isOpen: boolean
  /** The senders that wait until the queue is empty. */
  readonly drains: Set<() => void>
}

export const makeInbox = (options: JoinOptions<unknown>): Inbox => ({
  options,
  queue: [],
  head: 0,
  isPaused: false,
  isOpen: true,
  drains: new Set()
})

/** Calls each function once, and removes it. It may add itself again. */
export const callAll = (waiting: Set<() => void>): void => {
  if (waiting.size === 0) return
  const all = [...waiting]
  waiting.clear()
  for (const call of all) call()
}

/** Gives a message to the receiver. An exception of the receiver does not stop the inbox. */
export const receive = (inbox: Inbox, from: NodeId, message: unknown, ledger: Ledger): void => {
  ledger.received++
  try {
    inbox.options.receive(from, message)
  } catch (error) {
    ledger.refuse(inbox.options.node, "receiver-failed", String(error))
  }
}

export class Deliveries {
  private readonly ready: Array<Inbox> = []
  private isArmed = false
  /** The number of messages that were delivered after the last macrotask. */
  private spent = 0

  constructor(
    private readonly ledger: Ledger,
    private readonly capacity: number,
    private readonly schedule: ((turn: () => void) => void) | undefined
  ) {}

  /** Returns false if the queue is full, and the message was dropped. */
  offer(inbox: Inbox, from: NodeId, message: unknown, capacity = this.capacity): boolean {
    if (inbox.queue.length - inbox.head >= capacity) {
      this.ledger.drop("buffer-full")
      return false
    }
    inbox.queue.push({ from, message })
    if (!inbox.isPaused && inbox.queue.length - inbox.head === 1) this.enqueue(inbox)
    return true
  }

  /** `Endpoint.isBusy`. Half of the queue remains for messages that cannot wait. */
  isBusy(inbox: Inbox, onDrain: () => void): boolean {
    if (inbox.queue.length - inbox.head < this.capacity / 2) return false
    inbox.drains.add(onDrain)
    return true
  }

  resume(inbox: Inbox): void {
    if (!inbox.isPaused) return
    inbox.isPaused = false
    if (inbox.queue.length > inbox.head && !this.ready.includes(inbox)) this.enqueue(inbox)
  }

  private enqueue(inbox: Inbox): void {
    this.ready.push(inbox)
    this.arm()
  }

  private arm(): void {
    if (this.isArmed) return
    this.isArmed = true
    if (this.schedule !== undefined) this.schedule(this.turn)
    else if (this.spent < turnSize) queueMicrotask(this.turn)
    else setImmediate(this.turn)
  }

  private readonly turn = (): void => {
    this.isArmed = false
    if (this.spent === 0) setImmediate(this.refill)
    let budget = turnSize - this.spent
    if (budget <= 0) budget = turnSize
    for (let inbox = this.ready[0]; inbox !== undefined && budget > 0; inbox = this.ready[0]) {
      budget -= this.drain(inbox, budget)
      this.ready.shift()
      if (inbox.isOpen && !inbox.isPaused && inbox.queue.length > inbox.head) this.ready.push(inbox)
      else if (inbox.queue.length === 0) callAll(inbox.drains)
    }
    this.spent = turnSize - budget
    if (this.ready.length > 0) this.arm()
  }

  private readonly refill = (): void => {
    this.spent = 0
  }

  private drain(inbox: Inbox, budget: number): number {
    const present = Math.min(budget, inbox.queue.length - inbox.head)
    let n = 0
    for (; n < present && inbox.isOpen && !inbox.isPaused; n++) {
      const { from, message } = inbox.queue[inbox.head++]!
      receive(inbox, from, message, this.ledger)
    }
    if (inbox.head === inbox.queue.length || inbox.head > turnSize) {
      inbox.queue.splice(0, inbox.head)
      inbox.head = 0
    }
    return n
  }
}
