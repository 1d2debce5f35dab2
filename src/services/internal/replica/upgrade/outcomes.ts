/**
 * Keeps two releases from deciding one command in different ways.
 *
 * An application's own filter on the keys of a record decides whether a command fails, and a description has only the name of
 * that filter. A release with other code under that name would drop or execute commands unnoticed, in a replay after a kill or
 * in a rolling deploy. So in a machine with such a filter, the log records the outcome of each batch:
 *
 * ```
 * a replica:  execute the batch -> vote for its outcome -> wait for a quorum of votes -> show it to callers, readers and watchers
 * a start:    read the outcomes after the snapshot -> apply each batch again -> halt before the first one that differs
 * ```
 * A snapshot would make another outcome permanent. So it waits for the outcomes too, and a start reads them first.
 *
 * The first outcome that gets a quorum of votes is the true one, and a replica with another one halts. The quorum is a majority,
 * so the nodes that halt are too few to stop the cluster. In PBFT it is f + 1, so that one of the votes is honest.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { mayHaveKeyFilter } from "../../../../codec/description/ownFilters.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import { type Batch, type Results, Thrown, Unreadable, type Versioned } from "../batch.js"
import { type BatchOutcome, controlOf } from "../controlEntries.js"
import { isCheckedAt, losses } from "../values/check.js"
import { parse } from "./descriptions.js"
import { nodeOf } from "./edits.js"
import { Tally, type Vote } from "./Tally.js"

/** False if the release of this text has certainly recorded no outcomes. */
export const mayRecordOutcomes = (text: string): boolean => {
  const { migrations, state } = parse(text)
  return [state, ...migrations.map(([, later]) => later)].some((one) => one !== null && mayHaveKeyFilter(nodeOf(one)))
}

const mixed = (hash: number, number: number): number => Math.imul(hash ^ number, 16_777_619) >>> 0

/** A hash of the positions of the failed commands, and of the lost keys. A command whose result has no encoding was executed. */
const digestOf = ({ results }: Results<unknown>, lost: number): number => {
  let hash = lost === 0 ? 0 : mixed(1 << 30, lost)
  for (const [i, one] of results.entries()) {
    if (one instanceof Thrown && !(one instanceof Unreadable)) hash = mixed(hash, i + 1)
  }
  return hash
}

/** True if a filter can take part in this batch: its commands are checked, or it runs a migration. */
export const hasOutcome = (batch: Batch<unknown>, sequence: number): boolean => {
  if (batch.size > 0) return isCheckedAt(sequence)
  const entry = controlOf(batch.bytes)
  return entry._tag === "Version" && (entry.migrations?.length ?? 0) > 0
}

/** The members of a cluster in which up to `faults` of them may lie. */
export interface Signers {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly faults: number
}

interface Port {
  readonly machine: string
  /** True if the machine of this release has such a filter. */
  readonly isRecording: boolean
  readonly signers: Signers | undefined
  readonly tokenAt: (index: number) => string
  /** Called when an operator has accepted another outcome of the batch at this index. */
  readonly onAccepted: (index: number, warning: string) => void
}

/** A batch that this node has executed, and whose outcome the log has not decided. */
export interface Unrecorded extends BatchOutcome {
  readonly before: Versioned<unknown>
  readonly tally: Tally
}

export class Outcomes {
  /** In the order of the log. */
  unrecorded: Array<Unrecorded> = []
  /** The votes in the part of the log that a node applies again at its start, by the indexes of their batches. */
  private readonly recorded = new Map<number, Tally>()
  private first = Infinity
  /** Called for each entry of votes that the node applies. */
  onVote: (voter: string, count: number) => void = () => {}
  /** By the last index that each waits for. */
  private readonly waiters = new Map<() => void, number>()

  constructor(private readonly port: Port) {}

  get isRecording(): boolean {
    return this.port.isRecording
  }

  /** The number of members that may lie, if the algorithm allows for any. */
  get faults(): number | undefined {
    return this.port.signers?.faults
  }

  get isAwaited(): boolean {
    return this.waiters.size > 0
  }

  /** Calls `done` when the log has the outcomes of all batches that the node has executed so far. Returns a cancellation. */
  onceRecorded(done: () => void): () => void {
    const last = this.unrecorded.at(-1)
    if (last === undefined) done()
    else this.waiters.set(done, last.index)
    return () => void this.waiters.delete(done)
  }

  readonly allRecorded: Effect.Effect<void> = Effect.async((resume) =>
    Effect.sync(this.onceRecorded(() => resume(Effect.void)))
  )

