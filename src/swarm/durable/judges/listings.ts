/** The law of inspection: the listings of an idle store show the states and the reminders of the chains. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../durable/DurableActor.js"
import * as DurableActors from "../../../durable/DurableActors.js"
import type { Types } from "../messages.js"
import { isDeletion, nameOf } from "../Script.js"
import type { Chains } from "./Chains.js"

/** Returns the first difference. The actors without `onWake` must have no reminder left. */
export const misreport = (
  chains: Chains,
  types: Types
): Effect.Effect<string | undefined, never, DurableActors.DurableActors> =>
  Effect.gen(function*() {
    const ids = [...yield* Stream.runCollect(DurableActors.ids(types.Cell))]
    for (const [cell, chain] of chains.byCell) {
      if (cell.type !== "Cell") continue
      const last = chain.at(-1)
      const state = last === undefined || last.operation.actions.some(isDeletion) ? undefined : last.id
      const json = Option.getOrUndefined(yield* DurableActor.stateJson(yield* types.refTo(cell)))
      if ((json && JSON.parse(json).last) !== state) return `${nameOf(cell)} has the state ${json}, and not ${state}`
      const times = ids.filter((id) => id === cell.id).length
      if (times !== (state === undefined ? 0 : 1)) return `${nameOf(cell)} is listed ${times} times`
    }
    const reminders = [...yield* Stream.runCollect(DurableActors.reminders)]
    const other = reminders.find(({ type }) => !["Sentinel", "Shelf", "Board"].includes(type))
    return other && `the reminder ${other.name} of ${other.id} is listed`
  }).pipe(Effect.catchAll((error) => Effect.succeed(error.message)))
