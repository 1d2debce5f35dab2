/**
 * Keeps two releases from deciding one command in different ways.
 *
 * An application's own filter on the keys of a record decides whether a command fails, and a description has only the name of
 * that filter. A release with other code under that name would drop or execute commands unnoticed, in a replay after a kill or
 * in a rolling deploy. So in a machine with such a filter, the log records the outcome of each batch:
 *
 * ```
 * a replica:  execute the batch -> vote for its outcome -> wait for a quorum of votes -> show it to callers, readers and watchers
 * a start:    read the outcomes after the snapshot -> apply each batch again -> follow each outcome that differs, or halt
 * ```
 * Other machines vote only while their members have different releases. Apart from that they compare the digests of their batches
 * afterwards (`Confirmations.ts`).
 *
 * A snapshot would make another outcome permanent. So it waits for the outcomes too, and a start reads them first.
 *
 * The proposer of a batch says whether it needs a vote (`../sequences.ts`). So a release without the filter votes too, as long as
 * a member has the filter. If that member was away, it may meet a batch without a vote, and then accepts all its keys.
 *
 * The first outcome that gets a quorum of votes is the true one, and a replica with another one gives way. The quorum is a majority,
 * so those replicas are too few to stop the cluster. In PBFT it is f + 1, so that one of the votes is honest.
 *
 * Except in PBFT, votes list the refused keys. An overruled replica executes the batch again, and follows the list where its own
 * outcome differs. It halts only if that does not give the recorded outcome either. A node with a journal restarts for that. On a
 * shared log a single node may overrule a majority that is cut off, so there it only goes back a few entries.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { noChoices } from "../../../../../network/codec/conformance/keyReferee.js"
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { type Batch, type Results, type Versioned } from "../batch.js"
import { type BatchOutcome, controlOf } from "../controlEntries.js"
import type { Vote } from "../sequences.js"
import { Ballots, type Signers } from "./Ballots.js"
import { type BatchDigest, failuresIn, type Release } from "./batchDigests.js"
import { Confirmations } from "./Confirmations.js"
import type { Voters } from "./constructors.js"
import { agree, digestOf, withoutValues } from "./digests.js"
import { Guesses } from "./Guesses.js"
import { type Decision, Tally } from "./Tally.js"
import { failureList, Verdicts } from "./verdicts.js"

interface Executed {
  readonly result: Results<unknown>
  /** An execution may ask for a vote that the proposer has not (`constructors.ts`, `../upgrade/SchemaTags.ts`). */
  readonly voters?: Voters | undefined
  /** In PBFT, true if a checkpoint will confirm the execution before anybody sees it. It may then follow the vote of a liar. */
  readonly isGuess?: boolean
  /** The measure of `digests.ts`. */
  readonly values?: number | undefined
  readonly schema?: number | undefined
  readonly schemas?: number | undefined
  readonly isCopied?: boolean
}

const outcomeOf = <A extends Executed>(apply: () => A, verdicts: Verdicts) => {
  const applied = verdicts.during(apply)
  const failed = failuresIn(applied.result)
  return {
    applied,
    digest: digestOf(failed, verdicts, applied.values),
    refused: applied.voters !== undefined ? failureList(failed) : verdicts.refusals(failed)
  }
}

/** Ends the step in which a node learns that it was overruled on the batch at `index`. A shared log catches it. */
export class Overruled extends Error {
  constructor(readonly index: number) {
    super(`overruled at log index ${index}`)
  }
}

interface Port {
  readonly machine: string
  /** True if the machine of this release has such a filter. */
  readonly hasKeyFilter: boolean
  /** True if it has one, or if a class has any filter of the application. A vote then covers its instances (`digests.ts`). */
  readonly hasOwnFilter: boolean
  /** Set if the batches of the machine have digests. */
  readonly release?: Release | undefined
  readonly isOnSharedLog: boolean
  /** Set for a state on disk. Starts its repair, and returns the error that ends the present step. */
  readonly reject?: ((reason: string) => Error) | undefined
  /** A release can follow only the votes of those with the same number (`choicesOf`). */
  readonly choices: number
  /** The hashes of the Schemas to which this release migrates. */
  readonly schemas?: ReadonlyArray<number>
  readonly signers: Signers | undefined
  readonly tokenAt: (index: number) => string
  readonly warn: (warning: string) => void
  /** Called when an operator has accepted another outcome of the batch at this index. */
  readonly onAccepted: (index: number) => void
}

