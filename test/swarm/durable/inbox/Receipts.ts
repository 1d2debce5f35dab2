/**
 * The table of receipts in memory, the table that the application changes in `once`, and the transactions that write both.
 *
 * As in PostgreSQL, a transaction holds the lock on the key of its receipt until it ends. If its connection breaks or its host
 * freezes, that may last until the limit for idle transactions.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type { SqlError } from "effect/sql/SqlError"
import { PoolShare } from "../../../../src/durable/inbox/internal/PoolShare.js"
import type { ReceiptTable, Verdict } from "../../../../src/durable/inbox/internal/ReceiptTable.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import { sqlError } from "../../../../src/postgres/client.js"
import type { Stage } from "../Setting.js"
import { type Connections, eventsOf, lost } from "./Connections.js"

const events = {
  conflict: "inbox: a change meets a serialization failure",
  found: "inbox: an attempt finds its receipt",
  locked: "inbox: an attempt meets the open transaction of another",
  kept: "inbox: the sweep keeps a receipt"
}

export const rareEvents = [...Object.values(events), ...eventsOf("a COMMIT"), ...eventsOf("a statement")]

interface Receipt {
  readonly key: string
  readonly work: string
  readonly result: string
  /** The changes that have committed with it. */
  readonly changes: ReadonlyArray<string>
  readonly reviewAt: number
}

class Transaction {
  receipt: Pick<Receipt, "key" | "result" | "work"> | undefined
  readonly changes: Array<string> = []
  idleMillis = Infinity
  /** When the server rolls it back, unless a statement comes before. */
  endsAt = Infinity
  /** Whether its client has lost the connection. The server may not know that yet. */
  isBroken = false
}

class Open extends Context.Service<Open, Transaction>()("synod/swarm/Transaction") {}

const current = Effect.map(Effect.serviceOption(Open), Option.getOrUndefined)

const conflict = Exit.fail(
  sqlError("a planted conflict", Object.assign(new Error("a planted conflict"), { code: "40001" }))
)

export interface Watcher {
  /** Called after a change has committed. */
  onChange(id: string): void
  /** Called after the receipt of a change was deleted. */
  onDeletion(id: string): void
}

export class Receipts {
  /** The committed rows of the application's table. */
  changes: ReadonlyArray<string> = []
  private receipts = new Map<string, Receipt>()
  /** The last transaction that has locked each key. */
  private readonly locks = new Map<string, Transaction>()
  /** It is a minute in PostgreSQL, and safety must not depend on it. */
  private readonly reviewMillis: number
  /** The database's own `idle_in_transaction_session_timeout`. */
  private readonly idleMillis: number | undefined

  constructor(
    private readonly stage: Stage,
    private readonly connections: Connections,
    private readonly watcher: Watcher
  ) {
    const { draws, setting: { tempo } } = stage
    this.reviewMillis = draws.pick([0, 0, tempo, 10 * tempo])
    this.idleMillis = draws.pick([undefined, 3 * tempo])
  }

  /** For each receipt, the changes that have committed with it. */
  get stored(): ReadonlyArray<ReadonlyArray<string>> {
    return [...this.receipts.values()].map(({ changes }) => changes)
  }

  /** Takes a backup, and returns the function that restores it. */
  backUp(): () => void {
    const { changes } = this
    const receipts = new Map(this.receipts)
    return () => void Object.assign(this, { changes, receipts })
  }

  /** Inserts a row into the application's table. */
  change(process: Process, id: string): Effect.Effect<void, SqlError> {
    const { allows, count, draws, isHealed } = this.stage
    const insert = this.statement(process, ({ changes }) => {
      if (!isHealed() && allows("conflicts") && draws.chance(0.1)) return false
      changes.push(id)
      return true
    })
    return Effect.flatMap(insert, (isInserted) => {
      if (isInserted) return Effect.void
      count(events.conflict)
      return conflict
    })
  }

