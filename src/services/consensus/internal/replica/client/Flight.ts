/**
 * A batch that a client has sent, with the operations that wait for its commands.
 *
 * @internal
 */
import type { Holder } from "../../../../internal/heldLocks.js"
import type { Outcome, Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Batch } from "../batch.js"
import type { Proposal } from "../values/copies.js"

/** What belongs to a command that was sent under locks. */
export interface Fencing {
  readonly holders: ReadonlyArray<Holder>
  /** Called once, before its caller learns of its end, or some time after that caller has got `OutcomeUnknown`. */
  readonly onEnd?: (outcome: Outcome<unknown>) => void
  /** Returns its error if the machine has refused one of its holders. */
  readonly onRefusal?: (holder: Holder) => Unavailable
}

export interface Operation<R> {
  readonly onDone: (outcome: Outcome<R>) => void
  readonly deadline: number
  /** Whether it was refused once because the state seemed full. */
  readonly isChecked?: true
  readonly fencing?: Fencing | undefined
  /** True if its caller has got `OutcomeUnknown`, and only its locks still wait. */
  readonly isLingering?: true
}

/** A batch that was sent. `operations[i]` is undefined if command i was given up. */
export class Flight<C, R> {
  /** The number of attempts that were sent and not certainly refused. */
  open = 0
  attempts = 0
  /** The attempts since the last reply. */
  unanswered = 0
  /** True if a read that was sent after the last attempt has been answered. */
  isOverdue = false
  /** The times of the last attempt and of the next one. */
  sentAt = 0
  due = 0
  isDone = false
  /** The bytes that its commands may add to the state. */
  reserved = 0
  /** No operation ends before this time. */
  deadline: number
  constructor(
    readonly session: number,
    readonly sequence: number,
    public batch: Batch<C>,
    public operations: Array<Operation<R> | undefined>,
    readonly begun: number,
    /** Whether it has long commands. */
    readonly isLong = false,
    /** The commands of the batch. */
    public proposals: ReadonlyArray<Proposal<C>> = []
  ) {
    this.deadline = earliest(operations)
  }
}

export const earliest = (operations: ReadonlyArray<{ readonly deadline: number } | undefined>): number => {
  let deadline = Infinity
  for (const operation of operations) {
    if (operation !== undefined && operation.deadline < deadline) deadline = operation.deadline
  }
  return deadline
}
