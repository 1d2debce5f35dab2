/**
 * The transactions for which callers wait, at the partition of their keys. The record holds a key until its transaction has ended,
 * and the key's row takes over in the same commit. Both are read and changed under the lock of that row, so a repeated call always
 * finds one of them.
 */
import * as Protocol from "../../../../../protocols/transactions/Transactions.js"
import type { Principal } from "../../hosts/Driver.js"
import type { KeyTable } from "../../keys/KeyTable.js"
import { type Delivery, type Row, sizeOf } from "../../partition/Epoch.js"
import * as records from "../../rows/records.js"
import type { ClientOf, Part, Result } from "../../rows/transactions.js"
import { fullDetail } from "../../runtime/Capacity.js"
import { attemptOf, isFailure } from "../attempts.js"
import type { Ledger, Transition, Values } from "../Ledger.js"
import { acknowledge } from "./announce.js"

const hasEffect = (result: Result): boolean => result._tag === "Committed" && result.hasWrites

const noRoom = (): Result => ({
  _tag: "Aborted",
  position: 0,
  reason: { outcome: records.outcome.encode({ _tag: "Refused", reason: "Full", detail: fullDetail }), tag: undefined }
})

export class Calls {
  /** By the names of their records. A new owner has none, because callers repeat their calls. */
  private readonly waiting = new Map<string, ReadonlyArray<Delivery>>()

  constructor(private readonly ledger: Ledger, private readonly keys: KeyTable) {}

  /** Begins a transaction, or joins the one that has this key. */
  begin(
    name: string,
    delivery: Delivery,
    client: ClientOf<"Call">,
    parts: ReadonlyArray<Part>,
    principal: Principal
  ): void {
    const { ledger } = this
    const transition = Protocol.begin<Values>(ledger.state, attemptOf(ledger.epoch, name), parts, client)
    if (transition !== undefined) ledger.submit(transition, { mayGrow: true }, principal)
    this.waiting.set(name, [...this.callersOf(name), delivery])
  }

  private callersOf(name: string): ReadonlyArray<Delivery> {
    return this.waiting.get(name)?.filter((delivery) => this.ledger.epoch.isNext(delivery)) ?? []
  }

  /**
   * As for an ask, a key of the application keeps an answer or a declared failure. Any other key only has to prevent a second effect.
   * For an anonymous one, the receipt of its only call does that, if that call has reached this owner.
   */
  private needsKey({ isAnonymous, key }: ClientOf<"Call">, result: Result, isAnswered: boolean): boolean {
    if (isAnonymous) return hasEffect(result) && !isAnswered
    return key.isDerived ? hasEffect(result) : result._tag === "Committed" || isFailure(result)
  }

  /** Ends a transaction. Call it under the lock of its key, which `release` gives up. */
  finish(notice: Delivery, ending: Transition, client: ClientOf<"Call">, result: Result, release: () => void): boolean {
    const { keys, ledger, ledger: { epoch } } = this
    const name = ending.change.key
    const callers = this.callersOf(name)
    const isStored = this.needsKey(client, result, callers.length > 0)
    const isKeyUnused = client.key.isDerived && !isStored
    const outcome = records.outcome.encode({
      _tag: "Transacted",
      fingerprints: client.fingerprints,
      result,
      isKeyUnused
    })
    const writes: ReadonlyArray<Row> = isStored ? keys.rowsOf(client, outcome) : []
    const hasRoom = !isStored || epoch.env.capacity.take(sizeOf(writes, [], new Uint8Array(0)))
    if (!hasRoom && !hasEffect(result)) return this.finish(notice, ending, client, noRoom(), release)
    this.waiting.delete(name)
    const onCommitted = (): void => {
      release()
      acknowledge(epoch, notice)
    }
    // a step that may grow would tell its caller "not executed" if the store refused it
    if (hasRoom) ledger.submit(ending, { writes, delivery: callers[0], outcome, mayGrow: false, onCommitted })
    for (const delivery of callers.slice(hasRoom ? 1 : 0)) epoch.step({ delivery, outcome })
    if (hasRoom) return true
    // no actor is locked any longer. The record holds the key until the store has room, and each repeated notice answers new callers
    release()
    return false
  }
}
