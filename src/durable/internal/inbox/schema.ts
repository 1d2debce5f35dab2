/** The tables of the inbox, which the application owns. They have a schema of their own, so that its migration tool leaves them alone. */
import type { SqlClient } from "@effect/sql/SqlClient"
import type { SqlError } from "@effect/sql/SqlError"
import * as Effect from "effect/Effect"
import { sqlError } from "../../../edition/Postgres.js"
import { codeOf } from "../../../postgres/sql.js"

/** One statement, because some drivers take no more. If the tables exist, it needs no privilege. */
export const migration = `DO $$ BEGIN
  PERFORM pg_advisory_xact_lock(hashtext('synod_inbox'));
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_namespace WHERE nspname = 'synod_inbox') THEN
    CREATE SCHEMA synod_inbox;
  END IF;
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_tables WHERE schemaname = 'synod_inbox' AND tablename = 'messages') THEN
    CREATE TABLE synod_inbox.messages (
      seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      id uuid NOT NULL DEFAULT gen_random_uuid(),
      created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
      body text NOT NULL
    );
    CREATE TABLE IF NOT EXISTS synod_inbox.rejected (LIKE synod_inbox.messages);
    CREATE TABLE IF NOT EXISTS synod_inbox.receipts (
      key text PRIMARY KEY,
      work text NOT NULL,
      result text,
      created_at timestamptz NOT NULL DEFAULT now(),
      review_at timestamptz NOT NULL DEFAULT now() + interval '1 minute'
    );
    CREATE TABLE IF NOT EXISTS synod_inbox.owner (one boolean PRIMARY KEY DEFAULT true CHECK (one), token text NOT NULL);
    CREATE INDEX IF NOT EXISTS receipts_review_at ON synod_inbox.receipts (review_at);
  END IF;
END $$`

const undefinedTable = "42P01"

const explained = (error: SqlError): SqlError =>
  codeOf(error) === undefinedTable
    ? sqlError("the database lacks the tables of the SQL inbox: run SqlInbox.migrate with your migrations", error)
    : error

/** All parameters and columns are texts, and columns are read by their position. So no setting of the client can change them. */
export const query = <Row extends ReadonlyArray<string | null>>(
  sql: SqlClient,
  text: string,
  values: ReadonlyArray<string> = []
): Effect.Effect<ReadonlyArray<Row>, SqlError> =>
  Effect.mapError(sql.unsafe(text, values).values, explained) as Effect.Effect<ReadonlyArray<Row>, SqlError> // see `text`
