/**
 * Keeps a confirmed command from changing its result, when `apply` or a filter was edited or is not deterministic. A node compares
 * the digest of each batch that it executes (`batchDigests.ts`) with those of earlier executions:
 *
 * | the earlier digest is | it is written | a node with another digest |
 * |---|---|---|
 * | in the node's journal (`journalNotes.ts`) | before the answer leaves | halts in its replay |
 * | in the journal of another member (`DigestExchange.ts`) | before the answer leaves | halts in its replay |
 * | in a shared log, at the start of the node | by the proposer, before it answers | halts in its replay |
 * | in an entry that a running node applies | by the proposer, within a second | adds its own digest to the log |
 *
 * The last case is a dispute. A majority decides it, so one node with wrong code does not stop the others. Meanwhile the first digest in
 * the log stands, and a node that differs from it shows nothing to its callers. PBFT compares results and states itself, and so uses
 * only the journal.
 *
 * No caller waits for another node here. That is left to the votes of `Outcomes.ts`, while the members have different releases.
 *
 * @internal
 */
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { type BatchDigest, differenceOf } from "./batchDigests.js"
import { Doubts } from "./Doubts.js"

/** A node remembers between this many of its last batches and twice as many, for the digests of the others. */
const maxRecent = 8_192

/** A member tells one that has restarted at most this many digests. Those that only it has are its last ones. */
const maxTold = 256

/** A node that differs from the first digest halts if no majority has agreed with it after this time. */
const disputeMillis = 10_000

interface Port {
  readonly machine: string
  readonly isOnSharedLog: boolean
  readonly tokenAt: (index: number) => string
  readonly warn: (warning: string) => void
  readonly onAccepted: (index: number) => void
}

/** The digests that the log has for one batch, by member, in the order of the log. */
type Reports = Map<string, BatchDigest>

interface Execution {
  readonly own: BatchDigest
  reports?: Reports
}

interface Dispute extends Required<Execution> {
  /** True if the first digest in the log is not that of this node. */
  readonly isSuspect: boolean
  since?: number
}

const agreeing = (reports: Reports, digest: BatchDigest): ReadonlyArray<string> =>
  [...reports].filter(([, one]) => differenceOf(one, digest) === undefined).map(([member]) => member)

export class Confirmations {
  /** The batches whose digests this node must add to the log because of a dispute. */
  readonly objections: Array<number> = []
  readonly doubts = new Doubts()
  /** The digests in the journal, in the order of their indexes. */
  private noted = new Map<number, BatchDigest>()
  lastNoted = 0
  /** The last index of those that an earlier start has written. */
  private lastRecovered = 0
  private unnoted: Array<BatchDigest> = []
  /** The digests in the log that the node has read before it executes their batches. */
  private readonly ahead = new Map<number, Reports>()
  /** The digests that other members have told this node after its start. */
  private readonly heard = new Map<number, Array<BatchDigest>>()
  private recent = new Map<number, Execution>()
  private older = new Map<number, Execution>()
  private readonly disputes = new Map<number, Dispute>()
  private firstExecuted = Infinity
  private hasWarned = false

  constructor(private readonly port: Port) {}

  /** Call it before the node reads its journal. */
  clear(): void {
    for (const map of [this.noted, this.ahead, this.heard, this.recent, this.older, this.disputes]) map.clear()
    this.doubts.endThrough(Infinity)
    this.unnoted = []
    this.lastNoted = this.lastRecovered = 0
  }

  /** Takes a record of the journal. */
  recover(digests: ReadonlyArray<BatchDigest>): void {
    this.note(digests)
    this.lastRecovered = this.lastNoted
  }

  /** A digest replaces those from its index on, which have come from another execution. */
  private note(digests: ReadonlyArray<BatchDigest>): void {
    for (const digest of digests) {
      if (digest.index <= this.lastNoted) this.noted = new Map([...this.noted].filter(([at]) => at < digest.index))
      this.noted.set(this.lastNoted = digest.index, digest)
    }
  }

  get hasUnnoted(): boolean {
    return this.unnoted.length > 0
  }

