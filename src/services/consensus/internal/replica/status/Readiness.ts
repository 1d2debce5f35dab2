/**
 * Whether a node that knows a leader still lacks the state of its cluster: it is new, or receives a snapshot. A member
 * that has a state and only lags behind is ready.
 *
 * @internal
 */
import type { CatchUp, Status } from "../../../ReplicaStatus.js"
import type { RevisionSkip } from "../revisionSkip.js"
import type { Waiting } from "./obstacle.js"

/** The fields of the messages of Raft and Multi-Paxos that say how far the sender is. */
interface Progress {
  readonly _tag?: string
  readonly commit?: number
  readonly decided?: number
  readonly index?: number
}

export class Readiness {
  /** A committed log index that the node must reach. */
  private target = 0
  private applied = 0
  /** Whether the node has asked a running cluster for admission. */
  private isLate = false

  /** `isLed` says that the algorithm is Raft or Multi-Paxos: members tell the truth, and each leader logs an entry. */
  constructor(private readonly isLed: boolean, private readonly skip?: Pick<RevisionSkip, "isDue">) {}

  /** Called for each message of another member. */
  heard(message: unknown): void {
    if (!this.isLed) return
    const { _tag, commit, decided, index = 0 } = message as Progress // each message is an object
    if (_tag === "SnapshotChunk" || _tag === "Image") this.target = Math.max(this.target, index)
    else if (this.applied === 0 && (_tag === "Append" || _tag === "Accept")) {
      this.target = Math.max(this.target, commit ?? decided ?? 0)
    }
  }

  /** Called after each batch of steps. `arrived` is the index of the snapshot that the node restores. */
  see(applied: number, arrived: number | undefined, waiting: Waiting | undefined): void {
    this.applied = applied
    this.target = Math.max(this.target, arrived ?? 0)
    this.isLate ||= waiting?._tag === "Admission"
  }

  problem(
    { applied, incarnation, role }: Status,
    catchUp: CatchUp | undefined,
    lacksState = false
  ): string | undefined {
    const isBlank = this.isLed && applied === 0 && role === "follower" && (this.isLate || incarnation > 1)
    if (!isBlank && !lacksState && applied >= this.target && this.skip?.isDue() !== true) return undefined
    const goal = this.target > applied ? ` up to log index ${this.target}` : ""
    return catchUp?.problem === undefined
      ? `this node is still receiving the state of the cluster${goal}`
      : `this node cannot receive the state of ${catchUp.from}${goal}: ${catchUp.problem}`
  }
}
