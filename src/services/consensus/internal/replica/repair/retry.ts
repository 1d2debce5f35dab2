/**
 * For work that uses a state after the read that returned it. If it meets damage, the node begins a repair, and a new
 * read waits for the repaired state.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { PageLost } from "../../../../../core/Pages.js"
import { defectsOf } from "../../../../../fibers/Causes.js"
import { StorageCorrupt } from "../../../../../storage/StorageError.js"

/** Repeats work that begins with a read. `forget` drops what it has kept of earlier states. */
export const rereading = <A, E>(work: Effect.Effect<A, E>, forget = () => {}, times = 2): Effect.Effect<A, E> =>
  times === 0 ? work : Effect.catchCause(work, (cause) => {
    const [defect] = defectsOf(cause)
    if (!(defect instanceof PageLost || defect instanceof StorageCorrupt)) return Effect.failCause(cause)
    forget()
    return rereading(work, forget, times - 1)
  })