  /** Returns the digests before an index that the journal lacks. The caller writes them. */
  takeBefore(end: number): ReadonlyArray<BatchDigest> {
    const later = this.unnoted.findIndex(({ index }) => index >= Math.min(end, this.doubts.first))
    const taken = this.unnoted.splice(0, later < 0 ? this.unnoted.length : later)
    this.note(taken)
    return taken
  }

  /** Returns the digests that the journal must keep if it has a snapshot up to this index. */
  notedAfter(covered: number): ReadonlyArray<BatchDigest> {
    this.noted = new Map([...this.noted].filter(([index]) => index > covered))
    return [...this.noted.values()]
  }

  /** The node will execute the batches from this index on again, or gets a state that has them. */
  forgetFrom(first: number): void {
    while ((this.unnoted.at(-1)?.index ?? -1) >= first) this.unnoted.pop()
  }

  /** A snapshot has replaced these executions before a vote had decided them, so their digests say nothing about the state. */
  forgetBetween(first: number, last: number): void {
    for (const map of [this.recent, this.older, this.disputes]) {
      for (const index of map.keys()) if (index >= first && index <= last) map.delete(index)
    }
  }

  /** Takes the digests of an entry that the node has read ahead. */
  readAhead(member: string, digests: ReadonlyArray<BatchDigest>, applied: number): void {
    for (const one of digests) {
      if (one.index > applied) this.ahead.set(one.index, (this.ahead.get(one.index) ?? new Map()).set(member, one))
    }
  }

  /** Returns the digests for a member whose journal has those up to an index. */
  toTell(after: number): ReadonlyArray<BatchDigest> {
    const passedOn = [...this.heard.values()].flat().filter(({ index }) => index > this.lastNoted)
    const all = [...this.noted.values(), ...passedOn].filter(({ index }) => index > after)
    return all.sort((one, other) => one.index - other.index).slice(-maxTold)
  }

  /** Takes the digests that a member has told. */
  hear(digests: ReadonlyArray<BatchDigest>): void {
    for (const one of digests) this.heard.set(one.index, [...this.heard.get(one.index) ?? [], one])
  }

  /** One member that agrees is enough, because another may have had wrong code. */
  private heardOf(own: BatchDigest): BatchDigest | undefined {
    const heard = this.heard.get(own.index)
    return heard?.find((one) => differenceOf(own, one) === undefined) ?? heard?.[0]
  }

  /** Takes the digest of a batch that the node has executed. Throws `NodeHalted` if another one was confirmed. */
  executed(own: BatchDigest, isVoted: boolean): void {
    const { index } = own
    const reports = this.ahead.get(index)
    this.ahead.delete(index)
    this.firstExecuted = Math.min(this.firstExecuted, index)
    const noted = index <= this.lastRecovered ? this.noted.get(index) : undefined
    const heard = isVoted ? undefined : this.heardOf(own) // the votes in the log decide such a batch
    const confirmed = this.port.isOnSharedLog ? reports && prevailing(reports) : noted ?? heard
    const difference = confirmed && differenceOf(own, confirmed)
    // the journal may have the digests of a wrong release, which the other members have stopped
    const isRestored = difference !== undefined && reports !== undefined && !this.port.isOnSharedLog &&
      differenceOf(own, prevailing(reports)) === undefined
    if (isRestored) this.lastRecovered = 0
    else if (difference !== undefined) return this.refuse(index, `${difference} than when they were confirmed`)
    if (!this.port.isOnSharedLog && (noted === undefined || isRestored)) {
      this.forgetFrom(index)
      if (index > this.lastRecovered) this.unnoted.push(own)
      const isReported = reports !== undefined && differenceOf(own, prevailing(reports)) === undefined
      if (!isVoted && !isReported) this.doubts.executed(index)
    }
    if (this.recent.size >= maxRecent) [this.older, this.recent] = [this.recent, new Map()]
    this.recent.set(index, { own })
  }

  digestAt(index: number): BatchDigest | undefined {
    return this.executionAt(index)?.own
  }

  private executionAt(index: number): Execution | undefined {
    return this.recent.get(index) ?? this.older.get(index)
  }

