/**
 * Keeps the name of a node for one process. The name is the lease of a log without entries. Each holder saves its term as
 * the position of an empty snapshot, because an engine keeps the highest one.
 *
 * A campaign that waits proves nothing: the engine may be away. So a process gives up only when it sees a later term.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { keepCampaigning } from "./leadership.js"
import type { Leadership, Log } from "./types.js"

/** Different parts make different names, whatever they contain. */
export const nameOf = (...parts: ReadonlyArray<string>): string => JSON.stringify(parts)

const lookMillis = 1_000

/** The successor may have ended. A campaign then takes the name again during these looks. */
const confirmingLooks = 3

/** Takes the name again after each lost lease. Ends when another process has taken it instead. */
export const keepName = (log: Log, node: string, first: Leadership): Effect.Effect<void> =>
  Effect.suspend(() => {
    let [term, isHeld, looks] = [first.term, true, 0]
    const changed = new Microtask.Latch(true)
    const leads = (next: number): void => {
      isHeld = next > 0
      looks = 0
      if (isHeld) term = next
      changed.openUnsafe()
    }
    /** Returns whether another process has the name. */
    const look = Effect.gen(function*() {
      yield* changed.await
      if (isHeld) {
        const position = term
        yield* log.snapshot.save({ position, pieces: Stream.empty })
        if (isHeld && term === position) changed.closeUnsafe()
        return false
      }
      yield* Durations.sleep(lookMillis)
      const latest = Option.getOrUndefined(yield* log.snapshot.load)?.position ?? 0
      return !isHeld && latest > term && ++looks >= confirmingLooks
    }).pipe(Effect.catch(() => Effect.as(Durations.sleep(lookMillis), false)))
    return Effect.raceFirst(
      Effect.asVoid(Effect.repeat(look, { until: (isTaken) => isTaken })),
      Effect.andThen(Effect.map(first.lost, () => leads(0)), keepCampaigning(log, node, leads))
    )
  })
