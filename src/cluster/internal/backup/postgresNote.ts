/**
 * The time of the last backup of nodes on PostgreSQL that run no durable actors. Like the notes about the server, it is
 * a row of the table `piece` under a number that no log has.
 */
import { PgClient } from "@effect/sql-pg/PgClient"
import * as Effect from "effect/Effect"
import { reading, type Row, text } from "../../../postgres/columns.js"
import { identifier } from "../../../postgres/sql.js"
import type { BackupNote } from "../Services.js"

/** The number of a log is a hash of 64 bits, and 0 has the notes about the server. */
const noLog = Number.MIN_SAFE_INTEGER

export const backupNoteIn = (schema: string): Effect.Effect<BackupNote, never, PgClient> =>
  Effect.map(PgClient, (client) => {
    const sql = client.withoutTransforms()
    const piece = `${identifier(schema)}.piece`
    const select = `SELECT convert_from(data, 'UTF8') AS time FROM ${piece} WHERE log = ${noLog}`
    const upsert = `INSERT INTO ${piece} (log, id, number, data) VALUES (${noLog}, 0, 0, convert_to($1::text, 'UTF8'))
      ON CONFLICT (log, id, number) DO UPDATE SET data = excluded.data`
    return {
      read: reading(sql.unsafe<Row>(select), ([row]) => row === undefined ? 0 : Number(text(row, "time"))),
      write: (time) => Effect.asVoid(sql.unsafe(upsert, [String(time)]))
    }
  })
