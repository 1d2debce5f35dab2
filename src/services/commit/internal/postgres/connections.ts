/**
 * The connections of the participants that share a client.
 *
 * Work may wait for a row that a prepared branch has locked, and holds a connection of the pool meanwhile. So the
 * statements that end a branch must not wait for that pool. They run on connections of their own.
 * One connection is set aside before work may wait for another transaction, because the server may allow no further one
 * later. It comes from the pool of the client if that has no driver, or if the server refuses the driver.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import { randomInt } from "node:crypto"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { type Done, sqlError } from "../../../../postgres/client.js"
import { boolean, onlyRow, orNull, reading, type Rows, text } from "../../../../postgres/columns.js"
import { driverOf, sharing } from "../../../../postgres/driver.js"
import { Runner } from "../../../../postgres/runner.js"
import type { Session, Sessions } from "../../../../postgres/sessions.js"
import { borrowed, pooled, together, tooManyConnections } from "../../../../postgres/sessions.js"
import {
  codeOf,
  identifier,
  isSqlState,
  replicationBarrier,
  standby,
  waitsForStandby
} from "../../../../postgres/sql.js"
import type { TxId } from "../../AtomicCommit.js"
import { redirectReserve } from "./work.js"

const timeoutMillis = 10_000

/** A participant has no Scope, so its connections end by themselves, and do not keep the process alive. */
const limits = { idleMillis: 2_000, keepsAlive: false }

/** The names are JSON text, which needs no parser of the client. */
const branches = `SELECT ${standby},
  to_json(ARRAY(SELECT gid FROM pg_prepared_xacts WHERE database = current_database() AND gid LIKE 'synod%'))::text AS names`

/**
 * A backend keeps waiting for a standby after its client has left. The lock $1 lets each client have only one such
 * backend.
 */
const durableBranches = `${branches}, ${waitsForStandby} AS replicated,
  ${replicationBarrier("pg_try_advisory_xact_lock($1::bigint)")} AS barrier`

const namesOf = (rows: Rows) => JSON.parse(text(onlyRow(rows), "names")) as ReadonlyArray<string>

const durableOf = (rows: Rows) => ({
  names: namesOf(rows),
  isReplicated: boolean(onlyRow(rows), "replicated"),
  hasWaited: orNull(text, onlyRow(rows), "barrier") !== null
})

/** Callers share a run of the effect that starts after their call. One run is under way at a time. */
const coalesced = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> => {
  let last: Promise<unknown> = Promise.resolve()
  let next: Promise<Exit.Exit<A, E>> | undefined
  const start = () => {
    next = undefined
    return Effect.runPromiseExit(effect)
  }
  return Effect.flatten(Effect.promise(() => {
    next ??= last.then(start)
    last = next
    return next
  }))
}

export class Access {
  /** Whether the server had synchronous standbys when it was asked last. */
  isReplicated = true
  /** The branches that may hold locks or wait for them, by name. */
  private readonly branches = new Map<string, { readonly tx: TxId; isWorking: boolean }>()
  private readonly spare: Spare
  private isExamined = false
  /** Where the spare connection comes from. */
  private source: Sessions
  /** Further connections, for the time when the spare one is in use. Undefined without a driver. */
  private further: Sessions | undefined
  private readonly examination = Semaphore.makeUnsafe(1).withPermit
  /** No branch overtakes another, or it could wait for a transaction whose second branch waits for its connection. */
  private readonly inTurn = Semaphore.makeUnsafe(1).withPermit
  private readonly sessions: Sessions = (...all) =>
    ((this.spare.isBusy ? this.further : undefined) ?? this.spare.sessions)(...all)

  /** Runs a statement that must not wait for work. */
  readonly run = new Runner(this.sessions, timeoutMillis).run

  /** The names of the prepared branches of the database. */
  readonly prepared = reading(this.run(branches), namesOf)

  /** The same, once a failover to a synchronous standby can neither remove one of them nor bring an earlier one back. */
  readonly durable: Effect.Effect<ReadonlyArray<string>, SqlError> = coalesced(
    Effect.flatMap(reading(this.run(durableBranches, randomInt(2 ** 47)), durableOf), (found) => {
      this.isReplicated = found.isReplicated
      return found.isReplicated && !found.hasWaited
        ? Effect.fail(sqlError("no synchronous standby has confirmed it"))
        : Effect.succeed(found.names)
    })
  )

  constructor(readonly sql: SqlClient) {
    this.source = borrowed(sql)
    this.spare = new Spare((...all) => this.source(...all), () => this.mayWait)
  }

  /** Runs a statement as another role. The connection is reset and dropped afterwards, so that nothing else has that role. */
  runAs(role: string, statement: string): Effect.Effect<Rows, SqlError> {
    const setRole = together(["RESET SESSION AUTHORIZATION", `SET ROLE ${identifier(role)}`])
    const inRole = ({ drop, query }: Session): Session => ({
      query: (next, values, done) =>
        query(setRole, [], (set) =>
          Result.isFailure(set)
            ? done(set)
            : query(next, values, (result) => query({ text: "RESET ROLE" }, [], () => done(result)))),
      release: drop,
      drop
    })
    const sessions: Sessions = (onTaken, ...rest) =>
      this.sessions((taken) => onTaken(Result.map(taken, inRole)), ...rest)
    return new Runner(sessions, timeoutMillis).run(statement)
  }