  /**
   * The votes in an entry, by the indexes of their batches. In PBFT the voter is the member that has signed the entry, whatever
   * the entry says, and a replica accepts a smaller quorum only from itself.
   */
  private ballotIn(batch: Batch<unknown> | undefined, signer: string | undefined) {
    const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
    if (entry?._tag !== "Outcomes") return undefined
    const { signers } = this.port
    const voter = signer ?? entry.voter
    const quorum = signers === undefined || voter === signers.node ? entry.quorum : signers.faults + 1
    return {
      voter,
      votes: new Map<number, Vote>(entry.outcomes.map(({ digest, index }) => [index, { voter, digest, quorum }]))
    }
  }

  /** Takes a batch of the log at a start. A vote counts even if its own entry is not committed, because its batch is. */
  note(batch: Batch<unknown> | undefined, snapshotIndex: number, signer?: string): void {
    for (const [index, vote] of this.ballotIn(batch, signer)?.votes ?? []) {
      if (index <= snapshotIndex) continue
      const tally = this.recorded.get(index) ?? new Tally()
      this.recorded.set(index, tally)
      tally.add(vote)
      if (tally.decided.length > 0) this.first = Math.min(this.first, index)
    }
  }

  /** The digests with which a node may start. The journal of PBFT does not say which of its entries came first. */
  private recordedAt(index: number): ReadonlyArray<number> {
    const decided = this.recorded.get(index)?.decided ?? []
    return this.port.signers === undefined ? decided.slice(0, 1) : decided
  }

  clear(): void {
    this.recorded.clear()
    this.unrecorded = []
    this.first = Infinity
  }

  /**
   * Executes a batch that has an outcome. Throws `NodeHalted` if the log has another one. `before` is undefined if no caller
   * sees this execution.
   */
  execute<A extends { readonly result: Results<unknown> }>(
    index: number,
    before: Versioned<unknown> | undefined,
    apply: () => A
  ): A {
    const digests = this.recordedAt(index)
    if (digests.length === 0 && !this.port.isRecording) return apply()
    const { count } = losses
    const applied = apply()
    const digest = digestOf(applied.result, losses.count - count)
    if (digests.length > 0 && !digests.includes(digest)) this.refuse(index)
    if (this.port.isRecording && before !== undefined) {
      // a node that has restarted executes its batches again
      while ((this.unrecorded.at(-1)?.index ?? -1) >= index) this.unrecorded.pop()
      this.unrecorded.push({ index, digest, before, tally: new Tally() })
    }
    return applied
  }

  /** Takes the control entry at `position`. Throws `NodeHalted` if it decides another outcome than this node has. */
  confirm(entry: Batch<unknown>, position: number): void {
    if (!this.port.isRecording) return
    const nodes = this.port.signers?.nodes
    const ballot = this.ballotIn(entry, nodes?.[position % nodes.length]) // an index of PBFT contains the rank of its origin
    if (ballot === undefined) return
    this.onVote(ballot.voter, ballot.votes.size)
    this.keepUnrecorded(({ digest, index, tally }) => {
      const vote = ballot.votes.get(index)
      if (vote !== undefined) tally.add(vote)
      if (tally.decided.length === 0) return true
      if (tally.decided[0] !== digest) this.refuse(index)
      return false
    })
  }

  keepUnrecorded(isKept: (batch: Unrecorded) => boolean): void {
    this.unrecorded = this.unrecorded.filter(isKept)
    for (const [done, index] of this.waiters) {
      if (index < (this.unrecorded[0]?.index ?? Infinity) && this.waiters.delete(done)) done()
    }
  }

  private refuse(index: number): void {
    const { machine, onAccepted, tokenAt } = this.port
    const difference =
      `this release decides the commands at log index ${index} in another way than the nodes that have recorded them`
    const token = tokenAt(Math.min(this.first, index))
    if (acceptedTokens().includes(token)) return onAccepted(index, `${difference}, and an operator has accepted that`)
    // the next start has other outcomes in its log, and so may need another token
    const accepting = this.recordedAt(index).length > 0
      ? ` If that release cannot start, copy the data, and accept the other results by starting this node once with ${acceptance}=${token}`
      : ""
    throw new NodeHalted({
      detail:
        `machine ${machine}: ${difference}, so a filter on the keys of a record, a union around it, or \`apply\` has changed. ` +
        "Nothing was lost. Start this node with the release of those nodes, and stop it cleanly. That is the earlier " +
        `release, unless most nodes already had the later one.${accepting}`
    })
  }
}
