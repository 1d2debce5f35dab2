/**
 * What a node knows of one peer during one lifetime.
 *
 * @internal
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Answer, Question } from "./formats.js"
import type { Description } from "./rules.js"

/** Maximum number of messages that wait in one direction. A further one displaces the oldest. */
const maxHeld = 1_024

export const firstPauseMillis = 25
const longestPauseMillis = 1_000

export class Link<M> {
  /**
   * `undecided`: the peer has a history, and this node cannot tell yet whether it is that of its cluster.
   * `provisional`: the peer has no objection, and no mark of this lifetime yet.
   */
  status: "unknown" | "undecided" | "provisional" | "confirmed" | "foreign" = "unknown"
  /** Whether the messages of the protocol pass. */
  isOpen = false
  /** From the last answer. */
  peer: Description | undefined
  /** Only an answer to this round counts. */
  round = 0
  /** The time of the next question. Infinite if this round has its answer. */
  askAt = 0
  private pauseMillis = firstPauseMillis
  /** The lifetime and the length of the history in the peer's last question. */
  heard: string | undefined
  /** What has arrived since the last batch. */
  question: Question | undefined
  answer: Answer | undefined
  /** An answer that waits until a version of the identity is durable. */
  reply: Pick<Answer, "isProvisional" | "lifetime" | "mark" | "round"> & { readonly version: number } | undefined
  /** The last position that was sent. */
  told = 0
  readonly incoming: Array<M> = []
  readonly outgoing: Array<M> = []

  constructor(readonly node: NodeId) {}

  hold(queue: Array<M>, message: M): void {
    if (this.status !== "foreign" && queue.push(message) > maxHeld) queue.shift()
  }

  askAgain(): void {
    this.askAt = 0
    this.pauseMillis = firstPauseMillis
  }

  newRound(): void {
    this.round++
    this.askAgain()
  }

  asked(now: number): void {
    this.askAt = now + this.pauseMillis
    this.pauseMillis = Math.min(longestPauseMillis, Math.ceil(1.5 * this.pauseMillis))
  }

  close(status: this["status"]): void {
    this.status = status
    this.isOpen = false
  }

  discard(): void {
    this.incoming.length = this.outgoing.length = 0
  }
}
