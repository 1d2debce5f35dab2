/**
 * Tasks sorted by due time. One fiber runs them on the Clock, so virtual time drives them too. Tasks with equal times
 * run in the order of insertion.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { Heap } from "../../../core/Heap.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { makeStopwatch } from "../../../time/Durations.js"

interface Entry {
  readonly due: number
  readonly sequence: number
  readonly run: () => void
}

export interface DelayQueue {
  readonly now: () => number
  /** Returns false if the queue is full. */
  readonly add: (due: number, run: () => void) => boolean
  /** Runs all due tasks. It is called before an immediate action that must not overtake them. */
  readonly flush: () => void
}

export const make = (capacity: number): Effect.Effect<DelayQueue, never, Scope.Scope> =>
  Effect.gen(function*() {
    const heap = new Heap<Entry>(before)
    let sequence = 0
    let wake: (() => void) | undefined
    const now = yield* makeStopwatch

    const flush = (): void => {
      while ((heap.peek()?.due ?? Infinity) <= now()) heap.pop()?.run()
    }
    const runDue = Effect.sync(() => {
      flush()
      return heap.peek()?.due
    })
    /** Waits until an earlier task arrives. The check and the registration are one step, so no wake-up is missed. */
    const changed = (until: number | undefined) =>
      Microtask.callback<void>((resume) => {
        if (heap.peek()?.due !== until) return resume(Effect.void)
        wake = () => resume(Effect.void)
      })
    const turn = Effect.flatMap(runDue, (due) =>
      due === undefined
        ? changed(due)
        : Effect.race(Effect.sleep(Math.max(0, due - now())), changed(due)))
    yield* Microtask.forkScoped(Microtask.forever(turn))

    return {
      now,
      flush,
      add: (due, run) => {
        if (heap.size >= capacity) return false
        const entry = { due, sequence: sequence++, run }
        heap.push(entry)
        if (heap.peek() === entry) {
          wake?.()
          wake = undefined
        }
        return true
      }
    }
  })

const before = (a: Entry, b: Entry): boolean => a.due < b.due || (a.due === b.due && a.sequence < b.sequence)
