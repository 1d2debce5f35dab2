/** The inbox's table of messages in memory. A row gets its `seq` when it is inserted, and becomes visible with its commit. */
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql/SqlError"
import { createHash } from "node:crypto"
import { actorOf, afterPrefix, groupOf } from "../../../../src/durable/inbox/internal/body.js"
import type { Portion, Range, Search, Table, Taken } from "../../../../src/durable/inbox/internal/Table.js"

/** Runs a function as one statement at the database. It decides about delays and failures. */
export type Statement = <A>(run: () => A) => Effect.Effect<A, SqlError>

export interface Transaction {
  readonly isCommitted: boolean
  readonly committedAt: number
  /** Returns the id of the row. */
  insert(body: string): string
  commit(): void
  rollback(): void
}

interface Row {
  readonly seq: string
  readonly id: string
  readonly body: string
  readonly prefix: string
  readonly transaction: Transaction
}

const isIn = (listed: ReadonlyArray<Taken>, row: Row) => listed.some(({ id, seq }) => id === row.id && seq === row.seq)

const isWithin = ([first, last]: Range, { seq }: Row) => Number(first) <= Number(seq) && Number(seq) <= Number(last)

export class Messages {
  owner: string | undefined
  /** The bodies in the table of rejected rows. */
  rejected: ReadonlyArray<string> = []
  private rows: ReadonlyArray<Row> = []
  private lastSeq = 0
  /** Stands for random ids, so neither a reset nor a restore takes it back. */
  private lastId = 0

  /** `now` is the clock of the database. */
  constructor(private readonly now: () => number = () => 0) {}

  /** The committed rows, in order. */
  get waiting(): ReadonlyArray<Row> {
    return this.rows.filter(({ transaction }) => transaction.isCommitted)
  }

  begin(): Transaction {
    const transaction = {
      isCommitted: false,
      committedAt: 0,
      insert: (body: string) => {
        const id = `00000000-0000-4000-8000-${String(++this.lastId).padStart(12, "0")}`
        const prefix = body.split(afterPrefix, 1)[0]!
        this.rows = [...this.rows, { seq: String(++this.lastSeq), id, body, prefix, transaction }]
        return id
      },
      commit: () => {
        transaction.isCommitted = true
        transaction.committedAt = this.now()
      },
      rollback: () => {
        this.rows = this.rows.filter((row) => row.transaction !== transaction)
      }
    }
    return transaction
  }

  /** Drops the table, and creates it again. */
  reset(): void {
    this.rows = []
    this.lastSeq = 0
  }

  /** Takes a backup, and returns the function that restores it. */
  backUp(): () => void {
    const { lastSeq, owner, rejected, waiting } = this
    return () => void Object.assign(this, { lastSeq, owner, rejected, rows: waiting })
  }

  tableOn(statement: Statement): Table {
    return {
      owner: statement(() => this.owner),
      identity: Effect.succeed({ number: 1, comment: null }),
      claim: (text, replaced) =>
        statement(() => {
          if (this.owner === replaced) this.owner = text
        }),
      backlog: statement(() => ({ rows: this.waiting.length, seconds: 0 })),
      receivers: (search) => statement(() => this.receivers(search)),
      oldest: (portions, _, upTo) => statement(() => this.oldest(portions, Number(upTo ?? Infinity))),
      rangesOf: (prefixes) => statement(() => this.rangesOf(prefixes)),
      hasAnyIn: (ranges) => statement(() => this.waiting.some((row) => ranges.some((range) => isWithin(range, row)))),
      hasAny: (listed) => statement(() => this.waiting.some((row) => isIn(listed, row))),
      remove: (listed) => statement(() => this.remove(listed))
    }
  }

  private rangesOf(prefixes: ReadonlyArray<string>): ReadonlyMap<string, Range> {
    const ranges = new Map<string, Range>()
    for (const prefix of prefixes) {
      const rows = this.waiting.filter((row) => row.prefix === prefix)
      if (rows.length > 0) ranges.set(prefix, [rows[0]!.seq, rows.at(-1)!.seq])
    }
    return ranges
  }

  private get queues(): ReadonlyMap<string, ReadonlyArray<Row>> {
    const queues = new Map<string, Array<Row>>()
    for (const row of this.waiting) {
      if (!queues.has(row.prefix)) queues.set(row.prefix, [])
      queues.get(row.prefix)!.push(row)
    }
    return queues
  }

  private receivers({ fullActors, fullGroups, seed }: Search): ReadonlyArray<Portion> {
    const full = new Set([...fullGroups, ...fullActors])
    const { queues } = this
    const firstOf = (prefix: string) => Number(queues.get(prefix)?.[0]!.seq ?? Infinity)
    const all = Array.from(queues, ([prefix, { length }]) => ({ prefix, rows: length }))
      .filter(({ prefix }) => !full.has(actorOf(prefix)) && !full.has(groupOf(prefix)))
      .filter(({ prefix }) => firstOf(actorOf(prefix)) >= firstOf(prefix))
    const start = createHash("sha256").update(seed).digest().readUInt32BE() % all.length
    return [...all.slice(start), ...all.slice(0, start)]
  }

  private oldest(portions: ReadonlyArray<Portion>, upTo: number) {
    const { queues } = this
    return portions
      .flatMap(({ prefix, rows }) => (queues.get(prefix) ?? []).slice(0, rows).map((row, turn) => ({ ...row, turn })))
      .filter(({ seq }) => Number(seq) <= upTo)
      .sort((a, b) => a.turn - b.turn)
      .map(({ body, id, seq, transaction }) => (
        { seq, id, body, bytes: body.length, createdAt: transaction.committedAt, readAt: this.now() }
      ))
  }

  private remove(listed: ReadonlyArray<Taken>): void {
    const refused = listed.filter(({ isRejected }) => isRejected)
    this.rejected = [...this.rejected, ...this.rows.filter((row) => isIn(refused, row)).map(({ body }) => body)]
    this.rows = this.rows.filter((row) => !isIn(listed, row))
  }
}
