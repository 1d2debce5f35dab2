/**
 * Settings of V8's garbage collector for the process of a node.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks"
import { getHeapStatistics, setFlagsFromString } from "node:v8"

/**
 * After a major collection, the heap may grow by this part of the live objects. On a machine with much memory V8 lets it
 * grow up to four times, and the node would hold more garbage than data.
 */
const leanPercent = 50

/**
 * Buffers count as growth. So a node with a small heap that reads or receives a large state would be collected several
 * times a second. Then its heap may grow by this size, until the collections are rare again.
 */
const roomBytes = 128_000_000
const frequentMillis = 500
const rareMillis = 5_000

/** Decides how much the heap may grow, from the times of the major collections. */
export class Growth {
  private last = -Infinity
  private isBusy = false

  /** Returns the percentage after a major collection at `now` that left `liveBytes`. */
  collected(now: number, liveBytes: number): number {
    this.isBusy = now - this.last < (this.isBusy ? rareMillis : frequentMillis)
    this.last = now
    return this.isBusy ? Math.max(leanPercent, Math.round(100 * roomBytes / liveBytes)) : leanPercent
  }
}

const grow = (percent: number): void => setFlagsFromString(`--heap-growing-percent=${percent}`)

const isMajor = (entry: PerformanceEntry): boolean =>
  (entry as { readonly detail?: { readonly kind: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR

/**
 * Controls the growth of the heap while the Scope is open.
 *
 * It also lets every object begin in the young generation. While a store is filled, V8 sees that most objects of the
 * same kind stay, and creates all further ones in the old generation, those of short requests too. Only a major
 * collection removes them there, and a put to a million keys took 1.5 times the CPU time.
 */
export const tune: Effect.Effect<void, never, Scope.Scope> = Effect.asVoid(Effect.acquireRelease(
  Effect.sync(() => {
    setFlagsFromString("--no-allocation-site-pretenuring")
    grow(leanPercent)
    const growth = new Growth()
    const observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        if (isMajor(entry)) grow(growth.collected(entry.startTime, getHeapStatistics().used_heap_size))
      }
    })
    observer.observe({ entryTypes: ["gc"] })
    return observer
  }),
  (observer) => Effect.sync(() => observer.disconnect())
))