  tableAt(process: Process): ReceiptTable {
    const { count, draws, now } = this.stage
    return {
      share: new PoolShare(draws.pick([2, 3, 10])),
      isInTransaction: Effect.map(current, (open) => open !== undefined),
      transaction: (body) => this.transact(process, body),
      checkConnection: this.statement(process, () => undefined),
      insert: (key, work, idleMillis) => {
        const complete = (result: string) =>
          this.statement(process, (open) => void (open.receipt = { key, work, result }))
        return this.statement(process, (open) => this.insert(open, key, work, idleMillis) ? { complete } : undefined)
      },
      overwrite: () => Effect.die("no work of the swarm uses a name twice"),
      read: (key) =>
        this.statement(process, () => {
          count(this.receipts.has(key) ? events.found : events.locked)
          return this.receipts.get(key)?.result
        }),
      due: (limit) =>
        this.statement(process, () => {
          const due = [...this.receipts.values()].filter(({ reviewAt }) => reviewAt <= now())
          return due.slice(0, limit).map(({ key, work }) => [key, work] as const)
        }),
      review: (verdicts) => this.statement(process, () => verdicts.forEach((verdict) => this.review(verdict)))
    }
  }

  private insert(open: Transaction, key: string, work: string, idleMillis: number): boolean {
    const isLocked = this.stage.now() < (this.locks.get(key)?.endsAt ?? -Infinity)
    if (isLocked || this.receipts.has(key)) return false
    this.locks.set(key, open)
    open.receipt = { key, work, result: "" }
    open.idleMillis = this.idleMillis ?? idleMillis
    return true
  }

  private review({ hasEnded, key }: Verdict): void {
    const receipt = this.receipts.get(key)
    if (receipt === undefined) return
    if (hasEnded) {
      this.receipts.delete(key)
      for (const id of receipt.changes) this.watcher.onDeletion(id)
    } else {
      this.stage.count(events.kept)
      this.receipts.set(key, { ...receipt, reviewAt: this.stage.now() + this.reviewMillis })
    }
  }

  /** Like Effect's `withTransaction`, it dies if the COMMIT or the ROLLBACK fails. */
  private transact<A, E, R>(
    process: Process,
    body: Effect.Effect<A, E, R>
  ): Effect.Effect<A, E | SqlError, R> {
    return Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function*() {
        const open = new Transaction()
        yield* this.send(process, open, "a statement", () => undefined)
        const exit = yield* Effect.exit(restore(Effect.provideService(body, Open, open)))
        const end = Exit.isSuccess(exit)
          ? this.send(process, open, "a COMMIT", () => this.commit(open))
          : this.send(process, open, "a statement", () => void (open.endsAt = -Infinity))
        yield* Effect.orDie(end)
        return yield* exit
      })
    )
  }

  /** Outside of a transaction, a statement commits at once. */
  private statement<A>(process: Process, run: (open: Transaction) => A): Effect.Effect<A, SqlError> {
    return Effect.flatMap(current, (open) => {
      if (open !== undefined) return this.send(process, open, "a statement", () => run(open))
      const own = new Transaction()
      return this.send(process, own, "a statement", () => {
        const result = run(own)
        this.commit(own)
        return result
      })
    })
  }

  private send<A>(
    process: Process,
    open: Transaction,
    what: string,
    run: () => A
  ): Effect.Effect<A, SqlError> {
    const { draws, now, setting: { tempo } } = this.stage
    const execute = () => {
      if (now() >= open.endsAt) return lost
      const result = run()
      if (open.endsAt > now()) open.endsAt = now() + open.idleMillis
      return Exit.succeed(result)
    }
    const onLoss = (): void => {
      open.isBroken = true
      if (draws.chance(0.7)) open.endsAt = Math.min(open.endsAt, now() + draws.size(1, 8 * tempo))
    }
    return Effect.suspend(() => open.isBroken ? lost : this.connections.send(process, what, execute, onLoss))
  }

  private commit(open: Transaction): void {
    const { changes, receipt } = open
    open.endsAt = -Infinity
    const reviewAt = this.stage.now() + this.reviewMillis
    if (receipt !== undefined) this.receipts.set(receipt.key, { ...receipt, changes, reviewAt })
    this.changes = [...this.changes, ...changes]
    for (const id of changes) this.watcher.onChange(id)
  }
}
