/**
 * When a client repeats a batch that has had no reply. With Raft and Multi-Paxos, the batch or its result may still be on a slow
 * link, where copies would pile up behind it. If that is likely, the client sends a read first. The read follows the batch on every
 * link, so its answer shows that the batch has arrived or is lost.
 *
 * @internal
 */
import { slowestRate } from "../algorithms/payload.js"
import type { Flight } from "./Flight.js"
import type { Port } from "./port.js"
import type { Patience } from "./timing.js"

/** From this number of unanswered bytes on, a link may be slow. */
const fewestBytes = 16_384

/** The longest response time is kept for this time. */
const memoryMillis = 30_000

/** The reply to a batch may follow that to the read, because it waits for a disk. */
const graceMillis = 60

export class Repeats<S, C, R> {
  private slowest = { millis: 0, until: -Infinity }

  constructor(private readonly port: Pick<Port<S, C, R>, "now" | "request">, private readonly patience: Patience) {}

  /** The first attempt of a batch was answered. A slow answer to a later one could be due to a loss. */
  answered(begun: number): void {
    const now = this.port.now()
    const millis = now - begun
    if (millis >= this.slowest.millis || now >= this.slowest.until) {
      this.slowest = { millis, until: now + memoryMillis + millis }
    }
  }

  /** Returns true if the batch must not be repeated yet, and has then set its next time. */
  postpones(flight: Flight<C, R>, all: ReadonlyArray<Flight<C, R>>, now: number): boolean {
    const bytes = all.reduce((sum, { batch }) => sum + batch.bytes.length, 0)
    const usual = now < this.slowest.until ? 2 * this.slowest.millis : 0
    // a follower that catches up answers no read, so the wait also ends by time
    const end = flight.sentAt + Math.max(usual, bytes < fewestBytes ? 0 : bytes / slowestRate)
    if (flight.unanswered === 0 || flight.isOverdue || now >= end) return false
    const { attempts } = flight
    flight.due = Math.min(end, now + this.patience.of(++flight.unanswered))
    this.port.request({ _tag: "Read" }, (reply) => {
      if (flight.attempts !== attempts || flight.isOverdue || flight.unanswered === 0) return
      flight.isOverdue = reply?._tag === "Readable" || reply?._tag === "Overloaded"
      flight.unanswered = 1
      flight.due = this.port.now() + graceMillis
    })
    return true
  }
}
