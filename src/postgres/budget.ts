/**
 * All connections of a node. Its services divide one number of them, so the node never has more.
 *
 * ```
 * 1  heartbeats and renewals of leases
 * 1  the shared log, which also renews the locks       only if the node has a log
 * 1  LISTEN, and the packets of the network            only if the node has a log or this network
 * the rest, in common: commits, reads, backups and the start
 * ```
 * The heartbeats and the log also take a common connection, if that is free before their own. Nothing takes theirs.
 * Only a backup keeps a connection while it waits for something else, and backups always leave one. So no wait is circular.
 * A node without a log can do with two connections. It then listens on that of the heartbeats, and takes no backups.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { SqlError } from "effect/sql/SqlError"
import { type Done, sqlError } from "./client.js"
import type { Link } from "./Link.js"
import type { Pool } from "./Pool.js"
import { type Budget, type Driver, openPool, type Pooled, type Session, type Sessions } from "./sessions.js"

export interface Demand {
  readonly connections: number
  readonly hasLog: boolean
  readonly listens: boolean
}

/** A node with a log has three reserved connections, and a common one each for the commits and for a backup. */
export const leastConnections = ({ hasLog }: Demand): number => hasLog ? 5 : 2

const hasOwnListener = ({ connections, listens }: Demand): boolean => listens && connections > 2

const reservedOf = (demand: Demand): number => 1 + Number(demand.hasLog) + Number(hasOwnListener(demand))

/** A reserved connection stays open, because the application may have taken the server's last one by its next use. */
const reserved = { max: 1, idleMillis: Infinity }

/** The connections open on demand, and close with the Scope. */
export const budgetOf = (driver: Driver, demand: Demand): Effect.Effect<Budget, never, Scope.Scope> =>
  Effect.gen(function*() {
    const size = demand.connections - reservedOf(demand)
    const abandoned = new Abandoned()
    const common = yield* openPool(driver, undefined, { max: size }, abandoned.keep)
    const log = yield* openPool(driver, common.sessions, reserved, abandoned.keep)
    const beats = yield* openPool(driver, common.sessions, reserved, abandoned.forgetAll)
    const listener = hasOwnListener(demand) ? yield* openPool(driver, undefined, reserved) : beats
    for (const { pool } of [common, log]) abandoned.watch(pool)

    const heartbeats = ownOrCommon(beats, common)
    return {
      common,
      heartbeats,
      views: (...all) => beats.pool.hasWaiters ? common.sessions(...all) : heartbeats(...all),
      log: ownOrCommon(log, common),
      listener,
      backup: Effect.as(admitting(size - 1), common.sessions)
    }
  })

/** While the own connection is in use, the caller gets whichever is free first. */
const ownOrCommon = (own: Pooled, common: Pooled): Sessions => (onTaken, isWanted, onRefused) => {
  if (!own.pool.isExhausted) return own.sessions(onTaken, isWanted, onRefused)

  let isAnswered = false
  const answer: Done<Session> = (taken) => {
    if (isAnswered) return Result.getOrUndefined(taken)?.release()
    isAnswered = true
    onTaken(taken)
  }
  const isStillWanted = () => !isAnswered && isWanted()
  own.sessions(answer, isStillWanted, onRefused)
  common.sessions((taken) => Result.isSuccess(taken) ? answer(taken) : undefined, isStillWanted)
}

const admitting = (most: number): Effect.Effect<void, SqlError, Scope.Scope> => {
  let count = 0
  const refusal = most === 0
    ? "this node has no connection for a backup; raise SYNOD_POSTGRES_CONNECTIONS, or use pg_dump"
    : `backups use all ${most} connections that this node has for them; ` +
      "wait until one has ended, or raise SYNOD_POSTGRES_CONNECTIONS"
  return Effect.asVoid(Effect.acquireRelease(
    Effect.suspend(() => count < most ? Effect.succeed(count++) : Effect.fail(sqlError(refusal))),
    () => Effect.sync(() => count--)
  ))
}

/** A broken route to the server closes no connection. */
const mostAbandonedMillis = 30_000

/**
 * The connections whose statements have timed out. A backend runs on until its statement ends, so its connection counts
 * until the server has closed it. Otherwise each timeout would add a backend to a server that is already slow.
 *
 * If a heartbeat times out too, the server may be gone. The node must then reach its successor, and waits for none of the
 * connections that it had at that moment.
 */
class Abandoned {
  private readonly pools: Array<Pool> = []
  private readonly waiting = new Set<Link>()
  private readonly distrusted = new WeakSet<Link>()

  watch(pool: Pool): void {
    this.pools.push(pool)
  }

  readonly keep = (link: Link): void => {
    if (!link.isOpen || this.distrusted.has(link)) return link.end()
    const timer = setTimeout(() => link.end(), mostAbandonedMillis).unref()
    this.waiting.add(link)
    void link.ended.then(() => {
      clearTimeout(timer)
      this.waiting.delete(link)
    })
    link.socket.end()
  }

  readonly forgetAll = (heartbeats: Link): void => {
    heartbeats.end()
    for (const { links } of this.pools) for (const link of links.keys()) this.distrusted.add(link)
    for (const link of this.waiting) link.end()
  }
}
