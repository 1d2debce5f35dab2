/**
 * The metrics and spans of `DistributedLock` at its node. An update takes a few tens of nanoseconds. A span is created
 * only if it will be seen.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as Metrics from "../../../fibers/Metrics.js"
import type { LockGrant } from "./types.js"

/** From 0.1 ms to about 7 minutes. */
const seconds = Metric.exponentialBoundaries({ start: 0.0001, factor: 4, count: 12 })

const waiting = Metric.gauge("synod_lock_waiting", {
  description: "Requests of this node that are not granted yet."
})
const waits = Metric.histogram("synod_lock_wait_seconds", {
  boundaries: seconds,
  description: "From a request to its grant."
})
const holds = Metric.histogram("synod_lock_hold_seconds", {
  boundaries: seconds,
  description: "From a grant to its end."
})
const expired = Metric.counter("synod_lock_expired_sessions_total", {
  description: "Sessions that this node ended as their keeper, because their leases had run out.",
  incremental: true
})

export const countExpired = (metrics: Metrics.Recorder): void => metrics.update(expired, 1)

/** One request, from the call to the end. */
export class Visit {
  private readonly metrics = Metrics.recorder()
  private since: number
  private isWaiting = true

  constructor(private readonly now: () => number) {
    this.since = now()
    this.metrics.add(waiting, 1)
  }

  /** Milliseconds since the request was made, or since it was granted. */
  get elapsed(): number {
    return this.now() - this.since
  }

  /** The request was granted, or refused. */
  answered(isGranted: boolean): void {
    if (!this.isWaiting) return
    this.isWaiting = false
    this.metrics.add(waiting, -1)
    if (!isGranted) return
    this.metrics.update(waits, this.elapsed / 1_000)
    this.since = this.now()
  }

  left(): void {
    this.metrics.update(holds, this.elapsed / 1_000)
  }
}

const span = "synod.lock"

const about = (grants: ReadonlyArray<LockGrant>) => ({
  attributes: { name: grants.map(({ name }) => name).join(), token: grants.map(({ token }) => token).join() }
})

/** Whether a span would be seen. It costs more than a hand-over. */
const isTraced = (context: Context.Context<never>): boolean => {
  const parent = Context.getOption(context, Tracer.ParentSpan)
  return Option.isSome(parent) && parent.value.sampled
}

/** Runs an effect that holds a lock in its own span, if the caller's span is sampled. */
export const inSpan = <A, E, R>(
  caller: Tracer.AnySpan | undefined,
  held: Effect.Effect<A, E, R>,
  grants: ReadonlyArray<LockGrant>
): Effect.Effect<A, E, R> => caller?.sampled === true ? Effect.withSpan(held, span, about(grants)) : held

/** Releases a lock when the Scope closes, with a span until then if the caller's is sampled. */
export const heldScoped = (
  grants: ReadonlyArray<LockGrant>,
  release: Effect.Effect<void>
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.contextWith((context: Context.Context<Scope.Scope>) => {
    const releasing = Scope.addFinalizer(Context.get(context, Scope.Scope), release)
    return isTraced(context) ? Effect.andThen(Effect.makeSpanScoped(span, about(grants)), releasing) : releasing
  })
