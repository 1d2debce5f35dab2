/**
 * One shared log in PostgreSQL.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import { Buffer } from "node:buffer"
import { bufferOf } from "../../../../codec/slab.js"
import * as Sides from "../../../../edition/Sides.js"
import type { Runner } from "../../../../postgres/runner.js"
import type { Row } from "../../../../postgres/sessions.js"
import { printable } from "../../../../postgres/sql.js"
import type { LogError } from "../../../SharedLogError.js"
import { LogCompacted, LogRefused, LogWentBack } from "../../../SharedLogError.js"
import { appendBy } from "../directAppend.js"
import { campaign } from "../lease.js"
import type { Limits, Log, Page } from "../types.js"
import { appendFailure, engine, failure, tooLarge } from "./errors.js"
import type { Notifications } from "./notifications.js"
import { pieceBytes, snapshotsOf } from "./snapshots.js"
import type { Run, Statements } from "./statements.js"
import { idOf, markBits, rowWith } from "./statements.js"

const limits: Limits = { appendBytes: 4_194_304, appendEntries: 4_096, pieceBytes }

/** The state that the logs of a schema share. */
interface Database {
  readonly runner: Runner
  readonly statements: Statements
  readonly news: Notifications
  readonly leaseMillis: number
}

export const open = (database: Database, name: string): Effect.Effect<Log, LogError> =>
  Effect.flatMap(Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER), (firstMark) => openAt(database, name, firstMark))

/** Each append has a mark. Clients count their marks from different random numbers. */
const openAt = (database: Database, name: string, firstMark: number): Effect.Effect<Log, LogError> => {
  const { leaseMillis, news, runner, statements } = database
  const id = idOf(name)
  const run: Run = (statement, ...parameters) => Effect.mapError(runner.run(statement, ...parameters), failure)
  const last = new Last(name)
  let nextMark = firstMark

  const head: Log["head"] = Effect.suspend(() => {
    const { mark, position } = last // an append that is answered meanwhile may have moved the head after this was read
    return Effect.flatMap(run(statements.head, id, position, mark), (rows) => {
      const row = rowWith("head", rows)
      if (row === undefined) return last.gone
      return last.lossIn(row, position) ?? Effect.succeed(Number(row["head"]))
    })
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
    runner.attempt(statement, parameters, (result) => {
      if (Either.isLeft(result)) {
        nextMark += 2 ** markBits // others may have read these entries, and this client would not notice their loss
        return onDone(Exit.fail(appendFailure(Sides.left(result))))
      }
      const [row] = Sides.right(result)
      // nothing was appended: the log is gone, or lacks what was seen
      if (row === undefined) return void Effect.runCallback(Effect.zipRight(head, last.gone), { onExit: onDone })
      const previous = Number(row["previous"])
      last.saw(previous + entries.length, String(mark))
      news.tell(id, previous + entries.length)
      onDone(Exit.succeed({ positions: entries.map((_, i) => previous + 1 + i), previous }))
    })
    return () => {}
  })

  const read = (after: number, limit: number): ReturnType<Log["read"]> =>
    Effect.suspend(() => {
      const { mark, position } = last
      return Effect.flatMap(run(statements.read, id, after, limit, position, mark), (rows): ReturnType<Log["read"]> => {
        const first = rowWith("head", rows)
        if (first === undefined) return last.gone
        const [head, floor] = [Number(first["head"]), Number(first["floor"])]
        const loss = last.lossIn(first, position)
        if (loss !== undefined) return loss
        if (after < floor) return new LogCompacted({ log: name, floor })
        if (first["base"] !== null) last.saw(after, String(first["base"])) // the reader has it from a snapshot
        return Effect.succeed(pageOf(last, rows, after, limit, head))
      })
    })

  const compact = (through: number): Effect.Effect<void, LogError> =>
    Effect.flatMap(run(statements.compact, id, through), ([row]) =>
      row === undefined
        ? new LogRefused({ engine, reason: "NotCovered", detail: `no snapshot covers position ${through}` })
        : Effect.asVoid(run(statements.remove, id, Number(row["floor"]))))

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
        acquire: Effect.map(
          run(statements.acquire, id, printable(candidate), leaseMillis),
          ([row]) => row === undefined ? undefined : Number(row["term"])
        ),
        renew: (term) => Effect.map(run(statements.renew, id, term, leaseMillis), ([row]) => row !== undefined),
        release: (term) => run(statements.release, id, term)
      }),
    snapshot: snapshotsOf(run, statements, name, head),
    compact
  }
  return Effect.as(create(name, run, statements), log)
}

/** The last entry that this client saw, by its mark. It shows whether the log has lost entries since. */
class Last {
  position = 0
  mark = "0"

  constructor(private readonly name: string) {}

  saw(position: number, mark: string): void {
    if (position <= this.position) return
    this.position = position
    this.mark = mark
  }

  /** The row has the columns `head` and `seen`. */
  lossIn(row: Row, seen: number): LogWentBack | undefined {
    const head = Number(row["head"])
    return row["seen"] === true
      ? undefined
      : new LogWentBack({ log: this.name, seen, head: head < seen ? head : undefined })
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

const pageOf = (last: Last, rows: ReadonlyArray<Row>, after: number, limit: number, head: number): Page => {
  const found = rows.filter((row) => row["position"] !== null)
  const end = found.at(-1)
  if (end === undefined) return { entries: [], through: Math.max(after, head) }
  const entries = found.map((row) => ({ position: Number(row["position"]), data: row["data"] as Uint8Array }))
  const through = entries.at(-1)!.position
  last.saw(through, String(end["mark"]))
  const isAll = found.length === Number(end["count"]) && found.length < limit
  return { entries, through: isAll ? head : through }
}

/** Creates the row of the log if it does not exist. */
const create = (
  name: string,
  run: Run,
  statements: Statements
): Effect.Effect<void, LogError> => {
  const [id, shown] = [idOf(name), printable(name)]
  return Effect.flatMap(run(statements.find, id), (rows) => {
    const row = rowWith("name", rows)
    if (row === undefined) return Effect.zipRight(run(statements.create, id, shown), create(name, run, statements))
    const detail = `the logs ${shown} and ${String(row["name"])} have the same number`
    return row["name"] === shown ? Effect.void : new LogRefused({ engine, reason: "Configuration", detail })
  })
}
