/**
 * Why the last transfer of a state to this node failed. The sender begins again at once, so the reason outlives the
 * attempt: the status has it until the node gets further.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { CatchUp } from "../../../ReplicaStatus.js"

/** The time after which the same reason is logged again. */
const repeatMillis = 60_000

export class TransferFailure {
  private failure: CatchUp | undefined
  private loggedAt = -Infinity
  private applied = 0

  constructor(private readonly warn: (text: string) => void, private readonly now: () => number) {}

  failed(from: NodeId, totalBytes: number, problem: string): void {
    if (problem !== this.failure?.problem || this.now() - this.loggedAt >= repeatMillis) {
      this.loggedAt = this.now()
      this.warn(`cannot receive the state of ${from}, and continues to try: ${problem}`)
    }
    this.failure = { from, bytes: 0, pages: 0, totalBytes, problem }
  }

  /** A state was installed. */
  end(): void {
    this.failure = undefined
  }

  /** Called with the index that the node has applied. */
  see(applied: number): void {
    if (applied > this.applied) this.failure = undefined
    this.applied = applied
  }

  /** Returns the status of the transfer. `current` is that of the running attempt. */
  status(current: CatchUp | undefined): CatchUp | undefined {
    return current !== undefined && (current.pages > 0 || current.problem !== undefined)
      ? current
      : this.failure ?? current
  }
}