/** A batch that this node has executed, and whose outcome the log has not decided. */
export interface Unrecorded extends BatchOutcome {
  readonly before: Versioned<unknown>
  readonly tally: Tally
  /** The recorded digest, if the node has tried to follow it and has failed. */
  readonly missed: number | undefined
  /** True if no other member is expected to vote on it. */
  readonly isAlone: boolean
  readonly mayFollow: boolean
  /** True if the outcome has come with a copy of a state on disk. A vote for it would count its source twice. */
  readonly isCopied: boolean
}

export class Outcomes {
  /** True if the node has a filter on keys, or has taken part in a vote that a proposer asked for. From then on, callers see only what is recorded. */
  isInUse: boolean
  /** True if something catches `Overruled`, and lets the node execute the batch again. */
  canRewind = false
  /** Otherwise an overruled node must restart. This is the index of the batch, until it does. */
  private restartFor: number | undefined
  /** In PBFT, the index of the last batch with commands of the application. Another release might decide them otherwise. */
  lastDisputable = 0
  /** In the order of the log. */
  unrecorded: Array<Unrecorded> = []
  readonly guesses: Guesses
  readonly confirmations: Confirmations
  /** True from an overruling until the node executes again. Its unrecorded outcomes are then wrong, and only hide its state. */
  isOverruled = false
  /** True if a batch was executed apart from the replica although its outcome is undecided. */
  hasGuessed = false
  /** Called for each entry of votes that the node applies. */
  onVote: (voter: string, isEmpty: boolean) => void = () => {}
  /** Called when the image that is being made for a snapshot has an overruled batch. */
  onImageVoid: () => void = () => {}
  /** Called when the node is overruled. Its results from this index on are void. */
  onOverruled: (index: number) => void = () => {}
  /**
   * The outcomes that are known before the node executes their batches, by index. There may be several in PBFT, whose journal
   * does not say which of its entries came first.
   */
  private readonly recorded = new Map<number, ReadonlyArray<Decision>>()
  private first = Infinity
  private hasWarned = false
  private readonly ballots: Ballots
  /** By the last index that each waits for. */
  private readonly waiters = new Map<() => void, number>()

  constructor(readonly port: Port) {
    this.ballots = this.newBallots()
    this.confirmations = new Confirmations(port)
    this.guesses = new Guesses(port.signers?.checkpointAfter ?? ((index) => index))
    this.isInUse = port.hasKeyFilter
  }

  private newBallots(): Ballots {
    const { choices, release, schemas = [], signers } = this.port
    return new Ballots(signers, choices, [...schemas, ...release?.schemas ?? []])
  }

  /** True if the state of the node may still turn out to be wrong, so that no snapshot may have it. */
  get isUndecided(): boolean {
    return this.unrecorded.length > 0 || this.confirmations.isSuspect || this.confirmations.doubts.exist
  }

  /** The first batch whose effects no caller may see yet. */
  get firstHidden(): Pick<Unrecorded, "before" | "index"> | undefined {
    const [unrecorded, guess] = [this.unrecorded[0], this.guesses.first]
    return guess !== undefined && guess.index < (unrecorded?.index ?? Infinity) ? guess : unrecorded
  }

  get needsRestart(): boolean {
    return this.restartFor !== undefined
  }

  /** True if this node votes on a batch with this request. */
  votesOn(vote: Vote): boolean {
    return vote === "required" || (vote === "unspecified" && this.port.hasKeyFilter)
  }

  /**
   * If no result of a migration has a majority, an operator chooses one with this token. A migration on disk cannot run again, and
   * the opponent on a shared log may be gone for good.
   */
  tokenToChoose({ digest, index, schema }: BatchOutcome): string | undefined {
    if (schema === undefined || (this.port.reject === undefined && !this.port.isOnSharedLog)) return undefined
    return `migration-${index}-${digest.toString(36)}`
  }

