/**
 * One shared log in PostgreSQL.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { bufferOf } from "../../../../../network/codec/slab.js"
import type { Row, Rows } from "../../../../../postgres/columns.js"
import * as Columns from "../../../../../postgres/columns.js"
import type { Runner } from "../../../../../postgres/runner.js"
import { printable } from "../../../../../postgres/sql.js"
import type { LogError } from "../../../SharedLogError.js"
import { LogCompacted, LogRefused, LogWentBack } from "../../../SharedLogError.js"
import { appendBy } from "../directAppend.js"
import { campaign } from "../lease.js"
import type { Limits, Log, Page } from "../types.js"
import { appendFailure, engine, failure, lostRows, tooLarge } from "./errors.js"
import type { Notifications } from "./notifications.js"
import { pieceBytes, snapshotsOf } from "./snapshots.js"
import type { Run, Statements } from "./statements.js"
import { idOf, markBits, nothing } from "./statements.js"

const limits: Limits = { appendBytes: 4_194_304, appendEntries: 4_096, pieceBytes }

/** The state that the logs of a schema share. */
interface Database {
  readonly runner: Runner
  /** Runs the statements of leases, which must not wait for large entries or snapshots. */
  readonly leases: Runner
  readonly statements: Statements
  readonly news: Notifications
  readonly leaseMillis: number
}

export const open = (database: Database, name: string): Effect.Effect<Log, LogError> =>
  Effect.flatMap(
    Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true }),
    (firstMark) => openAt(database, name, firstMark)
  )

const runOn = (runner: Runner): Run => (read, statement, ...parameters) =>
  Effect.mapError(Columns.reading(runner.run(statement, ...parameters), read), failure)

/** Each append has a mark. Clients count their marks from different random numbers. */
const openAt = (database: Database, name: string, firstMark: number): Effect.Effect<Log, LogError> => {
  const { leaseMillis, news, runner, statements } = database
  const id = idOf(name)
  const run = runOn(runner)
  const onLease = runOn(database.leases)
  const last = new Last(name)
  let nextMark = firstMark

  const head: Log["head"] = Effect.suspend(() => {
    const { mark, position } = last // an append that is answered meanwhile may have moved the head after this was read
    return Effect.flatMap(
      run((rows) => headIn(Columns.onlyRow(rows)), statements.head, id, position, mark),
      (found) => found === undefined ? last.gone : last.lossIn(found, position) ?? Effect.succeed(found.head)
    )
  })

  const append = appendBy((entries, onDone) => {
    const mark = nextMark = (nextMark + 1) % Number.MAX_SAFE_INTEGER
    const lengths = entries.map(({ length }) => length)
    let bytes = 0
    const starts = lengths.map((length) => (bytes += length) - length)
    if (bytes > limits.appendBytes || entries.length > limits.appendEntries) {
      onDone(Exit.fail(tooLarge(`${entries.length} entries with ${bytes} bytes`)))
      return () => {}
    }
    const [statement, parameters] = entries.length === 1
      ? [statements.appendOne, [id, bufferOf(entries[0]!), mark, last.position, last.mark]]
      : [statements.append, [
        id,
        entries.length,
        Buffer.concat(entries),
        starts,
        lengths,
        mark,
        last.position,
        last.mark
      ]]
    runner.attempt(statement, parameters, (reply) => {
      const result = Result.flatMap(reply, (rows) => Columns.checked(rows, optionalInteger("previous")))
      if (Result.isFailure(result)) {
        nextMark += 2 ** markBits // others may have read these entries, and this client would not notice their loss
        return onDone(Exit.fail(appendFailure(result.failure)))
      }
      const previous = result.success
      // nothing was appended: the log is gone, or lacks what was seen
      if (previous === undefined) return void Effect.runCallback(Effect.andThen(head, last.gone), { onExit: onDone })
      last.saw(previous + entries.length, mark)
      news.tell(id, previous + entries.length)
      onDone(Exit.succeed({ positions: entries.map((_, i) => previous + 1 + i), previous }))
    })
    return () => {}
  })

  const read = (after: number, limit: number): ReturnType<Log["read"]> =>
    Effect.suspend(() => {
      const { mark, position } = last
      const reply = run(entriesIn, statements.read, id, after, limit, position, mark)
      return Effect.flatMap(reply, (found): ReturnType<Log["read"]> => {
        if (found === undefined) return last.gone
        const loss = last.lossIn(found, position)
        if (loss !== undefined) return loss
        if (after < found.floor) return new LogCompacted({ log: name, floor: found.floor })
        const gap = gapIn(found, after, limit)
        if (gap !== undefined) return lostRows(name, "entry", `the position ${gap}`)
        if (found.base !== null) last.saw(after, found.base) // the reader has it from a snapshot
        return Effect.succeed(pageOf(last, found, after, limit))
      })
    })

  const compact = (through: number): Effect.Effect<void, LogError> =>
    Effect.flatMap(run(optionalInteger("floor"), statements.compact, id, through), (floor) =>
      floor === undefined
        ? new LogRefused({ engine, reason: "NotCovered", detail: `no snapshot covers position ${through}` })
        : run(nothing, statements.remove, id, floor))

  const log: Log = {
    name,
    limits,
    append,
    head,
    read,
    news: news.of(id),
    campaign: (candidate) =>
      campaign({
        millis: leaseMillis,
        acquire: onLease(optionalInteger("term"), statements.acquire, id, printable(candidate), leaseMillis),
        renew: (term) => onLease(hasRow, statements.renew, id, term, printable(candidate), leaseMillis),
        release: (term) => onLease(nothing, statements.release, id, term, printable(candidate))
      }),
    snapshot: snapshotsOf(run, statements, name, head),
    compact
  }
  return Effect.as(create(name, run, statements), log)
}

