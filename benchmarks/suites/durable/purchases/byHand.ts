/**
 * The purchase with a fee wallet, without actors. It locks the buyer and the seller in the order of their ids, checks
 * the balance, moves the money, and stores the key with the purchase and its answer. A repeated key undoes all that, and
 * gets the first answer.
 */
import type { Pool } from "pg"
import type { Started } from "../../../harness/Suite.js"
import { feeWallet, opening, type Purchase, purchasing, type Trade } from "../bank.js"
import { inTransaction, startPool, uniqueViolation } from "../postgres/sql.js"

const lock = "SELECT id, balance FROM accounts WHERE id IN ($1, $2) ORDER BY id FOR NO KEY UPDATE"

/**
 * The answer `$7` is the buyer's new balance, or NULL for a refusal. Every purchase waits for the lock of the fee wallet.
 * Its update depends on both other writes, so it comes last, and only the commit follows.
 */
const write = `WITH moved AS (
    UPDATE accounts SET balance = balance + CASE id WHEN $1 THEN -$4::int ELSE $4 - $5::int END
    WHERE id IN ($1, $2) AND $7::int IS NOT NULL RETURNING id
  ), kept AS (INSERT INTO keys VALUES ($1, $2, $3, $4, $5, $6, $7) RETURNING key)
  UPDATE accounts SET balance = balance + $5
  WHERE id = $3 AND (SELECT count(*) FROM moved) = 2 AND EXISTS (SELECT FROM kept)`

const firstAnswer = "SELECT answer FROM keys WHERE (buyer, seller, broker, price, fee, key) = ($1, $2, $3, $4, $5, $6)"

/** The index on `made` is for the deletion of old keys. */
const tables = (wallets: number) => `
  CREATE TABLE accounts (id text PRIMARY KEY, balance int NOT NULL) WITH (fillfactor = 80);
  INSERT INTO accounts SELECT id, ${opening} FROM generate_series(0, ${wallets - 1}) AS id;
  INSERT INTO accounts VALUES ('${feeWallet}', ${opening});
  CREATE TABLE keys (
    buyer text, seller text, broker text, price int, fee int, key text PRIMARY KEY, answer int,
    made timestamptz DEFAULT now()
  );
  CREATE INDEX ON keys (made);
  CREATE FUNCTION buy(text, text, text, int, int, text, OUT answer int) LANGUAGE plpgsql AS $$ BEGIN
    SELECT min(balance - $4) FILTER (WHERE id = $1 AND $4 <= balance) INTO answer FROM (${lock}) AS locked;
    ${write};
  END $$;
  ANALYZE accounts`

const valuesOf = ({ broker, buyer, fee, key, price, seller }: Purchase) => [buyer, seller, broker, price, fee, key]

type Way = (pool: Pool, purchase: Purchase) => Promise<number | null>

/** The rule is in the application. It takes four round trips. */
const transaction: Way = (pool, purchase) =>
  inTransaction(pool, async (client) => {
    const { buyer, price, seller } = purchase
    const { rows } = await client.query({ name: "lock", text: lock }, [buyer, seller])
    const { balance } = rows.find(({ id }) => id === buyer)
    const answer = price <= balance ? balance - price : null
    await client.query({ name: "write", text: write }, [...valuesOf(purchase), answer])
    return answer
  })

/** The rule is in the database. It takes one round trip. */
const routine: Way = async (pool, purchase) => {
  const text = "SELECT buy($1, $2, $3, $4, $5, $6) AS answer"
  return (await pool.query({ name: "buy", text }, valuesOf(purchase))).rows[0].answer
}

export const start = async (way: "transaction" | "routine", trade: Trade): Promise<Started> => {
  const { balance, pool, stop } = await startPool(tables(trade.wallets), true)
  const buy = (purchase: Purchase) =>
    ({ routine, transaction })[way](pool, purchase).catch(async (error) => {
      if (error.code !== uniqueViolation) throw error
      const { rows: [first] } = await pool.query(firstAnswer, valuesOf(purchase))
      if (first === undefined) throw new Error(`the key ${purchase.key} belongs to another purchase`)
      return first.answer
    })
  return { run: purchasing({ buy, balance }, trade), stop }
}