  /** True if the journal says that the members have decided a migration after this index. */
  hasMigrationAfter(applied: number): boolean {
    return [...this.recorded].some(([index, [decided]]) => index > applied && decided?.schema !== undefined)
  }

  isRecorded(index: number): boolean {
    return this.recorded.has(index)
  }

  get isAwaited(): boolean {
    return this.waiters.size > 0
  }

  /** Calls `done` when the log has the outcomes of all batches that the node has executed so far. Returns a cancellation. */
  onceRecorded(done: () => void): () => void {
    this.confirmations.doubts.review()
    const last = Math.max(this.unrecorded.at(-1)?.index ?? 0, this.confirmations.doubts.last)
    if (this.isUndecided) this.waiters.set(done, last)
    else done()
    return () => void this.waiters.delete(done)
  }

  readonly allRecorded: Effect.Effect<void> = Microtask.callback((resume) =>
    Effect.sync(this.onceRecorded(() => resume(Effect.void)))
  )

  /**
   * Returns a function that takes the entries after a snapshot, before the node executes them. A vote counts even if its own entry
   * is not committed, because its batch is. The function returns the last index that the entry has decided, or 0.
   */
  readAhead(snapshotIndex: number): (batch: Batch<unknown> | undefined, position: number, signer?: string) => number {
    const { signers } = this.port
    const [ballots, tallies] = [this.newBallots(), new Map<number, Tally>()]
    this.first = Infinity
    for (const index of this.recorded.keys()) {
      if (index <= snapshotIndex) this.recorded.delete(index)
      else this.first = Math.min(this.first, index)
    }
    return (batch, position, signer) => {
      const report = this.digestsIn(batch)
      if (report !== undefined) {
        this.confirmations.readAhead(report.member, report.digests, snapshotIndex)
        return 0
      }
      const ballot = ballots.read(batch, position, signer)
      let last = 0
      for (const index of ballot?.outcomes.keys() ?? []) {
        if (index <= snapshotIndex) continue
        if (signers !== undefined || !this.recorded.has(index)) {
          const tally = tallies.get(index) ?? new Tally(index)
          tallies.set(index, tally)
          tally.add(ballot!) // it has this index
          if (tally.decided.length > 0) this.record(index, tally.decided)
        }
        if (!this.recorded.has(index)) continue
        last = index
        if (signers === undefined) tallies.delete(index)
      }
      return last
    }
  }

  /** PBFT ignores such an entry, because a liar could stop any member with it. */
  private digestsIn(batch: Batch<unknown> | undefined) {
    const entry = batch?.size === 0 && this.port.signers === undefined ? controlOf(batch.bytes) : undefined
    return entry?._tag === "Digests" ? entry : undefined
  }

  /** Takes the digest of an executed batch. Throws `NodeHalted` if another one was confirmed. */
  executed(digest: BatchDigest): void {
    const isVoted = this.unrecorded.at(-1)?.index === digest.index || this.recorded.has(digest.index)
    if (!this.isOverruled && this.guesses.first === undefined) this.confirmations.executed(digest, isVoted)
  }

  private record(index: number, outcomes: ReadonlyArray<Decision>): void {
    this.recorded.set(index, outcomes)
    this.first = Math.min(this.first, index)
  }

  /** Call it when the node starts from its journal. */
  clear(): void {
    this.recorded.clear()
    // it has gone on executing from the wrong state
    if (this.restartFor !== undefined) this.onOverruled(this.restartFor)
    this.restartFor = undefined
    this.isOverruled = false // a snapshot may have replaced the batch, and the node then never executes it again
    this.unrecorded = []
    this.guesses.forgetFrom(0)
  }

