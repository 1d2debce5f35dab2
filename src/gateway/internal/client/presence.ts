/** The two faces of an `Attendance`: one for Effect, and a store. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { GatewayRefused } from "../../../declare/internal/errors.js"
import { sliding } from "../../../edition/Streams.js"
import { type Attendance, nobody, type Roll } from "./Attendance.js"
import { Cell } from "./Cell.js"
import type { Presence, PresenceStore } from "./types.js"

/** The stream ends with the Scope or with the client. */
export const presenceOf = (attendance: Attendance): Effect.Effect<Presence<unknown>, never, Scope> =>
  Effect.gen(function*() {
    const { roll } = attendance
    const isOver = new Cell(false)
    const end = Effect.sync(() => isOver.set(true))
    yield* Effect.addFinalizer(() => end)
    yield* Effect.forkScoped(Effect.interruptible(Effect.zipRight(attendance.run, end)))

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

type Shown = ReturnType<PresenceStore<unknown>["getSnapshot"]>

const held = new WeakMap<Attendance, object>()

/** `start` runs an Effect until the function that it returns is called. */
export const presenceStoreOf = (
  attendance: Attendance,
  start: (task: Effect.Effect<void>, onError: (error: Error) => void) => () => void
): PresenceStore<unknown> => {
  /** Why the last `set` was refused. */
  let refusal: GatewayRefused | undefined
  const show = (): void => {
    const roll = attendance.roll.getSnapshot()
    cell.set(refusal === undefined ? roll : { ...roll, error: refusal })
  }
  const cell: Cell<Shown> = new Cell<Shown>(nobody, () => {
    const remove = attendance.roll.subscribe(show)
    const end = start(attendance.run, (error) => cell.set({ entries: [], error }))
    return () => {
      end()
      remove()
      refusal = undefined
      attendance.reset()
      show()
    }
  })
  const store: PresenceStore<unknown> = {
    getSnapshot: cell.getSnapshot,
    subscribe: (listener) => {
      // the cache of stores is weak, and a listener alone must keep this one in it
      held.set(attendance, store)
      return cell.subscribe(listener)
    },
    set: (value) => {
      const before = refusal
      refusal = attendance.set(value)
      if (refusal !== before) show()
    }
  }
  return store
}
