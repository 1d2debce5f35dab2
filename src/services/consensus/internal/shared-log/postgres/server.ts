/**
 * Finds out which server has the logs, and binds their statements to its timeline. A pool can have connections to a former
 * primary and to the new one, so the answer to a separate statement would prove nothing about the next append.
 *
 * Notes about the server are rows of the table `piece`, under a number that no log has.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { bytes, integer, orNull, reading, type Rows } from "../../../../../postgres/columns.js"
import type { Runner } from "../../../../../postgres/runner.js"
import { hiding, quoted, replicationBarrier, server } from "../../../../../postgres/sql.js"
import { ifOnTimeline, TimelineWatch } from "../../../../../postgres/timeline.js"
import { failure } from "./errors.js"
import { idOf, type Statements, statementsOf } from "./statements.js"
import type { Tables } from "./tables.js"

const checkOf = (label: string | undefined): string =>
  label === undefined ? "true" : `(SELECT ${ifOnTimeline("1", quoted(label))} = 1)`

const notesIn = (rows: Rows): ReadonlyMap<string, number> =>
  new Map(rows.flatMap((row) => {
    const key = orNull(bytes, row, "data")
    return key === null ? [] : [[new TextDecoder().decode(key), integer(row, "number")] as const]
  }))

/** `statements` are those that the logs use. Each look replaces them if it finds another timeline. */
export const serverOf = (runner: Runner, tables: Tables, statements: Statements) => {
  const { name, piece } = tables
  const watch = new TimelineWatch(runner, name)
  let label: string | undefined
  const bind = (next: string | undefined): void => {
    if (label !== next) Object.assign(statements, statementsOf(tables, checkOf(next)))
    label = next
  }
  const look = watch.run((expected) => {
    const reply = runner.run(`SELECT standby, ${hiding([piece])}, ${checkOf(expected?.label)} AS checked, data, number
      FROM ${server} LEFT JOIN ${piece} ON log = 0 ORDER BY number`)
    return Effect.map(reading(reply, notesIn), (notes) => {
      bind(expected?.label)
      return expected && { own: expected.timeline, notes }
    })
  })
  const write = (key: string, value: number | undefined) =>
    value === undefined
      ? runner.run(`DELETE FROM ${piece} WHERE log = 0 AND id = $1 AND ${checkOf(label)}`, idOf(key))
      : runner.run(
        `INSERT INTO ${piece} (log, id, number, data) SELECT 0, $1::bigint, $2::int, $3::bytea WHERE ${checkOf(label)}
          ON CONFLICT DO NOTHING`,
        idOf(key),
        value,
        Buffer.from(key)
      )
  return {
    look: Effect.mapError(look, failure),
    unbind: () => bind(undefined),
    write,
    probe: Effect.suspend(() =>
      runner.run(`WITH nothing AS (DELETE FROM ${piece} WHERE false)
        SELECT ${checkOf(label)} AS checked, ${replicationBarrier("true")} AS barrier`)
    ),
    reset: `DELETE FROM ${piece} WHERE log = 0`
  }
}
