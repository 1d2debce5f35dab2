/** What the peers in SQL share: a server with fsync, a pool, and transactions. */
import { Pool, type PoolClient } from "pg"
import * as Postgres from "../../commit/postgres.js"

export const uniqueViolation = "23505"

/** `tables` must create the table `accounts`. `isHot` says that all transactions change one of its rows. */
export const startPool = async (tables: string, isHot: boolean) => {
  const { host, port, stop, username } = await Postgres.start({ fsync: true })
  // further connections only contend for a hot row
  const max = isHot ? 8 : 32
  const pool = new Pool({ host, port, user: username, database: "postgres", max, idleTimeoutMillis: 0 })
  await pool.on("error", () => {}).query(tables)
  const balance = async (id: string): Promise<number> =>
    (await pool.query({ name: "balance", text: "SELECT balance FROM accounts WHERE id = $1" }, [id])).rows[0].balance
  return { pool, balance, stop: () => pool.end().finally(stop) }
}

export const inTransaction = async <A>(pool: Pool, work: (client: PoolClient) => Promise<A>): Promise<A> => {
  const client = await pool.connect()
  try {
    await client.query("BEGIN")
    const answer = await work(client)
    await client.query("COMMIT")
    return answer
  } catch (error) {
    await client.query("ROLLBACK")
    throw error
  } finally {
    client.release()
  }
}
