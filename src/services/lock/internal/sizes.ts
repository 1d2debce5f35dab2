/**
 * Refuses a request for a semaphore whose holders have given it another size. Each request carries its size, so the
 * larger one would admit more holders than the smaller one allows.
 *
 * The caller's node checks this, and not the machine. So old logs and members of earlier releases give the same results.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import { isReentrant, type State } from "../../../protocols/lock/index.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import type { LockClient } from "./client.js"
import type { Holding } from "./reentry.js"
import type { Ask, Restore } from "./request.js"

/** `withPermits` returns before its release is in the log. A holder at another node gets this long to disappear. */
const releaseMillis = 100

/** A holder that has given the semaphore another size. */
interface Conflict {
  readonly size: number
  readonly session: number
}

/** Looks among the holders that asked before the revision `before`. */
const conflictIn = (state: State, { mode, names }: Ask, before: number): Conflict | undefined => {
  for (const { at, requests, session } of state.locks.get(names[0]!)?.holds ?? []) {
    const other = requests.find((held) => !isReentrant(held.mode) && held.mode.limit !== mode.limit)
    if (other !== undefined && at < before) return { size: other.mode.limit, session }
  }
  return undefined
}

const refusal = ({ mode, names }: Ask, { size }: Conflict): Effect.Effect<never> =>
  Effect.die(
    new RangeError(
      `the semaphore ${JSON.stringify(names[0])} is held with ${size} permits in all, and this call gives it ` +
        `${mode.limit}; use the same size in every call, or another name for another size`
    )
  )

/** Acquires permits, unless the semaphore is held with another size before the request or at its grant. */
export const ofOneSize = (client: LockClient, restore: Restore, ask: Ask, acquire: Holding): Holding => {
  const look = (level: "stale" | "linearizable", before: number) =>
    client.port.machine.read((state) => conflictIn(state, ask, before), { level, timeout: ask.options.timeout })

  /** The local state may have a holder that has left. Without a majority, it is all that this node knows. */
  const check = (before: number) =>
    Effect.flatMap(Effect.orElseSucceed(look("stale", before), () => undefined), (seen) => {
      if (seen === undefined) return Effect.void
      const confirmed = Effect.gen(function*() {
        yield* Microtask.callback<void>((resume) => client.afterReleases(ask.names[0]!, () => resume(Effect.void)))
        const found = yield* look("linearizable", before)
        if (found === undefined || found.session === client.current?.id) return found
        yield* Effect.interruptible(
          Standstill.unlessStill<void>(Durations.sleep(releaseMillis), releaseMillis, undefined)
        )
        return yield* look("linearizable", before)
      })
      return Effect.flatMap(
        restore(Effect.orElseSucceed(confirmed, () => seen)),
        (conflict) => conflict === undefined ? Effect.void : refusal(ask, conflict)
      )
    })

  return Effect.tap(
    Effect.andThen(check(Infinity), acquire),
    ({ grants, release, visit }) =>
      Effect.onError(check(grants[0]!.at), () =>
        Effect.sync(() => {
          visit.left()
          release(() => {})
        }))
  )
}
