/** What one step does to transactions: it may be a part of one, and its handler may start others. */
import * as Protocol from "../../../protocols/transactions/Transactions.js"
import { type Row, sizeOf } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { type ClientOf, reserveKey } from "../rows/transactions.js"
import { fullDetail } from "../runtime/Capacity.js"
import type { Deferral, Draft, StepPart } from "../step/Draft.js"
import { type Outbox, transactionAccounts } from "../step/Outbox.js"
import type { Refused } from "../step/Result.js"
import { isSupported, tooEarly } from "./attempts.js"
import { lockForSql, verdictForSql } from "./json.js"
import { type Entry, entryOf, type Ledger, type Prepare, sendOf, startedIn, type Values } from "./Ledger.js"
import { PartItem } from "./PartItem.js"

const refusal = (reason: Refused["reason"], detail: string): Refused => ({ _tag: "Refused", reason, detail })

const nothing = new Uint8Array(0)

export class TransactionsPart implements StepPart {
  private readonly started: Array<Entry> = []
  private entries: ReadonlyArray<Entry> = []

  /** `onDurable` continues the transaction of a note that this step has stored. */
  constructor(
    private readonly draft: Draft,
    private readonly ledger: Ledger,
    private readonly outbox: Outbox,
    private readonly onDurable: (entry: Entry) => void
  ) {}

  start(client: ClientOf<"Actor">): void {
    const { epoch } = this.ledger
    const { outboxCapacity } = epoch.env.settings
    if (this.started.length >= outboxCapacity) {
      throw new RangeError(`a step can start at most ${outboxCapacity} transactions (outboxCapacity)`)
    }
    const entry = entryOf(Protocol.postpone<Values>(epoch.unique(), client).change)
    const [bytes, most] = [entry.row.value!.length, Math.floor(epoch.env.settings.maxStepBytes / 4)]
    if (bytes > most) {
      throw new RangeError(`the transaction has ${bytes} bytes, and the maximum is ${most} (maxStepBytes / 4)`)
    }
    this.started.push(entry)
    // the keys decide before this part writes whether the step has changed anything
    this.draft.rows.push(entry.row)
  }

  write(outcome: Uint8Array): Refused | undefined {
    const { draft: { actor, input }, started } = this
    if (started.length > 0) {
      if (!isSupported(actor.epoch.env.membership)) {
        const { detail, reason } = tooEarly(actor.epoch.env)
        return refusal(reason, detail)
      }
      const shortage = this.ledger.backlog.refusalOf(this.draft, started.map((one) => startedIn(one)!))
      if (shortage !== undefined) return shortage
    }
    this.entries = started
    return input instanceof PartItem ? this.vote(input.prepare, outcome) : undefined
  }

  private vote(received: Prepare, outcome: Uint8Array): Refused | undefined {
    const { draft, draft: { actor: { epoch, type }, hasWrites } } = this
    const bytes = received.prepared.reduce((sum, { answer }) => sum + answer.length, outcome.length)
    const most = Math.floor(epoch.env.settings.maxStepBytes / 4)
    if (bytes > most) {
      return refusal("TooLarge", `the answers have ${bytes} bytes, and the maximum is ${most} (maxStepBytes / 4)`)
    }
    const answer = records.outcome.decode(outcome)
    if (answer._tag !== "Failure" && !Protocol.isLast(received)) {
      return void (draft.deferral = this.deferralOf(received, outcome, hasWrites))
    }
    const tag: unknown = answer._tag === "Failure" && Object(type.read("failure", answer.value, undefined))._tag
    const { change } = answer._tag === "Failure"
      ? Protocol.abort(received, { outcome, tag: typeof tag === "string" ? tag : undefined })
      : Protocol.commit(received, outcome, hasWrites)
    const verdict = verdictForSql(epoch.env, entryOf(change))
    draft.rows.push(verdict.row)
    this.entries = [...this.started, verdict]
    return undefined
  }

  /**
   * A store that has a maximum may fill up while the actor is locked. It then accepts only commits that do not make it grow. So the
   * lock comes with a row as large as the growth of the step, and applying the step deletes that row.
   */
  private deferralOf(received: Prepare, answer: Uint8Array, hasWrites: boolean): Deferral {
    const { draft: { actor: { epoch, id, key, type } }, ledger, outbox } = this
    const { capacity, settings: { maxOutboxBytes, maxStepBytes }, store, time } = epoch.env
    const [{ isHot }, next] = [received.parts[0]!, received.parts[1]!.actor]
    return (step, growth) => {
      const hasReserve = growth > 0 && store.usage !== undefined
      const draft = { type: type.name, id, step, hasReserve, isHot, next, since: time.now() }
      const transition = Protocol.prepare(received, answer, draft, hasWrites)
      const [lock, send] = [lockForSql(this.draft, entryOf(transition.change)), sendOf(epoch, transition.prepare!)]
      const reserve: ReadonlyArray<Row> = hasReserve
        ? [{ table: "actors", key: reserveKey(key), value: new Uint8Array(growth) }]
        : []
      const writes = [lock.row, ...reserve]
      const bytes = sizeOf(writes, [send], nothing)
      if (bytes > maxStepBytes) {
        return refusal("TooLarge", `the lock has ${bytes} bytes, and the maximum is ${maxStepBytes} (maxStepBytes)`)
      }
      // a lock brings its transaction nearer to its end, so locks always have some room. Later ones get enough for the largest transaction
      const room = Math.max(maxOutboxBytes / 4, received.prepared.length === 0 ? 0 : 4 * maxStepBytes)
      const shortage = outbox.usedBy(transactionAccounts.locks) < room
        ? undefined
        : outbox.shortage(() => [{ accounts: [transactionAccounts.locks], bytes }])
      if (shortage !== undefined) return refusal("OutboxFull", shortage.detail)
      if (capacity.mayRefuse(bytes) || !capacity.take(sizeOf(reserve, [send], nothing))) {
        return refusal("Full", fullDetail)
      }
      return { writes, sends: [send], apply: () => ledger.follow(lock) }
    }
  }

  apply(): void {
    for (const entry of this.entries) this.ledger.follow(entry)
  }

  committed(): void {
    for (const entry of this.entries) this.onDurable(entry)
  }
}