  /**
   * Executes a batch that has an outcome. Throws `NodeHalted` if the log has another one that this release cannot follow. `before`
   * is undefined if no caller sees this execution.
   */
  execute<A extends Executed>(index: number, vote: Vote, before: Versioned<unknown> | undefined, apply: () => A): A {
    const [recorded, isVoting] = [this.recorded.get(index), this.votesOn(vote)]
    const plain = vote === "skipped" || (recorded === undefined && !isVoting) ? apply() : undefined
    // without a reason of its own a node ignores the record, because one faulty node may have decided it while nobody else voted
    if (plain !== undefined && plain.voters === undefined && plain.isGuess !== true) return plain
    const own = outcomeOf(() => plain ?? apply(), new Verdicts(this.port.signers === undefined ? "list" : "decide"))
    const isRight = recorded?.some(({ digest }) => agree(digest, own.digest)) ?? true
    const { hasKeyFilter, isOnSharedLog, signers } = this.port
    // no list of keys explains such a difference, and an outvoted leader must not answer the commands of the others
    const isPlainMigration = own.applied.schema !== undefined && !hasKeyFilter && !isOnSharedLog
    const mayFollow = signers === undefined ? !isPlainMigration : own.applied.isGuess === true
    const followed = isRight ? own : mayFollow ? this.follow(index, recorded![0]!, apply) : undefined
    const isHeld = (isVoting || own.applied.voters !== undefined) && before !== undefined
    this.hasGuessed ||= !isHeld && recorded === undefined
    // the cause may be an earlier batch on which the node is about to be overruled, and `confirm` comes to that one first
    if (followed === undefined && !(isHeld && (this.canRewind || this.needsRestart))) {
      this.refuse(index, recorded![0]!, own.digest)
    }
    const { applied, digest, refused } = followed ?? own
    if (isHeld) {
      // a node that has restarted or was overruled executes its batches again
      while ((this.unrecorded.at(-1)?.index ?? -1) >= index) this.unrecorded.pop()
      const missed = followed === undefined ? recorded![0]!.digest : undefined
      const isAlone = !isVoting && own.applied.voters === "alone"
      const { isCopied = false, schema, schemas } = applied
      this.unrecorded.push({
        index,
        digest,
        schema,
        schemas,
        refused,
        before,
        missed,
        isAlone,
        isCopied,
        mayFollow,
        tally: new Tally(index)
      })
      this.isOverruled = this.needsRestart
      this.isInUse ||= isVoting
    }
    return applied
  }

  /**
   * Executes a batch of a release without a filter, on which nobody votes, and accepts all keys as that release does. Throws
   * `NodeHalted` if that may not give the same state. `lacksClassFilter` says that the other release has removed a filter in a class.
   */
  executeUnvoted<A>(index: number, lacksClassFilter: boolean, apply: () => A): A {
    const { choices, hasKeyFilter } = this.port
    if (!hasKeyFilter) return apply()
    // in a union, an accepted key may become an entry where the other release has dropped an excess field
    const verdicts = new Verdicts(choices === noChoices ? { imposed: new Set() } : "list")
    const applied = verdicts.during(apply)
    if (verdicts.hasRefused || (lacksClassFilter && verdicts.classKeys !== undefined)) {
      this.first = Math.min(this.first, index)
      const problem = `the commands at log index ${index} come from a release without the filter on keys, and may ` +
        "store a key that this release refuses"
      this.halt(index, problem, ". Nothing was lost. Start this node with that release", true)
    }
    return applied
  }

  /** Executes a batch with the recorded refusals. Returns undefined if that does not give the recorded outcome. */
  private follow<A extends Executed>(index: number, { digest, refused, voter }: Decision, apply: () => A) {
    if (refused === undefined) return undefined
    const followed = outcomeOf(apply, new Verdicts({ imposed: new Set(refused) }))
    if (!agree(followed.digest, digest)) return undefined
    if (!this.hasWarned && this.port.signers === undefined) {
      const cause = ", so a filter of the Schemas was widened or removed, or has changed under its identifier"
      this.port.warn(
        `${differenceAt(index, voter)}${cause}. This node follows the recorded decisions. Give all nodes one release`
      )
    }
    this.hasWarned = true
    return followed
  }

