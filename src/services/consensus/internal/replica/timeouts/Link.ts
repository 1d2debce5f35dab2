/**
 * What a node knows of the traffic to and from one peer (`Backoff.ts`).
 *
 * @internal
 */
import { type Payload, payloadBytesOf, replyListeners, slowestRate } from "../algorithms/payload.js"

/** The entries, results and parts of snapshots that may be queued between this node and a peer. */
export class Link {
  heardAt: number | undefined
  /** The first message that the peer has not answered. */
  asked: { readonly at: number; readonly term: number } | undefined
  /** The bytes before a position, which is a log index or a beat, and those after it. */
  private earlier = { bytes: 0, position: 0 }
  private laterBytes = 0
  private silence = { bytes: 0, until: -Infinity }
  /** The answers to the beats up to this one are late because of an outage. */
  outageBeat = 0

  get bytes(): number {
    return this.earlier.bytes + this.laterBytes
  }

  sent(message: Pick<Payload, "_tag" | "reply">): void {
    if (message.reply === undefined) this.count(payloadBytesOf(message))
    else replyListeners.set(message.reply, this.count)
  }

  /** Takes the bytes of a message to or from the peer. */
  readonly count = (bytes: number): void => {
    this.laterBytes += bytes
  }

  /**
   * Takes a message of a peer that sends all the time. Returns true if its last silence was an outage: the message that ended it
   * is too small to explain it, or as many bytes have followed at once.
   */
  endsOutage(now: number, bytes: number, shortestMillis: number): boolean {
    const millis = now - (this.heardAt ?? now)
    this.heardAt = now
    if (millis > shortestMillis) {
      this.silence = { bytes, until: now + millis / 4 }
      return millis - bytes / slowestRate > shortestMillis
    }
    return now < this.silence.until && (this.silence.bytes -= bytes) < 0
  }

  /** Everything up to `position` has arrived in time. `latest` is the present position of this node. */
  passed(position: number, latest: number): void {
    if (position < this.earlier.position && this.earlier.position <= latest) return
    this.earlier = { bytes: this.laterBytes, position: latest }
    this.laterBytes = 0
  }
}
