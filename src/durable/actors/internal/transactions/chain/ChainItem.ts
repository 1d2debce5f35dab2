/** A part that has come along the chain. Its step stores a lock and sends the other parts on, or stores the verdict. */
import * as Protocol from "../../../../../protocols/transactions/Transactions.js"
import type { Host } from "../../Feature.js"
import { outOfTurn } from "../../partition/Declines.js"
import { callIdOf, type Delivery, type Epoch, type Row, sizeOf } from "../../partition/Epoch.js"
import type { PerEpoch } from "../../partition/PerEpoch.js"
import type { Ground, Refusal } from "../../rows/records.js"
import { type Reason, reserveKey } from "../../rows/transactions.js"
import { fullDetail } from "../../runtime/Capacity.js"
import type { Deferral, Draft, PartOwner, StepPart } from "../../step/Draft.js"
import type { Identity } from "../../step/Origin.js"
import type { Refused } from "../../step/Result.js"
import { principalOf } from "../attempts.js"
import { type Entry, entryOf, type Ledger, type Prepare, sendOf } from "../Ledger.js"
import { shortageOfLocks } from "../locks.js"
import { PartItem } from "../PartItem.js"
import { lockForSql, verdictForSql } from "./json.js"

interface Chain {
  readonly host: Host
  readonly ledgers: PerEpoch<Ledger>
  /** Stores the verdict "no" in a step that consumes the part. */
  abort(item: ChainItem, reason: Reason): void
  onDurable(epoch: Epoch, verdict: Entry): void
}

const refusal = (reason: Refused["reason"], detail: string): Refused => ({ _tag: "Refused", reason, detail })

const nothing = new Uint8Array(0)

export class ChainItem extends PartItem {
  private readonly chain: Chain
  private verdict: Entry | undefined = undefined

  constructor(
    feature: PartOwner<StepPart> & { readonly chain: Chain },
    epoch: Epoch,
    readonly delivery: Delivery,
    readonly prepare: Prepare
  ) {
    const transaction = { attempt: prepare.id, isLast: Protocol.isLast(prepare) }
    super(feature, epoch, prepare.parts[0]!, transaction, principalOf(epoch, delivery))
    this.chain = feature.chain
  }

  protected get hasLocks(): boolean {
    return this.prepare.prepared.length > 0
  }

  identity(): Identity {
    return { name: callIdOf(this.delivery.call) }
  }

  override onDeclined(reason: Refusal, detail: string, ground?: Ground): void {
    if (!this.epoch.isNext(this.delivery)) return this.epoch.decline(this.delivery, "Overloaded", outOfTurn)
    super.onDeclined(reason, detail, ground)
  }

  protected abort(reason: Reason): void {
    this.chain.abort(this, reason)
  }

  vote(draft: Draft, answer: Uint8Array): Refused | undefined {
    const { epoch, prepare } = this
    const oversize = this.oversizeOf(prepare.prepared, answer)
    if (oversize !== undefined) return oversize
    const reason = this.failureIn(draft, answer)
    if (reason === undefined && !Protocol.isLast(prepare)) return void (draft.deferral = this.deferralOf(draft, answer))
    const { change } = reason === undefined
      ? Protocol.commit(prepare, answer, draft.hasWrites)
      : Protocol.abort(prepare, reason)
    this.verdict = verdictForSql(epoch.env, entryOf(change))
    draft.rows.push(this.verdict.row)
    return undefined
  }

  /**
   * A store that has a maximum may fill up while the actor is locked. It then accepts only commits that do not make it grow. So the
   * lock comes with a row as large as the growth of the step, and applying the step deletes that row.
   */
  private deferralOf(own: Draft, answer: Uint8Array): Deferral {
    const { actor: { epoch, id, key, type }, hasWrites } = own
    const { chain: { host, ledgers }, prepare: received } = this
    const { capacity, settings: { maxStepBytes }, store, time } = epoch.env
    const [{ isHot }, next] = [received.parts[0]!, received.parts[1]!.actor]
    return (step, growth) => {
      const hasReserve = growth > 0 && store.usage !== undefined
      const draft = { type: type.name, id, step, hasReserve, isHot, next, since: time.now() }
      const transition = Protocol.prepare(received, answer, draft, hasWrites)
      const lock = lockForSql(own, entryOf(transition.change))
      const send = sendOf(epoch, transition.prepare!, this.principal)
      const reserve: ReadonlyArray<Row> = hasReserve
        ? [{ table: "actors", key: reserveKey(key), value: new Uint8Array(growth) }]
        : []
      const writes = [lock.row, ...reserve]
      const bytes = sizeOf(writes, [send], nothing)
      if (bytes > maxStepBytes) {
        return refusal("TooLarge", `the lock has ${bytes} bytes, and the maximum is ${maxStepBytes} (maxStepBytes)`)
      }
      const shortage = shortageOfLocks(epoch.env, host.outbox, bytes, received.prepared.length === 0)
      if (shortage !== undefined) return shortage
      if (capacity.mayRefuse(bytes) || !capacity.take(sizeOf(reserve, [send], nothing))) {
        return refusal("Full", fullDetail)
      }
      return { writes, sends: [send], apply: () => ledgers.of(epoch).follow(lock) }
    }
  }

  onSubmitted(): void {
    this.chain.ledgers.of(this.epoch).follow(this.verdict!) // a step that is not deferred has one
  }

  committed(): void {
    this.chain.onDurable(this.epoch, this.verdict!)
  }
}