  /** Takes the control entry at `position`. If it decides another outcome than this node has, the node is overruled, or halts. */
  confirm(entry: Batch<unknown>, position: number): void {
    const report = this.digestsIn(entry)
    if (report !== undefined) {
      if (!this.isOverruled) this.confirmations.compare(report.member, report.digests)
      return
    }
    const nodes = this.port.signers?.nodes
    const ballot = this.ballots.read(entry, position, nodes?.[position % nodes.length]) // an index of PBFT contains the rank of its origin
    if (ballot === undefined || this.isOverruled) return
    this.onVote(ballot.voter, ballot.outcomes.size === 0)
    this.keepUnrecorded((batch) => {
      if (this.isOverruled) return true
      batch.tally.add(ballot)
      const [decided] = batch.tally.decided
      if (decided !== undefined && !agree(decided.digest, batch.digest)) this.giveWay(batch, decided)
      return decided === undefined || this.isOverruled
    })
  }

  private giveWay({ digest, index, mayFollow, missed }: Unrecorded, decided: Decision): void {
    this.confirmations.forgetFrom(index)
    if (missed === decided.digest || decided.refused === undefined || !mayFollow) {
      return this.refuse(index, decided, digest)
    }
    this.record(index, [decided])
    this.isOverruled = true
    this.onOverruled(index)
    if (this.canRewind) throw new Overruled(index)
    this.restartFor = index
  }

  keepUnrecorded(isKept: (batch: Unrecorded) => boolean): void {
    this.unrecorded = this.unrecorded.filter(isKept)
    this.release()
  }

  /** Ends the waits for which all is decided. */
  release(): void {
    const first = Math.min(this.unrecorded[0]?.index ?? Infinity, this.confirmations.doubts.first)
    for (const [done, index] of this.confirmations.isSuspect ? [] : this.waiters) {
      if (index < first && this.waiters.delete(done)) done()
    }
  }

  private refuse(index: number, { digest, schema, voter }: Decision, own: number): void {
    if (schema !== undefined && !this.port.hasOwnFilter) {
      this.onOverruled(index) // a node that repairs its state continues, and must not show what it has held back
      throw otherMigration(this.port, index, voter)
    }
    const advice = `${cause} Start this node with the release of the nodes that still serve, or else with the one ` +
      "that they had before. Then stop all nodes cleanly before you deploy again, or raise `version` for a change of `apply`" +
      (this.port.isOnSharedLog ? "" : orWithoutJournal)
    const problem = differenceAt(index, voter)
    // other Schemas can be given to this node, whereas the earlier code of a filter or of `apply` may be gone
    if (!this.port.hasOwnFilter && withoutValues(digest) !== withoutValues(own)) {
      throw new NodeHalted({ blames: "release", detail: `machine ${this.port.machine}: ${problem}${advice}.` })
    }
    // the next start has other outcomes in its log, and so may need another token
    this.halt(index, problem, advice, this.recorded.has(index))
  }

  /** Throws `NodeHalted`, unless an operator has accepted the problem. */
  private halt(index: number, problem: string, advice: string, showsToken: boolean): void {
    const { machine, onAccepted, tokenAt, warn } = this.port
    const token = tokenAt(Math.min(this.first, index))
    if (acceptedTokens().includes(token)) {
      warn(`${problem}, and an operator has accepted that`)
      return onAccepted(index)
    }
    const accepting = showsToken
      ? " If no node can run that release any more, you can keep the results of this one. That can erase commands that were " +
        `acknowledged, and execute others that had failed. Copy the data, and start this node once with ${acceptance}=${token}`
      : ""
    throw new NodeHalted({ blames: "release", detail: `machine ${machine}: ${problem}${advice}.${accepting}` })
  }
}

/** A state in memory is executed again at the next start. One on disk was converted in place, so only a copy can replace it. */
const otherMigration = ({ machine, reject }: Port, index: number, voter: string): Error => {
  const reason = `the migration at log index ${index} has given this node another state than ${voter} and the ` +
    "members that agree with it, so their code differs or is not deterministic"
  return reject?.(reason) ??
    new NodeHalted({
      blames: "release",
      detail: `machine ${machine}: ${reason}. Nothing was lost. Start this node with their release`
    })
}

const orWithoutJournal = ". If a majority serves and this node starts with no release, move the folder of this " +
  "machine's journal out of its data folder, and it copies their state"

const cause = ", so a filter, a Schema around it, or `apply` has changed. Nothing was lost."

const differenceAt = (index: number, voter: string): string =>
  `this release decides the commands at log index ${index} in another way than the nodes that have recorded them, such as ${voter}`
