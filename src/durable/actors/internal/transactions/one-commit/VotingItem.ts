/** A part in the mailbox of its actor. It answers its coordinator with a vote, or as the last part with the outcome. */
import { type Fence, hasEnded } from "../../../../../protocols/transactions/Coordinator.js"
import { invariant } from "../../errors.js"
import type { Host } from "../../Feature.js"
import type { Principal } from "../../hosts/Driver.js"
import { type Epoch, sizeOf } from "../../partition/Epoch.js"
import * as records from "../../rows/records.js"
import type { Reason } from "../../rows/transactions.js"
import type { Draft, PartOwner, StepPart } from "../../step/Draft.js"
import type { Identity } from "../../step/Origin.js"
import type { Refused } from "../../step/Result.js"
import { PartItem } from "../PartItem.js"
import { changesListings, type Locks } from "./Locks.js"
import type { Decide, Lock, Reply } from "./messages.js"
import { assertConfirmed, blank, withOutcome } from "./receipts.js"

interface Site {
  readonly host: Host
  readonly feature: PartOwner<StepPart>
  readonly epoch: Epoch
  readonly locks: Locks
  readonly items: Set<VotingItem>
}

const withdrawn: Refused = { _tag: "Refused", reason: "Overloaded", detail: "its transaction begins again" }

export class VotingItem extends PartItem {
  readonly delivery = undefined
  /** True once its step is prepared or submitted. */
  hasStep = false
  /** What it answers when that step is durable. */
  private verdict: Reply | undefined = undefined
  /** The last ticket of the epoch when its handler ended. */
  private ticket = Infinity

  constructor(
    private readonly site: Site,
    private readonly request: Lock | Decide,
    principal: Principal,
    private readonly onReply: (reply: Reply) => void
  ) {
    super(site.feature, site.epoch, request.part, { attempt: request.id, isLast: request._tag === "Decide" }, principal)
  }

  protected get hasLocks(): boolean {
    const { request } = this
    return request._tag === "Lock" ? !request.isFirst : request.votes.length > 0
  }

  override offer(host: Host): void {
    const { epoch, request } = this
    invariant(request._tag === "Lock" || request.epoch === epoch.epoch, "only the epoch that it names executes Decide")
    super.offer(host)
  }

  identity(): Identity {
    return { name: `${this.request.id}/${this.part.position}` }
  }

  /** Only its first reply counts. */
  reply(reply: Reply): void {
    if (this.site.items.delete(this)) this.onReply(reply)
  }

  onMoved({ epoch, partition }: Fence = this.epoch): void {
    this.reply({ _tag: "Moved", fence: { partition, epoch } })
  }

  override onDeclined(reason: records.Refusal, detail: string, ground?: records.Ground): void {
    if (this.epoch.status !== "serving") this.onMoved()
    else if (ground === "ExceedsCommit") this.reply({ _tag: "Unfit" })
    else super.onDeclined(reason, detail, ground)
  }

  protected abort(reason: Reason): void {
    this.reply({ _tag: "Aborted", position: this.part.position, reason })
  }

  vote(draft: Draft, answer: Uint8Array): Refused | undefined {
    const { epoch, part: { actor, position }, request, site: { locks } } = this
    this.ticket = epoch.ticket
    const oversize = this.oversizeOf(request._tag === "Decide" ? request.votes : [], answer)
    if (oversize !== undefined) return oversize
    const reason = this.failureIn(draft, answer)
    if (reason !== undefined) return void (this.verdict = { _tag: "Aborted", position, reason })
    if (request._tag === "Decide") return this.decide(draft, request, answer)
    const { hasWrites } = draft
    draft.deferral = (step, stepGrowth) => {
      const lock = locks.prepare(request, step, stepGrowth)
      if ("_tag" in lock) return lock
      const { growth, writes } = lock
      const isAwaited = changesListings(step)
      const vote = {
        isAwaited,
        actor,
        position,
        partition: epoch.partition,
        epoch: epoch.epoch,
        answer,
        writes,
        growth,
        hasWrites
      }
      const apply = (): void => {
        this.hasStep = true
        locks.add(lock)
      }
      const { ticket } = this.site.host.partitions.get(epoch.partition)!.actors.get(actor)!.memory // it runs this step
      const onDurable = (): void => {
        invariant(ticket <= epoch.committed, "an actor votes only when its earlier steps are durable")
        this.reply({ _tag: "Voted", vote })
      }
      return { writes: [], sends: [], apply, onDurable }
    }
    return undefined
  }

  private decide(
    draft: Draft,
    { fingerprints, home, key, receipt, votes }: Decide,
    answer: Uint8Array
  ): Refused | undefined {
    const { owned, routes } = this.epoch.env.driver.state
    // the store would refuse the whole batch, and so end this epoch too
    const stale = [home, ...votes].find((one) =>
      hasEnded(one, routes) || (owned[one.partition]?.epoch === one.epoch && owned[one.partition]!.phase === "closed")
    )
    if (stale !== undefined) {
      this.onMoved(stale)
      return withdrawn
    }
    const answers = [...votes, { position: this.part.position, answer }].sort((a, b) => a.position - b.position)
    const hasWrites = draft.hasWrites || votes.some((one) => one.hasWrites)
    // a voter with rows must not be told to drop them after they are stored
    const hasReceipt = hasWrites || key === "given" || votes.some(({ writes }) => writes.length > 0)
    const outcome = records.outcome.encode({
      _tag: "Transacted",
      fingerprints,
      result: { _tag: "Committed", answers: answers.map((one) => one.answer), hasWrites },
      isKeyUnused: key === "derived" && !hasReceipt
    })
    const own = hasReceipt ? receipt.map((row) => withOutcome(row, outcome)) : []
    const parts = [
      { partition: home.partition, epoch: home.epoch, writes: own },
      ...votes.map(({ epoch, partition, writes }) => ({ partition, epoch, writes }))
    ]
    draft.foreign = {
      parts,
      bytes: parts.reduce((sum, { writes }) => sum + sizeOf(writes, [], blank), 0),
      growth: votes.reduce((sum, { growth }) => sum + growth, own[0]?.table === "keys" ? sizeOf(own, [], blank) : 0)
    }
    this.verdict = { _tag: "Committed", outcome, hasReceipt }
    return undefined
  }

  onSubmitted(): void {
    this.hasStep = true
  }

  committed(): void {
    assertConfirmed(this.epoch, this.ticket)
    this.reply(this.verdict!) // each step of a part has voted
  }
}
