/** Drives the attempts of the transactions whose keys or records are in one partition. */
import * as Protocol from "../../../../../protocols/transactions/Coordinator.js"
import { invariant } from "../../errors.js"
import type { Principal } from "../../hosts/Driver.js"
import { type Epoch, sizeOf } from "../../partition/Epoch.js"
import * as records from "../../rows/records.js"
import { partitionOf } from "../../rows/rowKeys.js"
import type { Client, Part } from "../../rows/transactions.js"
import type { Charge, Outbox } from "../../step/Outbox.js"
import { attemptOf } from "../attempts.js"
import type { Hangs } from "../Hangs.js"
import { commitsOnce, type Decide, type Ending, locksInMemory, type Reply, type Vote } from "./messages.js"
import type { Owners } from "./Owners.js"
import { outcomeIn, readLatest } from "./receipts.js"

export interface Transaction {
  /** The name of its key's row, or of its record. */
  readonly name: string
  readonly principal: Principal
  readonly client: Client
  readonly parts: ReadonlyArray<Part>
  readonly charge: Charge
  /** Returns the blank rows that the commit stores in this partition. The first one gets the outcome. */
  receipt(): Decide["receipt"]
  /** False if nobody waits for a further attempt. */
  isWanted(): boolean
  /** `ending` is undefined if it was given up without an effect. */
  onEnd(ending: Ending | undefined, isOwnCommit: boolean): void
}

interface Attempt {
  readonly id: string
  readonly transaction: Transaction
  votes: ReadonlyArray<Vote>
  receipt: Decide["receipt"]
  isOwnCommit: boolean
}

const oneAttempt = "a coordinator has one attempt for each key"

const interpret = (reply: Reply, fence: Protocol.Fence): Protocol.Reply<Vote, Ending> => {
  switch (reply._tag) {
    case "Voted":
    case "Moved":
      return reply
    case "Done":
    case "Lost":
      return { _tag: "Lost", fence }
    default:
      return { _tag: "Decided", isCommitted: reply._tag === "Committed", result: reply }
  }
}

/** Other refusals of a trial may be due to its lock, which the last part of a real attempt does not take. */
const endsTrial = (reply: Reply): reply is Extract<Reply, { readonly _tag: "Aborted" }> => {
  if (reply._tag !== "Aborted") return false
  const outcome = records.outcome.decode(reply.reason.outcome)
  return outcome._tag !== "Refused" || outcome.reason === "Overloaded"
}

export class Coordinator {
  /** The latest attempts of the open transactions, by the names of those. */
  readonly open = new Map<string, Attempt>()
  private requests = 0

  constructor(
    readonly epoch: Epoch,
    private readonly owners: Owners,
    private readonly outbox: Outbox,
    private readonly hangs: Hangs
  ) {}

  /** True while actors may be locked for it. */
  get isBusy(): boolean {
    return this.requests > 0
  }

  /** False if a transaction goes straight to the chain. A trial stores nothing, so it can also precede the chain. */
  isNeeded(client: Client, parts: ReadonlyArray<Part>): boolean {
    const { env } = this.epoch
    return commitsOnce(env) || (locksInMemory(env) && this.hangs.suspectIn(client, parts) !== undefined)
  }

  run(transaction: Transaction): void {
    invariant(!this.open.has(transaction.name), oneAttempt)
    this.outbox.count(this.epoch, transaction.charge, 1)
    this.begin(transaction)
  }

  private begin(transaction: Transaction): void {
    const { env } = this.epoch
    const { client, name, parts } = transaction
    const attempt = { id: attemptOf(this.epoch, "").id, transaction, votes: [], receipt: [], isOwnCommit: false }
    const suspect = locksInMemory(env) ? this.hangs.suspectIn(client, parts) : undefined
    this.open.set(name, attempt)
    if (suspect !== undefined) this.runTrial(attempt, suspect)
    else if (commitsOnce(env)) this.perform(attempt, Protocol.begin(parts))
    else this.end(attempt, { _tag: "Unfit" })
  }

  private retry(attempt: Attempt): void {
    if (this.epoch.status === "serving" && attempt.transaction.isWanted()) this.begin(attempt.transaction)
    else this.end(attempt, undefined)
  }

