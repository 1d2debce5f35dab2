/**
 * The part of the application's connection pool that background work may use: a semaphore with half as many permits as
 * the pool has connections. Without it, each running activity would wait in the pool's own queue, ahead of the next request.
 *
 * Permits are given in the order of arrival. Effect's semaphore would let a job that makes changes in a loop overtake all others.
 *
 * Work that has a permit never waits for a second one, because all holders might do so at once. It gets that permit above the
 * limit. This applies to a callback of `sql.afterCommit`, and to a forked fiber until the permit of its parent ends. An attempt that
 * has opened a stream or reserved a connection gets one spare permit for each, because any of its fibers may be the one that ends those.
 */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { type AnyFiber, interruptAll, serviceOf, withFiber } from "../../../actor/internal/fiber.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { secondsOf } from "../../actors/internal/runtime/Waits.js"
import { type Running, runningIn } from "./work.js"

/** A transaction that takes longer may hang, or wait for a lock that only a later one can free. */
const slowMillis = 2_000

/** Stands for one transaction or statement, and is completed when that gets its permit. */
type Ticket = Deferred.Deferred<void>

/** The permits, of any pool, within which a fiber runs or was forked. Each function tells whether its permit is still held. */
class EnclosingPermits
  extends Context.Service<EnclosingPermits, ReadonlyArray<() => boolean>>()("synod/SqlInbox/EnclosingPermits")
{}

const heldPermitsOf = (fiber: AnyFiber): ReadonlyArray<() => boolean> =>
  (serviceOf(fiber, EnclosingPermits) ?? []).filter((isHeld) => isHeld())

/** The timer has the clock of the node, which an activity may lack. */
const timerOf = ({ tasks }: Environment, millis: number, onLate: () => void) =>
  Effect.sync(() => tasks.run(Effect.map(Durations.sleep(millis), onLate)))

const stopTimer = (timer: AnyFiber | undefined) => interruptAll(timer === undefined ? [] : [timer])

/** Calls `onLate` if the effect takes longer than `millis`. */
const watched = <A, E, R>(env: Environment, effect: Effect.Effect<A, E, R>, millis: number, onLate: () => void) =>
  Effect.acquireUseRelease(timerOf(env, millis, onLate), () => effect, stopTimer)

const countOf = (tickets: ReadonlyMap<Ticket, object>, attempt: object): number =>
  [...tickets.values()].filter((one) => one === attempt).length

export class PoolShare {
  private readonly permits: number
  /** Each ticket has its attempt, if that is known. */
  private readonly waiting = new Map<Ticket, object | undefined>()
  private readonly reserved = new Map<Ticket, object>()
  private readonly spares = new Map<Ticket, object>()
  private readonly holding = new Set<Ticket>()
  private readonly slow = new Set<Ticket>()

  constructor(private readonly poolSize: number) {
    this.permits = Math.max(1, Math.floor(poolSize / 2))
  }

  /** Waits for a permit, and holds it until the transaction has ended. */
  withPermit<A, E, R>(env: Environment, transaction: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const use = (ticket: Ticket) =>
      withFiber((fiber) => {
        const held = heldPermitsOf(fiber)
        const work = Effect.provideService(transaction, EnclosingPermits, [...held, () => this.holding.has(ticket)])
        return Effect.andThen(
          this.enter(env, ticket, fiber),
          watched(env, work, slowMillis, () => this.noteSlow(ticket))
        )
      })
    return Effect.acquireUseRelease(Deferred.make<void>(), use, (ticket) => Effect.sync(() => this.leave(ticket)))
  }

  /** Waits for a permit, and holds it until the Scope closes. */
  reserve({ attempt, env }: Running): Effect.Effect<void, never, Scope.Scope> {
    const leave = (ticket: Ticket) => Effect.sync(() => this.leave(ticket))
    const hold = (ticket: Ticket) => {
      this.reserved.set(ticket, attempt)
      this.admit()
      return Effect.acquireRelease(timerOf(env, slowMillis, () => this.noteSlow(ticket)), stopTimer)
    }
    return Effect.flatMap(
      Effect.acquireRelease(Deferred.make<void>(), leave),
      (ticket) =>
        withFiber((fiber) => this.enter(env, ticket, fiber)).pipe(
          Effect.onInterrupt(() => leave(ticket)),
          Effect.flatMap(() => Effect.asVoid(hold(ticket)))
        )
    )
  }

  private enter(env: Environment, ticket: Ticket, fiber: AnyFiber): Effect.Effect<void> {
    if (heldPermitsOf(fiber).length > 0) this.holding.add(ticket)
    else this.waiting.set(ticket, runningIn(fiber)?.attempt)
    this.admit()
    return this.holding.has(ticket)
      ? Effect.void
      : watched(env, Microtask.awaitDeferred(ticket), env.settings.warnAfter, () => this.warn(env))
  }

  /** One slow transaction must not stop all others. So it brings a spare permit, unless that would be the last connection. */
  private get limit(): number {
    const hasSpare = this.slow.size > 0 && this.permits + 1 < this.poolSize
    return hasSpare ? this.permits + 1 : this.permits
  }

  private admit(): void {
    for (const [ticket, attempt] of this.waiting) {
      if (this.holding.size < this.limit) this.grant(ticket)
      else if (this.reserved.size === 0) return
      else if (attempt !== undefined && countOf(this.spares, attempt) < countOf(this.reserved, attempt)) {
        this.spares.set(ticket, attempt)
        this.grant(ticket)
      }
    }
  }

  private grant(ticket: Ticket): void {
    this.waiting.delete(ticket)
    this.holding.add(ticket)
    Deferred.doneUnsafe(ticket, Exit.void)
  }

  private noteSlow(ticket: Ticket): void {
    this.slow.add(ticket)
    this.admit()
  }

  private leave(ticket: Ticket): void {
    this.waiting.delete(ticket)
    this.holding.delete(ticket)
    this.reserved.delete(ticket)
    this.spares.delete(ticket)
    this.slow.delete(ticket)
    this.admit()
  }

  private warn({ settings, tasks }: Environment): void {
    const figures = `${this.waiting.size} waiting, one for ${secondsOf(settings.warnAfter)}`
    const advice = this.slow.size > 0
      ? `One has had its connection for more than ${secondsOf(slowMillis)}: see in pg_stat_activity what it waits for`
      : "To finish sooner, raise maxConnections of your PgClient, or add hosts"
    tasks.warn(
      "share of the pool",
      `statements of background work wait for a connection (${figures}). They use ${this.holding.size} of ${this.poolSize}, ` +
        `and leave the rest to your application. ${advice}`
    )
  }
}
