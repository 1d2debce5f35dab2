/**
 * Takes an idle PBFT cluster to its next checkpoint, while this member hides its state until then (`../outcomes/Guesses.ts`).
 * The members sign a checkpoint after a fixed number of requests, so it fills the rest with reads.
 *
 * @internal
 */
import type { Guess, Guesses } from "../outcomes/Guesses.js"

/** A read without an answer is repeated after this time. */
const retryMillis = 500

/** A wait that lasts this long is a problem of the node. */
const patienceMillis = 10_000

export interface Port {
  /** The last index that the node has executed. */
  readonly applied: () => number | undefined
  readonly now: () => number
  /** Orders a read. Calls `onAnswer` if the cluster has answered it. */
  readonly read: (onAnswer: () => void) => void
}

export class CheckpointDrive {
  private readAt = -Infinity
  private waiting: { readonly guess: Guess; readonly since: number } | undefined

  constructor(private readonly guesses: Guesses, private readonly port: Port) {}

  get hasWork(): boolean {
    return this.guesses.first !== undefined
  }

  get problem(): string | undefined {
    const { guesses: { first }, waiting } = this
    if (first === undefined || waiting?.guess !== first || this.port.now() - waiting.since < patienceMillis) {
      return undefined
    }
    return `this node does not know the Schemas under which the commands at log index ${first.index} were proposed, ` +
      "so it serves again when a checkpoint has confirmed or replaced its state. That needs 2f + 1 members with equal " +
      "states. If the wait lasts, start the members that are down, or start this node with the release that proposed them"
  }

  /** Call it when the node has executed entries, and from time to time while it `hasWork`. */
  advance(): void {
    const guess = this.guesses.first
    if (guess === undefined) return this.waiting = undefined
    const now = this.port.now()
    if (this.waiting?.guess !== guess) this.waiting = { guess, since: now }
    if ((this.port.applied() ?? Infinity) >= guess.until || now - this.readAt < retryMillis) return
    this.readAt = now
    this.port.read(() => {
      if (this.readAt !== now) return // it was repeated
      this.readAt = -Infinity
      this.advance()
    })
  }
}
