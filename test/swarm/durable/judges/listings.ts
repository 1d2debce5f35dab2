/** The law of inspection: the listings of an idle store show the states and the reminders of the replay. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Cells } from "../Cells.js"
import { stampAfter } from "../joints/Plan.js"
import type { Replay } from "../joints/Replay.js"

/** Returns the first difference. Only the sentinels may have a reminder left. */
export const misreport = (
  { plans: { everyActor, sentinels }, release }: Cells,
  replay: Replay
): Effect.Effect<string | undefined, never, DurableActors.DurableActors> =>
  Effect.gen(function*() {
    const ids = [...yield* Stream.runCollect(DurableActors.ids(release.type))]
    for (const actor of everyActor.filter((one) => !sentinels.includes(one))) {
      const state = stampAfter(replay.lastOf(actor)) || undefined
      const json = Option.getOrUndefined(yield* DurableActor.stateJson(yield* DurableActor.ref(release.type, actor)))
      if ((json && JSON.parse(json).last) !== state) return `${actor} has the state ${json}, and not ${state}`
      const times = ids.filter((id) => id === actor).length
      if (times !== (state === undefined ? 0 : 1)) return `${actor} is listed ${times} times`
    }
    const reminders = [...yield* Stream.runCollect(DurableActors.reminders)]
    const other = reminders.find(({ id, type }) => !sentinels.includes(id) && !["Shelf", "Board"].includes(type))
    return other && `the reminder ${other.name} of ${other.id} is listed`
  }).pipe(Effect.catch((error) => Effect.succeed(error.message)))
