/**
 * The part of a client that takes part in votes on outcomes (`../outcomes/Outcomes.ts`). It keeps the answers to executed batches
 * until the log has decided them.
 *
 * @internal
 */
import { type Results, Thrown } from "../batch.js"
import type { Electorate } from "../outcomes/Electorate.js"
import type { Outcomes } from "../outcomes/Outcomes.js"
import { Recorder } from "../outcomes/Recorder.js"
import { Reporter } from "../outcomes/Reporter.js"
import { type Port as VoterPort, Voter } from "../outcomes/Voter.js"
import type { Vote } from "../sequences.js"
import { CheckpointDrive, type Port as DrivePort } from "./CheckpointDrive.js"
import type { Flight } from "./Flight.js"

/** What the replica provides for votes. */
export interface Voting {
  readonly outcomes: Outcomes
  readonly electorate: Electorate
  /** True while the release of a member may decide a command in another way than this one. */
  readonly isNeeded: () => boolean
  /** True if this node has a migration that it has not run. The leader may have run its own, with another result. */
  readonly isBeforeMigration: () => boolean
  /** Crashes the node, so that its supervisor starts it again from its journal, unless the cause is `NodeHalted`. */
  readonly restart: (cause: Error) => void
}

/**
 * An overruled node replicates the log this long before it restarts. Its start then reads many decisions at once, and it stays
 * within the default limit of restarts.
 */
const restartMillis = 1_500

const suspicion = "a batch has given this node other results or another state than another member, and it waits for " +
  "the members to decide which is right"

class OutvotedRestart extends Error {
  readonly _tag = "OutvotedRestart"
  override readonly stack = "" // no code is at fault
}

/** An executed batch whose callers wait. It has no results if they were overruled, or were never compared with a decision. */
interface Held<C, R> {
  readonly flight: Flight<C, R>
  readonly index: number
  results: Results<R> | undefined
}

export class Recording<S, C, R> {
  readonly outcomes: Outcomes
  readonly recorder: Recorder<S>
  readonly voter: Voter
  readonly reporter: Reporter
  private readonly drive: CheckpointDrive
  private held: Array<Held<C, R>> = []
  private restartAt = Infinity

  constructor(
    private readonly voting: Voting,
    state: () => Recorder<S>["shown"],
    private readonly port: Omit<VoterPort & DrivePort, "applied" | "hasOtherRelease">
  ) {
    this.outcomes = voting.outcomes
    this.recorder = new Recorder(this.outcomes, state)
    const whole = { ...port, hasOtherRelease: voting.isNeeded, applied: () => state()?.applied }
    this.voter = new Voter(this.outcomes, voting.electorate, whole)
    this.reporter = new Reporter(this.outcomes, voting.electorate, whole)
    this.drive = new CheckpointDrive(this.outcomes.guesses, whole)
    this.outcomes.onOverruled = (index) => {
      this.restartAt = port.now() + restartMillis
      this.recorder.forgetFrom(index)
      for (const one of this.held) if (one.index >= index) one.results = undefined
    }
  }

  /** False while nothing is hidden or held, and no proposer asks for votes. Callers then get their answers without delay. */
  get isActive(): boolean {
    const { outcomes } = this
    return outcomes.isInUse || outcomes.firstHidden !== undefined || outcomes.needsRestart || this.held.length > 0 ||
      this.recorder.isHolding || outcomes.confirmations.hasDispute
  }

  /**
   * True if the log must first get the digest of a batch, or if the replicas may vote on it. This reply of the leader can come before
   * this node has executed the batch.
   */
  mustHold(index: number, { results }: Results<R>): boolean {
    if (index >= this.reporter.firstAwaited) return true
    return results.some((one) => one instanceof Thrown) || this.voting.isBeforeMigration() || this.voting.isNeeded()
  }

  get hasWork(): boolean {
    return this.voter.hasWork || this.drive.hasWork || this.outcomes.confirmations.hasDispute
  }

  /** Why the node takes no commands. */
  get problem(): string | undefined {
    if (this.outcomes.confirmations.isSuspect) return suspicion
    return this.voter.problem ?? this.drive.problem
  }

  /** Call it when the node has executed entries, and from time to time while it `hasWork`. */
  advance(): void {
    this.recorder.advance()
    this.voter.advance()
    this.drive.advance()
    this.reporter.advance()
  }

  /** Returns what the next batch asks of the replicas. They always vote on a migration, whose code may differ. */
  nextVote(isMigration = false): Vote {
    if (!isMigration && !this.outcomes.port.hasKeyFilter && !this.voting.isNeeded()) return "skipped"
    this.outcomes.isInUse = true
    return "required"
  }

  /** Call it from time to time, and not within a step of the node. */
  restartIfDue(): void {
    const { confirmations } = this.outcomes
    if (confirmations.hasDispute && confirmations.objections.length === 0) {
      const { self, voters } = this.voting.electorate
      const halt = confirmations.settle(self, voters, this.port.now())
      if (halt !== undefined) return this.voting.restart(halt)
      this.outcomes.release()
    }
    if (!this.outcomes.needsRestart || this.port.now() < this.restartAt) return
    this.restartAt = Infinity
    const reason =
      "the other members have decided a batch in another way, so the node restarts, and follows them if its release can"
    this.voting.restart(new OutvotedRestart(reason))
  }

  get flights(): ReadonlyArray<Flight<C, R>> {
    return this.held.map(({ flight }) => flight)
  }

  hold(flight: Flight<C, R>, index: number, results: Results<R>): void {
    this.held.push({ flight, index, results: this.outcomes.isOverruled ? undefined : results })
  }

  /** The node has executed the batch at this index, perhaps again. */
  executed(index: number, results: Results<R>): void {
    for (const one of this.held) if (one.index === index) one.results = results
  }

  /** A snapshot has replaced the log up to this index. */
  installed(index: number): void {
    this.recorder.skipTo(index)
    for (const one of this.held) if (one.index <= index) one.results = undefined
  }

  /** A checkpoint of PBFT has replaced the state at this index. The node may have executed further, from a wrong state. */
  replaced(index: number): void {
    this.recorder.replaceAt(index)
    for (const one of this.held) one.results = undefined
  }

  /** Removes the batches up to an index, and returns them. Batches for which nobody waits any more are dropped. */
  takeThrough(last: number): ReadonlyArray<Held<C, R>> {
    const taken = this.held.filter(({ index }) => index <= last)
    this.held = this.held.filter(({ flight, index }) => index > last && flight.operations.some(Boolean))
    return taken
  }
}
