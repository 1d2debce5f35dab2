/** The state of an actor, the Scopes of its steps, and `onWake`. The model has a counter, and whether the first wake has run. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Step } from "../Plan.js"
import { releaseWithMigration } from "../Specimen.js"

const begin = ({ design, fleet, history, script: { draws }, stage }: Run): Part => {
  const model = new Model<"count" | "prepared", number>("at the end of the step")
  const read: Action = {
    text: "read the state",
    perform: ({ release, state }) => [(state["count"] ?? 0) / release.unit, state["prepared"]],
    expect: () => [model.draft.get("count") ?? 0, model.draft.get("prepared")]
  }
  const add = (amount: number): Action => ({
    text: `add ${amount}`,
    changes: "state",
    perform: ({ release, state }) => void (state["count"] = (state["count"] ?? 0) + amount * release.unit),
    expect: () => void model.draft.set("count", (model.draft.get("count") ?? 0) + amount)
  })
  const prepare: Action = {
    text: "prepare",
    changes: "state",
    perform: ({ state }) => void (state["prepared"] = 1),
    expect: () => void model.draft.set("prepared", 1)
  }
  /** The resources of steps whose finalizers have not ended. */
  const resources = new Set<Step>()
  const acquire = (millis: number): Action => ({
    text: `acquire a resource that takes ${millis} ms to close`,
    perform: ({ step }) => {
      const isOver = ({ activation, outcome, plan, process }: Step) =>
        plan.actor === step.plan.actor && process === step.process &&
        (activation !== step.activation || outcome === "crash" || outcome === "failure")
      const open = [...resources].find(isOver)
      const close = () => Effect.map(Effect.sleep(millis), () => resources.delete(step))
      return Effect.as(Effect.acquireRelease(Effect.sync(() => resources.add(step)), close), open?.id)
    },
    // the actor does not continue before the finalizers of a failed step or of its last activation have ended
    expect: () => undefined
  })
  return {
    model,
    draw: () => [
      draws.chance(0.2) ? acquire(draws.size(1, design.tempo)) : draws.chance(0.5) ? read : add(draws.between(1, 9))
    ],
    wake: (_, isFirst) => isFirst ? [prepare] : [],
    inspect: () => [read],
    overwrite: () => [add(1)],
    probe: (actor) =>
      fleet.at(stage.draws.pick(fleet.hosts), (release) => {
        // an earlier release cannot read a converted state
        if (release.number < fleet.release && fleet.release === releaseWithMigration) return Effect.void
        const judge = history.look()
        const json = Effect.flatMap(DurableActor.ref(release.type, actor), DurableActor.stateJson)
        const look = Effect.map(json, (text) => {
          const count = (JSON.parse(Option.getOrElse(text, () => "{}")).count ?? 0) / release.unit
          judge(function*(replay, window) {
            const possible = replay.during(actor, window).map((step) => model.after(step).get("count") ?? 0)
            if (!possible.includes(count)) yield ["stateJson is not stale", `${actor} has ${count}, not ${possible}`]
          })
        })
        return Effect.ignore(look)
      }),
    *judge(replay) {
      // an actor whose `onWake` finds the store full serves without it
      if (!design.hasWake || history.has("full store")) return
      for (const actor of design.actors) {
        const steps = replay.stepsAt(actor)
        const early = steps.find((step, i) => step.plan.way !== "wake" && !model.after(steps[i - 1]).has("prepared"))
        if (early) yield ["onWake comes first", `step ${early.id} of ${describe(early.plan)} has come before it`]
      }
    },
    isInUse: ({ before }) => model.after(before).has("count")
  }
}

export const state: Feature = {
  name: "state",
  share: 1,
  laws: {
    "crash": "The next owner finds the state of the last committed step, and no answered step is lost.",
    "handover": "The next owner continues with the state of the last step.",
    "sleep": "The actor wakes with the state that it had, and `onWake` runs before its first message.",
    "deletion":
      "The next step finds the initial state, whatever the handler has returned, and `onWake` runs before it.",
    "pause": "No step begins until the resume, and a refused call has no effect.",
    "retry": "The crashed attempts have left nothing, even if they changed the state in place.",
    "deploy": "The new release reads the state, and a migration converts it exactly once.",
    "rollback": "The earlier release reads what the later one has written.",
    "restore": "The state is that of one moment, with each step that was answered before the backup.",
    "full store": "A refused step changes nothing, and reads are still answered.",
    "slow commit": "A step sees the state of the steps before it, although they are not durable yet."
  },
  declare: () => ({
    fields: ["count"],
    migrateState: (before) => before["count"] === undefined ? before : { ...before, count: 10 * before["count"] }
  }),
  begin
}
