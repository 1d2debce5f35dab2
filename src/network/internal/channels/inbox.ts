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
}

export const makeInbox = (options: JoinOptions<unknown>): Inbox => ({
  options,
  queue: [],
  head: 0,
  isPaused: false,
  isOpen: true
})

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

  offer(inbox: Inbox, from: NodeId, message: unknown): void {
    if (inbox.queue.length - inbox.head >= this.capacity) return this.ledger.drop("buffer-full")
    inbox.queue.push({ from, message })
    if (!inbox.isPaused && inbox.queue.length - inbox.head === 1) this.enqueue(inbox)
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