  /** To the owner of the part, a trial is an attempt that aborts after its first vote. */
  private runTrial(attempt: Attempt, part: Part): void {
    const { epoch } = this
    const { id, transaction } = attempt
    const home = { partition: epoch.partition, epoch: epoch.epoch }
    const request = { _tag: "Lock", id, home, part, isFirst: true, next: part.actor } as const
    const onReply = (reply: Reply): void => {
      this.requests--
      if (endsTrial(reply)) return this.end(attempt, reply)
      if (reply._tag === "Voted") this.unlock({ ...attempt, votes: [reply.vote] }, false)
      this.hangs.clear(transaction.client, part)
      this.retry(attempt)
    }
    this.requests++
    this.owners.ask(epoch, partitionOf(part.actor, epoch.env.store.partitions), request, onReply, transaction.principal)
  }

  private end({ isOwnCommit, transaction }: Attempt, ending: Ending | undefined): void {
    const { counters } = this.epoch.env
    this.open.delete(transaction.name)
    this.outbox.count(this.epoch, transaction.charge, -1)
    if (ending?._tag === "Committed") counters.committedTransactions++
    if (ending?._tag === "Aborted") counters.abortedTransactions++
    if (ending?._tag === "Aborted") this.hangs.note(transaction.client, ending)
    transaction.onEnd(ending, isOwnCommit)
  }

  private perform(attempt: Attempt, action: Protocol.Action<Part, Vote, Ending>): void {
    invariant(this.open.get(attempt.transaction.name) === attempt, oneAttempt)
    switch (action._tag) {
      case "Lock":
      case "Decide":
        return this.askNext(attempt, action._tag, action.attempt)
      case "ReadReceipt":
        return this.after(action.fence, () => this.readReceipt(attempt, action.fence))
      case "End":
        return this.unlock(attempt, action.isCommitted, () => this.end(attempt, action.result))
      case "Retry":
        this.unlock(attempt, false)
        return this.after(action.fence, () => this.retry(attempt))
    }
  }

  private after({ epoch, partition }: Protocol.Fence, then: () => void): void {
    this.owners.ask(this.epoch, partition, { _tag: "AwaitEpoch", after: epoch }, then)
  }

  private askNext(attempt: Attempt, kind: "Lock" | "Decide", state: Protocol.Attempt<Part, Vote>): void {
    const { epoch, epoch: { env: { driver, settings, store } }, owners } = this
    const [{ id, transaction, transaction: { client } }, { parts, votes }] = [attempt, state]
    const [part, home] = [parts[0]!, { partition: epoch.partition, epoch: epoch.epoch }]
    const partition = partitionOf(part.actor, store.partitions)
    const fence = { partition, epoch: driver.state.routes[partition]!.epoch }
    const onReply = (reply: Reply): void => {
      this.requests--
      this.perform(attempt, Protocol.onReply(state, interpret(reply, fence)))
    }
    attempt.votes = votes
    this.requests++
    const bytes = votes.reduce((sum, { answer, writes }) => sum + sizeOf(writes, [], answer), 0)
    if (bytes > settings.maxStepBytes / 2) return onReply({ _tag: "Unfit" })
    if (kind === "Lock") {
      const lock = { _tag: kind, id, home, part, isFirst: votes.length === 0, next: parts[1]!.actor }
      return owners.ask(epoch, partition, lock, onReply, transaction.principal)
    }
    attempt.isOwnCommit = owners.isLocal(partition)
    const isCall = client._tag === "Call"
    const decide: Decide = {
      _tag: kind,
      id,
      home,
      part,
      epoch: fence.epoch,
      votes,
      receipt: attempt.receipt = transaction.receipt(),
      fingerprints: isCall ? client.fingerprints : [],
      key: !isCall || client.isAnonymous ? "none" : client.key.isDerived ? "derived" : "given"
    }
    owners.ask(epoch, partition, decide, onReply, transaction.principal)
  }

  private readReceipt(attempt: Attempt, fence: Protocol.Fence): void {
    const row = attempt.receipt[0]!
    readLatest(this.epoch, [row], ([value]) => {
      const ending: Ending | undefined = value &&
        { _tag: "Committed", outcome: outcomeIn(row, value), hasReceipt: true }
      this.perform(attempt, Protocol.onReceipt(fence, ending))
    })
  }

  private unlock({ id, isOwnCommit, votes }: Attempt, isCommitted: boolean, then?: () => void): void {
    const { epoch, owners } = this
    let awaited = 0
    for (const vote of votes) {
      const { actor, partition } = vote
      const [isReadable, isAwaited] = [isOwnCommit && owners.isLocal(partition), isCommitted && vote.isAwaited]
      this.requests++
      if (isAwaited) awaited++
      owners.ask(epoch, partition, { _tag: "Unlock", id, actor, isCommitted, isReadable, isAwaited }, () => {
        this.requests--
        if (isAwaited && --awaited === 0) then?.()
      })
    }
    if (awaited === 0) then?.()
  }
}
