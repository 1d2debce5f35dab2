/** Follows the transactions of a run on the real node. It releases the real messages of their protocol, which the model lacks. */
import type { HeldBy } from "../../../../durable/actors/internal/partition/Controls.js"
import type { Delivery } from "../../../../durable/actors/internal/partition/Epoch.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { actorKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import type { Client } from "../../../../durable/actors/internal/rows/transactions.js"
import { ChainItem } from "../../../../durable/actors/internal/transactions/chain/ChainItem.js"
import { canonical, keyOf, type Pending } from "../rules/cells.js"
import type { TransactionEvent } from "../rules/Move.js"
import type { Address } from "../tasks/Task.js"
import { startedBy } from "../tasks/transactions.js"
import type { LiveCall } from "./Holds.js"
import type { Stage } from "./Stage.js"

interface Live {
  /** The id of the real attempt. */
  readonly id: string
  /** The calls that have arrived, each with the owner that has it. */
  readonly calls: ReadonlyArray<readonly [LiveCall, HeldBy]>
}

const isClientOf = ({ call, from, outcomes }: Pending, client: Client): boolean =>
  client._tag === "Call"
    ? outcomes === undefined
    : typeof from !== "string" && keyOf(client) === keyOf(from) &&
      canonical(startedBy(client)) === canonical({ call, outcomes })

export class LiveTransactions {
  /** By the names of the model's cells. */
  private readonly all = new Map<string, Live>()

  constructor(private readonly stage: Stage, private readonly callOf: (name: string, pending: Pending) => LiveCall) {}

  private get ledgers() {
    const { named: { transactions }, partitions } = this.stage.hosting
    return Array.from(partitions.values(), ({ epoch }) => transactions.ledgers.of(epoch).state)
  }

  private get attempts(): ReadonlyArray<{ readonly id: string; readonly client: Client }> {
    return this.ledgers.flatMap(({ records }) =>
      [...records].flatMap(([, { client, running: id }]) => id === undefined ? [] : { id, client })
    )
  }

  /** The number of sends that are parts. An attempt has one until its decision. */
  get sends(): number {
    return this.attempts.filter(({ id }) => this.ledgers.every(({ verdicts }) => verdicts.get(id) === undefined)).length
  }

  follow(event: TransactionEvent): void {
    const { stage } = this
    switch (event._tag) {
      case "Transact":
        return this.transact(event)
      case "Settle":
        return this.settle(event.actor)
      case "Finish":
        return this.finish(event)
      case "Expire": {
        const { value } = this.partOf(event.transaction)
        const { epoch } = stage.hosting.partitions.get(value.call.partition)!
        const prepare = records.body.decode(value.call.body) as records.BodyOf<"Prepare"> // see `partOf`
        const item = new ChainItem(stage.hosting.named.transactions, epoch, value, prepare)
        return void stage.run(() => item.onDeclined("Overloaded", event.detail))
      }
    }
  }

  /** Waits until the node holds the next part of a transaction. */
  partOf(transaction: string): { readonly value: Delivery; readonly release: () => void } {
    const { id } = this.all.get(transaction)!
    return this.stage.until("no part arrives", () => this.take((body) => body._tag === "Prepare" && body.id === id))
  }

  settle({ id, type }: Address): void {
    const actor = actorKey(type, id)
    const lock = () => this.ledgers.flatMap(({ locks }) => locks.get(actor)?.id ?? [])[0]
    const attempt = lock()
    this.notify(
      `${keyOf({ id, type })} stays locked`,
      (body) => body._tag === "Settle" && body.actor === actor && body.id === attempt,
      () => lock() === undefined
    )
  }

  private take(matches: (body: records.Body) => boolean) {
    return this.stage.holds.take("delivery", ({ call }) => matches(records.body.decode(call.body)))
  }

  /** A notice is repeated until it has had its effect. */
  private notify(otherwise: string, matches: (body: records.Body) => boolean, isDone: () => boolean): void {
    this.stage.until(otherwise, () => {
      for (let held = this.take(matches); held !== undefined; held = this.take(matches)) this.stage.run(held.release)
      return isDone()
    })
  }

  private deliver({ body }: LiveCall): HeldBy {
    const { stage } = this
    const arrival = () => stage.holds.take("delivery", ({ call }) => call.body === body)
    const { epoch, release } = stage.until("the transaction does not arrive", arrival)
    stage.run(release)
    return epoch
  }

  private transact(
    { call: name, isNew, pending, transaction }: TransactionEvent & { readonly _tag: "Transact" }
  ): void {
    const call = pending.outcomes === undefined ? this.callOf(name, pending) : undefined
    const calls: Live["calls"] = call === undefined ? [] : [[call, this.deliver(call)]]
    const running = isNew ? undefined : this.all.get(transaction)!
    if (running !== undefined) {
      return void this.all.set(transaction, { ...running, calls: [...running.calls, ...calls] })
    }
    const known = new Set(Array.from(this.all.values(), ({ id }) => id))
    const { id } = this.stage.until(
      "the transaction does not begin",
      () => this.attempts.find(({ client, id }) => !known.has(id) && isClientOf(pending, client))
    )
    this.all.set(transaction, { id, calls })
  }

  private finish({ isGivenUp, transaction }: TransactionEvent & { readonly _tag: "Finish" }): void {
    const { stage } = this
    const { calls, id } = this.all.get(transaction)!
    this.all.delete(transaction)
    // a new owner of the record learns of the callers from their repetitions
    for (const [call, epoch] of calls) if (!epoch.isOpen) this.deliver(call)
    stage.holds.skippedAttempts = isGivenUp ? stage.env.settings.maxJobAttempts : 0
    this.notify(
      "the transaction does not end",
      (body) => body._tag === "Finish" && body.id === id,
      () => this.attempts.every((one) => one.id !== id)
    )
    stage.holds.skippedAttempts = undefined
  }
}
