/**
 * The sends that have failed at one partition, and wait in the outboxes of their senders. A sender repeats such a send about
 * once a second, and its handler must not run each time. Only the owner remembers this, so the next owner tries at once.
 */
import { PerEpoch } from "../partition/PerEpoch.js"

export interface Backoff {
  /** Names the sender and the receiver. */
  readonly pair: string
  readonly failures: number
  /** The monotonic time of the next attempt. */
  readonly until: number
  /** Why the send is declined before that. */
  readonly detail: string
}

const maxSends = 10_000
/** A send that has not come again for this long was discarded. */
const forgetMillis = 600_000

class Backoffs {
  /** By the identity of the send. The one that has come last is the last. */
  private readonly all = new Map<string, Backoff>()
  private readonly pairs = new Set<string>()

  get isEmpty(): boolean {
    return this.all.size + this.pairs.size === 0
  }

  /** True if a send between these two actors has failed, so that the later ones cannot run. */
  holds(pair: string): boolean {
    return this.pairs.has(pair)
  }

  /** Call it when a send of this pair begins: the failed one, or the next after that was discarded. */
  release(pair: string): void {
    this.pairs.delete(pair)
  }

  take(name: string): Backoff | undefined {
    const backoff = this.all.get(name)
    this.all.delete(name)
    return backoff
  }

  put(name: string, backoff: Backoff, now: number): void {
    for (const [other, { pair, until }] of this.all) {
      if (this.all.size < maxSends && now < until + forgetMillis) break
      this.all.delete(other)
      this.release(pair)
    }
    this.all.set(name, backoff)
    this.pairs.add(backoff.pair)
  }
}

export const backoffs = new PerEpoch(() => new Backoffs())