/** The last entry that this client saw, by its mark. It shows whether the log has lost entries since. */
class Last {
  position = 0
  mark = 0

  constructor(private readonly name: string) {}

  saw(position: number, mark: number): void {
    if (position <= this.position) return
    this.position = position
    this.mark = mark
  }

  lossIn({ hasSeen, head }: Head, seen: number): LogWentBack | undefined {
    return hasSeen ? undefined : new LogWentBack({ log: this.name, seen, head: head < seen ? head : undefined })
  }

  /** The error of a log that does not exist. */
  readonly gone = Effect.suspend((): Effect.Effect<never, LogError> =>
    this.position > 0
      ? new LogWentBack({ log: this.name, seen: this.position, head: 0 })
      : new LogRefused({
        engine,
        reason: "Configuration",
        detail: `the log ${this.name} was removed from the database`
      })
  )
}

const hasRow = (rows: Rows): boolean => Columns.optionalRow(rows) !== undefined

/** Reads the one column of a write that returns a row only if it took effect. */
const optionalInteger = (name: string) => (rows: Rows): number | undefined => {
  const row = Columns.optionalRow(rows)
  return row && Columns.integer(row, name)
}

interface Head {
  readonly head: number
  /** Whether the log still has the last entry that this client saw. */
  readonly hasSeen: boolean
}

/** Returns undefined if the log does not exist. */
const headIn = (row: Row): Head | undefined => {
  const head = Columns.orNull(Columns.integer, row, "head")
  return head === null ? undefined : { head, hasSeen: Columns.boolean(row, "seen") }
}

/** Reads the reply of the statement `read`. Its only row has no position if there are no entries. */
const entriesIn = (rows: Rows) => {
  const first = Columns.firstRow(rows)
  const head = headIn(first)
  if (head === undefined) return undefined
  const found = Columns.orNull(Columns.integer, first, "position") === null ? [] : rows
  const end = found.at(-1)
  return {
    ...head,
    floor: Columns.integer(first, "floor"),
    base: Columns.orNull(Columns.integer, first, "base"),
    entries: found.map((row) => ({ position: Columns.integer(row, "position"), data: Columns.bytes(row, "data") })),
    end: end && { mark: Columns.integer(end, "mark"), count: Columns.integer(end, "count") }
  }
}

type Found = NonNullable<ReturnType<typeof entriesIn>>

/** Returns the first position that a page lacks. An append leaves no gap, so such an entry was lost. */
const gapIn = ({ end, entries, head }: Found, after: number, limit: number): number | undefined => {
  const skipped = entries.findIndex(({ position }, i) => position !== after + 1 + i)
  if (skipped >= 0) return after + 1 + skipped
  const isCut = entries.length < (end?.count ?? 0)
  return isCut || entries.length >= Math.min(limit, head - after) ? undefined : after + 1 + entries.length
}

const pageOf = (last: Last, { end, entries, head }: Found, after: number, limit: number): Page => {
  if (end === undefined) return { entries: [], through: Math.max(after, head) }
  const through = entries.at(-1)!.position
  last.saw(through, end.mark)
  const isAll = entries.length === end.count && entries.length < limit
  return { entries, through: isAll ? head : through }
}

const foundIn = (rows: Rows) => ({
  found: Columns.orNull(Columns.text, Columns.onlyRow(rows), "name"),
  isOutlived: Columns.boolean(Columns.onlyRow(rows), "outlived")
})

/** Creates the row of the log if it does not exist. */
const create = (
  name: string,
  run: Run,
  statements: Statements
): Effect.Effect<void, LogError> => {
  const [id, shown] = [idOf(name), printable(name)]
  return Effect.flatMap(run(foundIn, statements.find, id), ({ found, isOutlived }) => {
    if (isOutlived) return lostRows(name, "log", "the current row")
    if (found === null) {
      return Effect.andThen(run(nothing, statements.create, id, shown), create(name, run, statements))
    }
    const detail = `the logs ${shown} and ${found} have the same number`
    return found === shown ? Effect.void : new LogRefused({ engine, reason: "Configuration", detail })
  })
}
