/**
 * The transfer without actors. It locks both accounts in the order of their ids, checks the balance, moves the amount,
 * and stores the key with the order and its answer. A repeated key undoes all that, and gets the first answer.
 */
import type { Pool } from "pg"
import type { Started } from "../../../harness/Suite.js"
import { opening, type Order, type Traffic, transferring } from "../bank.js"
import { inTransaction, startPool, uniqueViolation } from "./sql.js"

const lock = "SELECT id, balance FROM accounts WHERE id IN ($1, $2) ORDER BY id FOR NO KEY UPDATE"

/** The answer `$5` is the new balance, or NULL for a refusal. */
const write = `WITH moved AS (
    UPDATE accounts SET balance = balance + CASE id WHEN $1 THEN -$3::int ELSE $3 END
    WHERE id IN ($1, $2) AND $5::int IS NOT NULL
  ) INSERT INTO keys VALUES ($1, $2, $3, $4, $5)`

const firstAnswer = "SELECT answer FROM keys WHERE (payer, payee, amount, key) = ($1, $2, $3, $4)"

/** The index on `made` is for the deletion of old keys. */
const tables = (accounts: number) => `
  CREATE TABLE accounts (id text PRIMARY KEY, balance int NOT NULL) WITH (fillfactor = 80);
  INSERT INTO accounts SELECT id, ${opening} FROM generate_series(0, ${accounts - 1}) AS id;
  CREATE TABLE keys (
    payer text, payee text, amount int, key text, answer int, made timestamptz DEFAULT now(), PRIMARY KEY (payer, key)
  );
  CREATE INDEX ON keys (made);
  CREATE FUNCTION transfer(text, text, int, text, OUT answer int) LANGUAGE plpgsql AS $$ BEGIN
    SELECT min(balance - $3) FILTER (WHERE id = $1 AND $3 BETWEEN 1 AND balance) INTO answer FROM (${lock}) AS locked;
    ${write};
  END $$;
  ANALYZE accounts`

type Way = (pool: Pool, order: Order) => Promise<number | null>

/** The rule is in the application. It takes four round trips. */
const transaction: Way = (pool, { amount, from, key, to }) =>
  inTransaction(pool, async (client) => {
    const { rows } = await client.query({ name: "lock", text: lock }, [from, to])
    const { balance } = rows.find(({ id }) => id === from)
    const answer = amount > 0 && amount <= balance ? balance - amount : null
    await client.query({ name: "write", text: write }, [from, to, amount, key, answer])
    return answer
  })

/** The rule is in the database. It takes one round trip. */
const routine: Way = async (pool, { amount, from, key, to }) => {
  const text = "SELECT transfer($1, $2, $3, $4) AS answer"
  return (await pool.query({ name: "transfer", text }, [from, to, amount, key])).rows[0].answer
}

export const start = async (way: "transaction" | "routine", traffic: Traffic): Promise<Started> => {
  const { balance, pool, stop } = await startPool(tables(traffic.accounts), traffic.isHot === true)
  const transfer = (order: Order) =>
    ({ routine, transaction })[way](pool, order).catch(async (error) => {
      if (error.code !== uniqueViolation) throw error
      const { rows: [first] } = await pool.query(firstAnswer, [order.from, order.to, order.amount, order.key])
      if (first === undefined) throw new Error(`the key ${order.key} belongs to another transfer`)
      return first.answer
    })
  return { run: transferring({ transfer, balance }, traffic), stop }
}