  /** Chooses the connections, once. */
  readonly examine: Effect.Effect<void, SqlError> = Effect.suspend(() =>
    this.isExamined ? Effect.void : this.examination(Effect.gen({ self: this }, function*() {
      if (this.isExamined) return
      const driver = yield* driverOf(this.sql)
      this.isExamined = true
      if (Result.isFailure(driver)) return yield* ObservedLog.warning(`participant: ${sharing(driver.failure)}`)
      this.source = pooled(driver.success, this.source, { ...limits, max: 1 }).sessions
      this.further = pooled(driver.success, this.spare.sessions, { ...limits, max: 3 }).sessions
    }))
  )

  /** Returns a connection for the work of a branch, when there is another one that can end other branches. */
  admit(name: string, tx: TxId): Effect.Effect<Connection, SqlError, Scope.Scope> {
    const branch = { tx, isWorking: true }
    const leave = Effect.sync(() => {
      branch.isWorking = false
      this.spare.settle()
    })
    const ready = Effect.flatMap(Effect.addFinalizer(() => leave), () => {
      this.branches.set(name, branch)
      return !this.spare.isHeld && (this.mayWait || this.further !== undefined) ? this.open : Effect.void
    })
    // our own connections may have taken a place that the server had for the pool
    const isCrowded = (error: SqlError): boolean => codeOf(error) === tooManyConnections
    const again = () => Effect.retry(this.sql.reserve, { while: isCrowded, schedule: Schedule.spaced(20), times: 249 })
    // a schedule is started only when needed, because this costs more than taking a connection
    const connection = Effect.catchIf(this.sql.reserve, isCrowded, () => Effect.delay(again(), 20))
    return this.inTurn(this.examine.pipe(Effect.andThen(ready), Effect.andThen(connection)))
  }

  /** Notes a branch that an earlier process has prepared. */
  found(name: string, tx: TxId): void {
    this.branches.set(name, { tx, isWorking: false })
  }

  ended(name: string): void {
    this.branches.delete(name)
    this.spare.settle()
  }

  /** Opens a connection for `run` before work can take the last one that the server or the pool allows. */
  private readonly open = Microtask.callback<void, SqlError>((resume, signal) =>
    this.spare.sessions(
      (taken) => resume(Effect.fromResult(Result.map(taken, ({ release }) => release()))),
      () => !signal.aborted
    )
  )

  /** Whether work may wait for a branch of another transaction. */
  private get mayWait(): boolean {
    let first: TxId | undefined
    let isAnyWorking = false
    let areSeveral = false
    for (const { isWorking, tx } of this.branches.values()) {
      isAnyWorking ||= isWorking
      areSeveral ||= tx !== (first ??= tx)
      if (isAnyWorking && areSeveral) return true
    }
    return false
  }
}

/** One connection of a pool, whose users take turns. It returns to the pool when nobody needs it. */
class Spare {
  private readonly waiting: Array<{ readonly onTaken: Done<Session>; readonly onRefused: Parameters<Sessions>[2] }> = []
  /** Why the server refused the connection that this waits for. */
  private refusal: Error | undefined
  private held: Session | undefined
  isBusy = false

  constructor(private readonly pool: Sessions, private readonly isNeeded: () => boolean) {}

  get isHeld(): boolean {
    return this.held !== undefined
  }

  readonly sessions: Sessions = (onTaken, _, onRefused) => {
    if (this.refusal !== undefined) onRefused?.(this.refusal)
    this.waiting.push({ onTaken, onRefused })
    this.settle()
  }

  settle(): void {
    if (this.isBusy) return
    const next = this.waiting.shift()
    if (next === undefined) {
      if (this.held !== undefined && !this.isNeeded()) this.end("release")
      return
    }
    this.isBusy = true
    if (this.held !== undefined) return next.onTaken(Result.succeed(this.turn(this.held)))
    this.pool(
      (taken) => {
        this.refusal = undefined
        this.held = Result.getOrUndefined(taken)
        this.isBusy = Result.isSuccess(taken)
        next.onTaken(Result.map(taken, (session) => this.turn(session)))
        this.settle()
      },
      () => true,
      (cause) => {
        this.refusal = cause
        next.onRefused?.(cause)
      }
    )
  }

  private end(how: "drop" | "release"): void {
    this.held?.[how]()
    this.held = undefined
  }

  private turn(session: Session): Session {
    let [isOver, isBroken] = [false, false]
    const end = (how: "drop" | "release" | undefined): void => {
      if (isOver) return
      isOver = true
      if (how !== undefined) this.end(how)
      this.isBusy = false
      queueMicrotask(() => this.settle())
    }
    return {
      query: (query, values, done) =>
        session.query(query, values, (result) => {
          isBroken = Result.isFailure(result) && !isSqlState(codeOf(result.failure))
          done(result)
        }),
      release: () => end(isBroken ? "release" : undefined),
      drop: () => end("drop")
    }
  }
}

const known = new WeakMap<SqlClient, Access>()

export const accessOf = (sql: SqlClient): Access => {
  if (!known.has(sql)) {
    redirectReserve(sql)
    known.set(sql, new Access(sql))
  }
  return known.get(sql)!
}
