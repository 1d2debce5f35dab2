/**
 * Keeps the statements that have timed out from using up the connections of the server.
 *
 * A backend that waits for a synchronous standby or for a lock does not notice that its client has left. Each repetition
 * of its statement would leave another one behind. So after a timeout, the server is asked whether backends from before
 * that timeout still wait, and the statement is held back while they do. They all end when the standby returns, or when
 * the lock is released.
 *
 * Ending those backends would make their commits visible without the standby. It would also need their process ids,
 * which a proxy hides.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { boolean, checked, onlyRow } from "./columns.js"
import { type Session, together } from "./sessions.js"
import { codeOf, quoted, waitsForStandby } from "./sql.js"

/** The time between two questions to the server. */
export const pollMillis = 100

/** Until this many statements were abandoned, those of other kinds still run, because some need no standby and no locked table. */
const mostAbandoned = 5

/**
 * A role sees what the backends of its login do. Those that wait for a lock on our tables may be behind another node
 * that waits for the standby.
 */
const question = (schema: string, hasLockTimeout: boolean, agoMillis: number) =>
  together([
    "SET LOCAL ROLE NONE",
    `SELECT ${hasLockTimeout ? waitsForStandby : "true"} AND EXISTS (
      SELECT FROM pg_stat_activity WHERE usename = session_user AND datname = current_database()
        AND ((wait_event = 'SyncRep' AND ${waitsForStandby})
          OR (wait_event_type = 'Lock' AND strpos(query, ${quoted(`${schema}.`)}) > 0))
        AND coalesce(query_start <= statement_timestamp() - ${Math.floor(agoMillis)} * interval '1 ms', true)
    ) AS waiting`
  ])

export class Backlog {
  /** The texts of the statements that were abandoned since the server last had no waiting backend. */
  private readonly texts = new Set<string>()
  private count = 0
  private abandonedAt = 0
  /** When the next question is due. It is undefined unless the last answer was that backends wait. */
  private askAt: number | undefined

  /**
   * `schema` is an identifier. `hasLockTimeout` says that each statement of the service limits its waits for locks. A lock
   * alone then holds nothing back, so the other tables stay in use.
   */
  constructor(private readonly schema: string, private readonly options: { readonly hasLockTimeout: boolean }) {}

  /** Notes that a statement was sent, and that its connection was dropped before the answer. */
  add(text: string): void {
    if (++this.count <= mostAbandoned) this.texts.add(text)
    this.abandonedAt = performance.now()
  }

  /** True if `ask` must precede this statement. */
  concerns(text: string): boolean {
    return this.count > 0 && (this.count >= mostAbandoned || this.texts.has(text))
  }

  /** Returns whether the caller may ask now. The statements that are held back take turns, and so share a connection. */
  takeTurn(): boolean {
    if (this.askAt === undefined) return true
    if (performance.now() < this.askAt) return false
    this.askAt = performance.now() + pollMillis
    return true
  }

  /** Notes that the server cannot be reached, so that each statement fails with that cause. */
  onUnreachable(): void {
    this.askAt = undefined
  }

  /** Calls back with whether backends still wait. If the question fails, the statement meets the same trouble. */
  ask(session: Session, done: (isWaiting: boolean) => void): void {
    const { count } = this
    const query = question(this.schema, this.options.hasLockTimeout, performance.now() - this.abandonedAt)
    session.query(query, [], (reply) => {
      const answer = Result.flatMap(reply, (rows) => checked(rows, (all) => boolean(onlyRow(all), "waiting")))
      const isWaiting = Result.isSuccess(answer) && answer.success
      const isOver = Result.isSuccess(answer) ? !isWaiting : codeOf(answer.failure) === "42501" // it may not ask
      this.askAt = isWaiting ? performance.now() + pollMillis : undefined
      if (isOver && count === this.count) {
        this.count = 0
        this.texts.clear()
      }
      done(isWaiting)
    })
  }
}
