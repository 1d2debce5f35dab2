/** A transaction for which a caller waits. It holds the lock of its key's row, so a repetition reads that row only after its end. */
import { receiptKey } from "../../../../../protocols/durable-actors/Sessions.js"
import { canOmitReceipt } from "../../calls/receipts.js"
import type { Principal } from "../../hosts/Driver.js"
import type { KeyTable } from "../../keys/KeyTable.js"
import { type Delivery, type Epoch, type Row, sizeOf } from "../../partition/Epoch.js"
import * as records from "../../rows/records.js"
import type { ClientOf, Part, Result } from "../../rows/transactions.js"
import { fullDetail } from "../../runtime/Capacity.js"
import type { Charge } from "../../step/Outbox.js"
import { isFailure } from "../attempts.js"
import { chargeOfAttempt } from "../Ledger.js"
import type { Transaction } from "./Coordinator.js"
import type { Ending } from "./messages.js"
import { blank, whenReadable } from "./receipts.js"

interface Site {
  readonly name: string
  readonly epoch: Epoch
  readonly keys: KeyTable
  readonly delivery: Delivery
  readonly principal: Principal
  readonly release: () => void
  readonly beginChain: () => void
}

export class CalledTransaction implements Transaction {
  readonly name: string
  readonly principal: Principal
  readonly charge: Charge
  private rows: ReadonlyArray<Row> = []

  constructor(readonly client: ClientOf<"Call">, readonly parts: ReadonlyArray<Part>, private readonly site: Site) {
    this.name = site.name
    this.principal = site.principal
    this.charge = chargeOfAttempt(client, site.delivery.call.body.length)
  }

  /**
   * Returns the rows that recognize a repetition: those of its key, and the receipt of the call. A key of the application also
   * answers the retries of this call, if it outlives them, and then no receipt is needed.
   */
  receipt(): ReadonlyArray<Row> {
    const { client, site: { delivery, delivery: { call: { sentAt, sequence, session } }, epoch, keys } } = this
    const ofKey = client.isAnonymous ? [] : keys.rowsOf(client, blank)
    if (this.hasOwnKey && canOmitReceipt(epoch, delivery)) return this.rows = ofKey
    const value = records.stored.encode({ _tag: "Receipt", sentAt, outcome: blank })
    return this.rows = [...ofKey, { table: "answers", key: receiptKey(session, sequence), value }]
  }

  private get hasOwnKey(): boolean {
    return !this.client.isAnonymous && !this.client.key.isDerived
  }

  isWanted(): boolean {
    const { delivery, epoch, principal } = this.site
    return epoch.isNext(delivery) && epoch.env.tasks.now() < principal.deadline
  }

  onEnd(ending: Ending | undefined, isOwnCommit: boolean): void {
    const { rows, site: { beginChain, delivery, epoch, release } } = this
    if (ending?._tag === "Aborted") return this.abort(ending)
    if (ending?._tag === "Committed") {
      const hasReceipt = ending.hasReceipt && rows.at(-1)!.table === "answers"
      epoch.env.driver.request({ _tag: "Decline", delivery, outcome: ending.outcome, hasReceipt })
      if (!ending.hasReceipt) return release()
      return whenReadable(epoch, isOwnCommit, () => {
        epoch.adopt(rows)
        release()
      })
    }
    // if the partition moves, the caller turns to the next owner
    if (epoch.status === "serving") {
      if (ending === undefined) epoch.reply(delivery, { _tag: "Absent" })
      else beginChain()
    }
    release()
  }

  /** The host of the part logs the stack, but does not know the key by which an operator searches. */
  private logCrash(reason: records.Outcome): void {
    if (reason._tag !== "Crashed") return
    const subject = `the transaction with the key ${JSON.stringify(this.client.key.text)}`
    this.site.epoch.env.tasks.warn(subject, `${subject} has had no effect, because ${reason.detail}`)
  }

  /** The answer takes a step, because a later owner may have committed the same key. */
  private abort(result: Result): void {
    const { client, client: { fingerprints, key }, site: { delivery, epoch, keys, release } } = this
    const outcome = records.outcome.encode({ _tag: "Transacted", fingerprints, result, isKeyUnused: key.isDerived })
    const writes = this.hasOwnKey && isFailure(result) ? keys.rowsOf(client, outcome) : []
    const mayGrow = writes.length > 0
    if (this.hasOwnKey && result._tag === "Aborted") this.logCrash(records.outcome.decode(result.reason.outcome))
    if (!mayGrow || epoch.env.capacity.take(sizeOf(writes, [], blank))) {
      return void epoch.step({ writes, delivery, outcome, mayGrow, onCommitted: release })
    }
    epoch.decline(delivery, "Full", fullDetail)
    release()
  }
}
