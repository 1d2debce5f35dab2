/**
 * Counts the bytes that a gateway holds for its clients: requests that are arriving, and answers that are not read yet.
 *
 * To refuse new requests at the limit would let one stalled client shut all others out. So the gateway makes room
 * instead, and drops connections of the users who hold the most. Their clients can repeat everything that is lost.
 */
import { addCount } from "../../../actors/internal/runtime/counts.js"

export const tooMuch = "the gateway holds too much for its clients (maxTransitBytes)"

/** The most that waits for one connection. */
export const maxUnreadBytes = 32 * 1_048_576

/** What a waiting HTTP request takes, with its head and its fiber. */
export const requestBytes = 32_768

export interface Holder {
  /** Undefined before authentication. All such holders count as one user. */
  readonly user: string | undefined
  /** Drops the connection. It must give all its bytes back before it returns. */
  readonly evict: () => void
}

export class Holdings {
  bytes = 0
  /** The holder that has waited longest comes first. */
  private readonly sizes = new Map<Holder, number>()
  private readonly sharers = new Map<object, number>()

  constructor(private readonly maxBytes: number) {}

  /**
   * Counts more bytes for a holder, which may be evicted before this returns. A text that many holders wait for, such as
   * a view, is in memory once, and so counts once for each `shared`.
   */
  take(holder: Holder, bytes: number, shared?: object): void {
    this.add(holder, bytes, 1, shared)
    if (this.bytes > this.maxBytes) this.makeRoom()
  }

  release(holder: Holder, bytes: number, shared?: object): void {
    this.add(holder, bytes, -1, shared)
  }

  private add(holder: Holder, bytes: number, sign: 1 | -1, shared: object | undefined): void {
    if (bytes === 0) return
    addCount(this.sizes, holder, sign * bytes)
    const isOnly = shared === undefined || addCount(this.sharers, shared, sign) === Math.max(sign, 0)
    if (isOnly) this.bytes += sign * bytes
  }

  /** Frees an eighth at once, so that it seldom has to sort. The last holder stays, so that any one message can pass. */
  private makeRoom(): void {
    const totals = new Map<string | undefined, number>()
    for (const [{ user }, bytes] of this.sizes) addCount(totals, user, bytes)
    for (const holder of [...this.sizes.keys()].toSorted((a, b) => totals.get(b.user)! - totals.get(a.user)!)) {
      if (this.bytes <= this.maxBytes * 7 / 8 || this.sizes.size <= 1) return
      holder.evict()
    }
  }
}
