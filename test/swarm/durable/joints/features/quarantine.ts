/** The quarantine. One send or job of a run kills each process that begins it, until the operator has seen its dead letter. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../../src/actor/Actor.js"
import type { Process } from "../../../../../src/lab/testing/internal/Process.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Plan, type Step } from "../Plan.js"

class PoisonedWork extends Actor.Message("PoisonedWork", { plan: Schema.Int, cause: Schema.Int }) {}

/** Poison may cost this many processes. Each other disturbance may make the count begin again. */
const maxDeaths = 8

const begin = ({ design, fleet, history, script, stage }: Run): Part => {
  const model = new Model<Plan, Step>("never")
  let poison: Plan | undefined
  /** For each killed process, the number of the last step that had begun. */
  const deaths: Array<number> = []
  const strike = (plan: Plan, process: Process): void => {
    if (!plan.isBroken || process.state === "ended") return
    const others = history.episodes.filter(({ actor, kind }) => kind !== "full store" || !actor).length - deaths.length
    if (deaths.push(history.clock) > maxDeaths + 3 * others) {
      stage.violation("poison is quarantined", `${describe(plan)} has ended ${deaths.length} processes`)
    }
    fleet.kill(process, stage.draws.size(5, design.tempo))
  }
  const store = (next: Plan): Action => ({
    text: `store the poison of plan ${next.id}`,
    changes: "other",
    perform: ({ release, self, step }) =>
      next.way === "send"
        ? self.send(release.type, next.actor, release.messageOf(next.id, step.id))
        : self.run(new PoisonedWork({ plan: next.id, cause: step.id })),
    expect: (step) => void model.draft.set(next, step)
  })
  return {
    model,
    // it joins the first call, so that most disturbances come while it is under way
    prepare: (plan) => {
      if (poison !== undefined || design.isRepeated || plan.way === "ask") return
      const next = poison = script.plain(plan.actor, script.draws.pick(["send", "job"]), plan)
      next.isBroken = next.mayDie = true
      if (next.way === "send") next.actions.push({ text: "poison", perform: ({ process }) => strike(next, process) })
      plan.actions.push(store(next))
    },
    jobsAt: ({ process, release }) => ({
      PoisonedWork: ({ cause, plan }: PoisonedWork) =>
        Effect.sync(() => {
          strike(script.plans[plan]!, process)
          return release.messageOf(plan, cause)
        })
    }),
    *missing(replay) {
      const isStored = poison !== undefined && model.after(replay.lastOf(poison.actor)).has(poison)
      if (isStored && replay.stepOf(poison!) === undefined) yield `${describe(poison!)} has not arrived`
    },
    *judge() {
      for (const { cause, plan } of history.deadLetters) {
        if ((plan === poison) === cause.includes("quarantined")) continue
        yield ["only poison is quarantined", `${describe(plan)} is a dead letter: ${cause}`]
      }
    },
    isInUse: ({ actor, after }, replay) =>
      poison?.actor === actor && (deaths[0] ?? Infinity) < after.id && after.id <= (replay.stepOf(poison)?.id ?? 0)
  }
}

export const quarantine: Feature = {
  name: "quarantine",
  share: 0.08,
  laws: {
    "crash": "Poison ends a bounded number of processes, and no innocent message becomes a dead letter.",
    "handover": "Poison is still found if its partition moves in order between two losses.",
    "sleep": "Poison stays quarantined while its actor sleeps and wakes.",
    "deletion": "The deletion of its actor neither loses poison nor frees it.",
    "pause": "Poison waits with its paused actor, and is still found afterwards.",
    "retry": "Repaired poison runs when it is resent, and takes effect once.",
    "deploy": "The new release continues to isolate the poison.",
    "rollback": "The earlier release continues to isolate the poison.",
    "restore": "Poison in a backup is quarantined in the restored store, and is not lost.",
    "full store": "Poison whose dead letter finds no room is not lost.",
    "slow commit": "Poison is still found when the marks of its attempts commit slowly."
  },
  declare: () => ({ jobs: [PoisonedWork] }),
  begin
}
