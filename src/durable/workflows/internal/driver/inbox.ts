/**
 * Keeps an activity from beginning after an interruption that has committed in the SQL inbox. The actor handles its rows before
 * it stores the start of the activity, so the run finds the interruption before that start.
 */
import * as Effect from "effect/Effect"
import { briefMillis, deliverWaiting } from "../../../actors/internal/calls/deliverWaiting.js"
import { inboxOf } from "../../../actors/internal/calls/Inbox.js"
import { Execution } from "../execution/declaration.js"
import type { Question } from "../run/Questions.js"
import type { Move, Moves } from "./Moves.js"

/** The activities before which the rows have been delivered. */
const cleared = new WeakSet<Question>()

/** Returns undefined if the starts of these activities may be stored. An interruption does not stop compensations. */
export const takeRowsBefore = (moves: Moves, chosen: ReadonlyArray<Question>): Move | undefined => {
  const { isEnding, mode, setup: { actorId, engine, link, origin, place }, starts } = moves.run
  if (isEnding || mode.outside(inboxOf(origin.epoch.env)) === undefined) return undefined
  if (!chosen.some((one) => starts.lacks(one) && !cleared.has(one))) return undefined

  // the results of earlier activities must not wait long for their write
  const options = link.hasWrites ? { timeout: briefMillis } : {}
  const delivery = Effect.flatMap(engine.ground.node, (node) => deliverWaiting(node, Execution.name, actorId, options))
  return Effect.matchEffect(delivery, {
    onSuccess: () =>
      Effect.sync(() => {
        place.report(undefined)
        for (const one of chosen) cleared.add(one)
      }),
    onFailure: ({ detail }) => {
      place.report(detail)
      return moves.exchange() ?? moves.pause(briefMillis)
    }
  })
}
