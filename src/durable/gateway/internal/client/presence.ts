/** The two faces of an `Attendance`: one for Effect, and a store. */
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { GatewayRefused } from "../../../../actor/declare/internal/errors.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { sliding } from "../../../../fibers/Streams.js"
import { type Attendance, nobody, type Roll } from "./Attendance.js"
import { Cell } from "./Cell.js"
import type { Presence, PresenceSnapshot, PresenceStore } from "./types.js"

/** The stream ends with the Scope or with the client. */
export const presenceOf = (attendance: Attendance): Effect.Effect<Presence<unknown>, never, Scope> =>
  Effect.gen(function*() {
    const { roll } = attendance
    const isOver = new Cell(false)
    const end = Effect.sync(() => isOver.set(true))
    yield* Effect.addFinalizer(() => end)
    yield* Microtask.forkScoped(Effect.interruptible(Effect.andThen(attendance.run, end)))

    const rolls = sliding<Roll>(1, (push, finish) => {
      push(roll.getSnapshot())
      if (isOver.getSnapshot()) finish()
      const removals = [roll.subscribe(push), isOver.subscribe(finish)]
      return () => removals.forEach((remove) => remove())
    })
    return {
      entries: Stream.mapEffect(
        rolls,
        ({ entries, error }) => error?._tag === "GatewayRefused" ? Effect.fail(error) : Effect.succeed(entries)
      ),
      set: (value) =>
        Effect.suspend(() => {
          const error = attendance.set(value)
          return error === undefined ? Effect.void : Effect.fail(error)
        })
    }
  })

/** A store whose entry several components share. */
export interface SharedPresence<A> extends PresenceStore<A> {
  /** Like `set`, until the function that it returns is called. The entry then has the latest other value, or ends. */
  readonly hold: (value: A) => () => void
}

/** What a store needs from its client. */
interface Owner {
  /** Runs an Effect until the function that it returns is called. */
  readonly start: (task: Effect.Effect<void>, onError: (error: Error) => void) => () => void
  /** Keeps a store, and so its value and whether it has opened, from the garbage collector. */
  readonly keep: (store: object) => void
}

/** The cache of stores is weak, and a running attendance alone must keep its store in it. */
const stores = new WeakMap<Attendance, object>()

export const presenceStoreOf = (attendance: Attendance, { keep, start }: Owner): SharedPresence<unknown> => {
  /** The value of `set` and those of `hold`, the latest last. */
  const values = new Map<object, unknown>()
  /** Why the latest value was refused. */
  let refusal: GatewayRefused | undefined
  /** Why the attendance has ended. */
  let failure: Error | undefined
  let stop: (() => void) | undefined
  /** A `set` after the last listener has left, as from a late timer, must not list the client again. */
  let hasOpened = false
  /** Removes the listener that stands in from the first `set` until the first real one. */
  let removeStandIn = constVoid

  const show = (): void => {
    const roll = attendance.roll.getSnapshot()
    if (failure !== undefined) cell.set({ entries: nobody.entries, error: failure })
    else cell.set(refusal === undefined ? roll : { ...roll, error: refusal })
  }
  const attend = (): void => {
    stop?.()
    stop = start(attendance.run, (error) => {
      failure = error
      show()
    })
  }
  const cell: Cell<PresenceSnapshot<unknown>> = new Cell<PresenceSnapshot<unknown>>(nobody, () => {
    const remove = attendance.roll.subscribe(show)
    hasOpened = true
    keep(store)
    attend()
    return () => {
      stop?.()
      remove()
      stop = refusal = failure = undefined
      attendance.reset()
      show()
    }
  })

  const offer = (value: unknown): void => {
    const before = refusal
    refusal = attendance.set(value)
    if (refusal !== before) show()
  }
  const put = (holder: object, value: unknown): void => {
    values.delete(holder)
    values.set(holder, value)
    offer(value)
  }
  const settle = (): void => {
    if (values.size > 0) return offer([...values.values()].at(-1))
    refusal = undefined
    // a gateway ends an entry only with its stream
    if (attendance.unset() && stop !== undefined && failure === undefined) attend()
    show()
  }

  const store: SharedPresence<unknown> = {
    getSnapshot: cell.getSnapshot,
    subscribe: (listener) => {
      const remove = cell.subscribe(listener)
      removeStandIn()
      removeStandIn = constVoid
      return remove
    },
    set: (value) => {
      keep(store)
      put(store, value)
      if (!hasOpened) removeStandIn = cell.subscribe(constVoid)
    },
    hold: (value) => {
      const holder = {}
      put(holder, value)
      return () => {
        values.delete(holder)
        // a component that holds its next value at once stays listed
        queueMicrotask(settle)
      }
    }
  }
  stores.set(attendance, store)
  return store
}
