/**
 * Drives `protocols/transactions/Transactions.ts`, whose locks and verdicts are stored. It serves a store without foreign
 * writes, a transaction whose parts do not fit into one commit, and those that an earlier owner has left open.
 */
import * as Protocol from "../../../../../protocols/transactions/Transactions.js"
import type { Caller } from "../../calls/Caller.js"
import type { Host, Partition } from "../../Feature.js"
import type { Keys } from "../../keys/Keys.js"
import { type Delivery, type Epoch, removal } from "../../partition/Epoch.js"
import { PerEpoch } from "../../partition/PerEpoch.js"
import type * as records from "../../rows/records.js"
import { type Reason, reserveKey } from "../../rows/transactions.js"
import { fullDetail } from "../../runtime/Capacity.js"
import type { Hangs } from "../Hangs.js"
import { type Entry, entryOf, type Ledger } from "../Ledger.js"
import { noteEnd } from "../locks.js"
import type { Starts } from "../Starts.js"
import { acknowledge, acknowledgeRepetition, announce } from "./announce.js"
import { Calls } from "./Calls.js"
import type { ChainItem } from "./ChainItem.js"

export class Chain {
  readonly calls: PerEpoch<Calls>

  constructor(
    readonly host: Host,
    keys: Keys,
    private readonly caller: Caller,
    readonly ledgers: PerEpoch<Ledger>,
    private readonly starts: PerEpoch<Starts>,
    private readonly hangs: Hangs
  ) {
    this.calls = new PerEpoch((epoch) => new Calls(ledgers.of(epoch), keys.tables.of(epoch)))
  }

  open(epoch: Epoch): void {
    const ledger = this.ledgers.of(epoch)
    for (const [, verdict] of ledger.state.verdicts) announce(ledger, this.caller, verdict)
  }

  onDurable(epoch: Epoch, { change }: Entry): void {
    if (change._tag === "Verdict") announce(this.ledgers.of(epoch), this.caller, change.note!)
  }

  abort({ delivery, epoch, prepare }: ChainItem, reason: Reason): void {
    const transition = Protocol.abort(prepare, reason)
    const onCommitted = () => this.onDurable(epoch, entryOf(transition.change))
    this.ledgers.of(epoch).submit(transition, { delivery, onCommitted })
  }

  /** The step goes through an activation. Otherwise the next one could read the actor's row before that step is durable. */
  settle(epoch: Epoch, delivery: Delivery, notice: records.BodyOf<"Settle">): void {
    const ledger = this.ledgers.of(epoch)
    if (Protocol.settle(ledger.state, notice) === undefined) return acknowledgeRepetition(epoch, delivery)
    const { draft } = ledger.state.locks.get(notice.actor)!
    // during a handover there is no actor, and the notice goes to the next owner
    const actor = this.host.wake(epoch, draft.type, draft.id)
    actor?.whenLoaded(() => {
      const transition = Protocol.settle(ledger.state, notice)
      if (transition === undefined) return acknowledgeRepetition(epoch, delivery)
      const unlock = entryOf(transition.change)
      const writes = [unlock.row, ...draft.hasReserve ? [removal("actors", reserveKey(actor.key))] : []]
      ledger.follow(unlock)
      noteEnd(actor, { id: notice.id, draft }, notice.isCommitted)
      actor.endPrepared(transition.applied?.step, { writes, onCommitted: () => acknowledge(epoch, delivery) })
    })
  }

  finish({ epoch, locks }: Partition, delivery: Delivery, notice: records.BodyOf<"Finish">): void {
    const ledger = this.ledgers.of(epoch)
    locks.hold({ table: "keys", name: notice.record, keys: () => [] }, (_, release) => {
      const ending = Protocol.finish(ledger.state, notice)
      const client = ending && ledger.state.records.get(notice.record)!.client
      if (client?._tag !== "Call") release()
      if (ending === undefined || client === undefined) return acknowledgeRepetition(epoch, delivery)
      this.hangs.note(client, notice.result)
      const hasEnded = client._tag === "Call"
        ? this.calls.of(epoch).finish(delivery, ending, client, notice.result, release)
        : this.starts.of(epoch).finish(notice.record, notice.result, () => acknowledge(epoch, delivery))
      if (hasEnded) {
        epoch.env.counters[notice.result._tag === "Committed" ? "committedTransactions" : "abortedTransactions"]++
      } else epoch.decline(delivery, "Full", fullDetail)
    })
  }
}