  /** Takes the digests of an entry that the node applies. Only the first difference in it begins a dispute. */
  compare(member: string, digests: ReadonlyArray<BatchDigest>): void {
    let hasDiffered = false
    for (const theirs of digests) {
      const { index } = theirs
      const execution = this.disputes.get(index) ?? this.executionAt(index)
      if (execution === undefined) continue
      const { own } = execution
      const reports = execution.reports ??= new Map()
      const isFirst = reports.size === 0
      reports.set(member, theirs)
      const isEqual = differenceOf(own, theirs) === undefined
      if (isEqual && !this.disputes.has(index)) this.doubts.end(index)
      if (hasDiffered || isEqual) continue
      hasDiffered = true
      if (this.disputes.has(index) || this.isAccepted(index)) continue
      this.disputes.set(index, { own, reports, isSuspect: isFirst || agreeing(reports, own).length === 0 })
      this.objections.push(index)
    }
  }

  get hasDispute(): boolean {
    return this.disputes.size > 0
  }

  /** True while the state of this node may be wrong. */
  get isSuspect(): boolean {
    return this.disputes.size > 0 && [...this.disputes.values()].some(({ isSuspect }) => isSuspect)
  }

  /** Ends the disputes that are decided. Returns the error with which this node must halt if it has lost one. */
  settle(self: string, voters: ReadonlyArray<string>, now: number): NodeHalted | undefined {
    for (const [index, dispute] of voters.length === 0 ? [] : this.disputes) {
      const { isSuspect, own } = dispute
      const reports = new Map(dispute.reports).set(self, own)
      const allies = agreeing(reports, own)
      const others = [...reports.keys()].filter((member) => !allies.includes(member))
      const isMajority = (members: ReadonlyArray<string>) =>
        2 * members.filter((member) => voters.includes(member)).length > voters.length
      const hasWon = isMajority(allies) && allies.length > others.length
      const isOutvoted = others.some((member) => isMajority(agreeing(reports, reports.get(member)!))) // one of its keys
      const isOver = voters.every((voter) => reports.has(voter)) || now - (dispute.since ??= now) >= disputeMillis
      if (!hasWon && (isOutvoted || (isOver && isSuspect))) {
        const difference = differenceOf(own, reports.get(others[0]!)!) // it has an opponent
        return this.halted(index, `${difference} than at ${others.join(", ")}`, orCopy(this.port))
      }
      if (hasWon) this.doubts.end(index)
      if (hasWon || isOver) this.disputes.delete(index)
    }
    return undefined
  }

  /** A token accepts all differences of the replay that it names. A snapshot follows, so it accepts no later ones. */
  private isAccepted(index: number): boolean {
    const { tokenAt } = this.port
    return acceptedTokens().some((token) => {
      const named = Number(/\d+$/.exec(token)?.[0])
      return named >= Math.min(index, this.firstExecuted) && token === tokenAt(named)
    })
  }

  private refuse(index: number, difference: string): void {
    if (!this.isAccepted(index)) throw this.halted(index, difference, "")
    if (!this.hasWarned) this.port.warn(`${problemAt(index, difference)}, and an operator has accepted that`)
    this.hasWarned = true
    this.port.onAccepted(index)
  }

  private halted(index: number, difference: string, otherwise: string): NodeHalted {
    const { machine, tokenAt } = this.port
    return new NodeHalted({
      blames: "release",
      detail: `machine ${machine}: ${problemAt(index, difference)}. So \`apply\` or a filter has changed, or is not ` +
        "deterministic. Nothing was lost. Start the earlier release and stop all nodes cleanly before you deploy this " +
        `one, or raise \`version\` and keep the earlier behaviour for the earlier version.${otherwise} If no release ` +
        "gives the confirmed results any more, you can keep those of this one, which changes what callers were told. " +
        `Copy the data, and start this node once with ${acceptance}=${tokenAt(index)}`
    })
  }
}

/** The digest that most members have. The first one wins a tie. */
const prevailing = (reports: Reports): BatchDigest =>
  [...reports.values()].reduce((best, one) =>
    agreeing(reports, one).length > agreeing(reports, best).length ? one : best
  )

const problemAt = (index: number, difference: string): string =>
  `at this node, the commands at log index ${index} give ${difference}`

const orCopy = ({ isOnSharedLog }: Port): string =>
  isOnSharedLog ?
    "" :
    " If the other nodes serve with the same release, move the folder of this machine's journal out " +
    "of the data folder, and the node copies their state."
