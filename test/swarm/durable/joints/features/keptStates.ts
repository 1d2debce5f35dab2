/** The judge of kept states: a value of the later release that the first one cannot carry must be in a saved copy. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { Loss, Run } from "../Feature.js"
import type { Step } from "../Plan.js"

const holds = ({ collection, json = "" }: DurableActors.KeptState, loss: Loss): boolean =>
  collection === loss.collection && new RegExp(`"${loss.field}":${loss.value}\\b`).test(json)

/**
 * Lists the copies, and returns whether that has succeeded. A deletion may remove the earlier copies of its actor, so
 * `run.losses` forgets those. `unseenAfter` returns the values for which a deletion must itself save a copy, which stays.
 */
export const judgeCopies = (run: Run, unseenAfter: (step: Step | undefined) => ReadonlyArray<Loss>) =>
  Effect.gen(function*() {
    const { design, fleet, history, losses, stage: { count, draws } } = run
    const judge = history.look()
    const listed = yield* fleet.at(
      draws.pick(fleet.hosts),
      ({ type }) => Effect.option(Stream.runCollect(DurableActors.keptStates(type)))
    )
    const found = Option.getOrUndefined(Option.flatten(listed))
    if (found === undefined) return false
    judge(function*(replay, window) {
      for (const actor of design.actors) {
        const [first, ...later] = replay.during(actor, window)
        const ofDeletions = replay.stepsAt(actor).flatMap(({ id, outcome, plan, release }, i, steps) =>
          id <= (first?.id ?? 0) && plan.deletes && outcome === "success" && release === 1
            ? unseenAfter(steps[i - 1])
            : []
        )
        const steady = [...losses.after(first).keys()].filter((loss) => later.every((s) => losses.after(s).has(loss)))
        const copies = [...found].filter(({ id }) => id === actor)
        for (const loss of [...steady.filter(({ isOptional }) => !isOptional), ...ofDeletions]) {
          count("a lost value needs a copy")
          if (copies.some((copy) => holds(copy, loss))) continue
          const detail = `${actor} has lost ${JSON.stringify(loss)}, and has the copies ${copies.map((c) => c.json)}`
          yield ["a value that cannot be carried is kept", detail]
        }
      }
    })
    return true
  })

export const rareEvents = ["a lost value needs a copy"]
