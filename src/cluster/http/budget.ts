/** Limits the memory that the large bodies of all connections take together. */

/** A body of at most this size is always accepted. `maxInFlight` limits their number. */
const smallBytes = 65_536

/** A number of bytes that bodies take and give back. */
export class Budget {
  private used = 0

  constructor(readonly maxBytes: number) {}

  /** Whether a body of this size may take `more` bytes. */
  admits(size: number, more = size): boolean {
    return size <= smallBytes || this.used + more <= this.maxBytes
  }

  /** A negative number gives bytes back. */
  take(bytes: number): void {
    this.used += bytes
  }
}

/** The bodies of requests that are arriving. Like the memory, it belongs to the process. */
export const arriving = new Budget(256 * 1_048_576)

/** The bodies of responses that their clients have not read yet. */
export const leaving = new Budget(256 * 1_048_576)

const unread = "too many large answers wait for their clients"

/** Replaces the answer to a read while `leaving` is used up. */
export const unreadRefusal = {
  _tag: "Unavailable",
  executed: false,
  reason: "Overloaded",
  message: `${unread}; nothing was executed`
} as const

/** Replaces the answer to any other request. */
export const unreadOutcome = {
  _tag: "OutcomeUnknown",
  executed: "unknown",
  reason: "Overloaded",
  message: `${unread}; the request may have been executed`
} as const
