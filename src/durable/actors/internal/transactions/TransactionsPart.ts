/** What one step does to transactions: it may be a part of one, and its handler may start others. */
import * as Protocol from "../../../../protocols/transactions/Transactions.js"
import type { ClientOf } from "../rows/transactions.js"
import type { Draft, StepPart } from "../step/Draft.js"
import type { Refused } from "../step/Result.js"
import { type Entry, entryOf, type Ledger, startedIn, type Values } from "./Ledger.js"
import { PartItem } from "./PartItem.js"

export class TransactionsPart implements StepPart {
  private readonly started: Array<Entry> = []

  /** `onStarted` gets the name of each record that this step has stored. */
  constructor(
    private readonly draft: Draft,
    private readonly ledger: Ledger,
    private readonly onStarted: (name: string) => void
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
    this.draft.footprint.check()
  }

  write(outcome: Uint8Array): Refused | undefined {
    const { draft: { input }, started } = this
    if (started.length > 0) {
      const shortage = this.ledger.backlog.refusalOf(this.draft, started.map((one) => startedIn(one)!))
      if (shortage !== undefined) return shortage
    }
    return input instanceof PartItem ? input.vote(this.draft, outcome) : undefined
  }

  apply(): void {
    const { input } = this.draft
    for (const entry of this.started) this.ledger.follow(entry)
    if (input instanceof PartItem) input.onSubmitted()
  }

  committed(): void {
    for (const { change } of this.started) this.onStarted(change.key)
  }
}
