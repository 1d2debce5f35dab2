/**
 * The scenario of the joints, where features of durable actors meet disturbances. One type of actors uses all features in a
 * short, dense run, and each result is compared with a plain model.
 */
import * as Effect from "effect/Effect"
import * as Choice from "../../../../src/core/Choice.js"
import { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import { stagesOf } from "../stages.js"
import { handOverWhileBusy, rareEvents as ofHandovers } from "./busyHandover.js"
import { columns, handOver, rareEvents as ofColumns } from "./columns.js"
import { rareEvents as ofLetters } from "./deadLetters.js"
import { disturbances } from "./Disturbance.js"
import { features } from "./features.js"
import { rareEvents as ofCopies } from "./features/keptStates.js"
import { rareEvents as ofLocks } from "./features/locks.js"
import { rareEvents as ofTransactions } from "./features/transactions.js"
import { rareEvents as ofWorkflows } from "./features/workflows.js"
import type { History } from "./History.js"
import { describe } from "./Plan.js"
import { caller, designOf, drawSetting } from "./setting.js"
import { type Frame, Trial } from "./Trial.js"
import { getStuck, rareEvents as ofTroubles } from "./troubles.js"
import { rareEvents as ofVictim } from "./Victim.js"

/** The table of features against disturbances. */
export const cells = features.flatMap(({ laws, name: feature }) =>
  disturbances.map((disturbance) => ({ feature, disturbance, law: laws[disturbance] }))
)

export const rareEvents = [
  ...ofColumns,
  ...ofCopies,
  ...ofHandovers,
  ...ofLetters,
  ...ofLocks,
  ...ofTransactions,
  ...ofTroubles,
  ...ofVictim,
  ...ofWorkflows
]

export interface Focus {
  /** A row of the table. Most actions then use that feature. */
  readonly feature?: string | undefined
  /** A column of the table. Each round then has that disturbance, if it can. */
  readonly disturbance?: string | undefined
}

export const joints = (
  draws: Draws,
  observations: Observations,
  { disturbance, feature: focus }: Focus
): Effect.Effect<void> => {
  const design = designOf(draws)
  const seed = draws.fork("joints").between(0, 2 ** 30)
  const frameOf = (sleeps: boolean): Frame => {
    // a fork would continue its stream, and both runs of the metamorphic judge need the same draws
    const own = new Draws(Choice.random(seed))
    const [setting, healing] = [drawSetting(own.fork("setting"), design, sleeps, focus === "transactions"), {
      at: Infinity
    }]
    observations.tell(`the joints of durable actors on ${JSON.stringify({ ...design, ...setting })}`)
    // a round may have three rollouts of two hosts, and while the store is full, each stop may take all of its time
    const stopsMillis = design.hasBusyHandover ? 6 * setting.options.handoverTimeout : 0
    return {
      design,
      focus,
      healing,
      reach: observations.reach,
      stageOf: stagesOf(own, observations, setting, healing, 20_000 + 80 * design.tempo + stopsMillis)
    }
  }
  observations.used("joints")
  if (design.isReplicated) observations.used("joints: replicated store")
  else observations.used(`joints: ${design.reads} reads, foreign writes ${design.foreignWrites}`)
  if (!design.isRepeated) return Trial.perform(frameOf(true), (trial) => disturb(trial, disturbance))
  observations.used("joints: the same script twice")
  return Effect.gen(function*() {
    const [calm, restless]: [Calls, Calls] = [[], []]
    yield* Trial.perform(frameOf(false), (trial) => playInTurn(trial, false, calm))
    if (observations.violations.length > 0) return
    yield* Trial.perform(frameOf(true), (trial) => playInTurn(trial, true, restless))
    const difference = differenceOf(calm, restless)
    if (difference !== undefined) observations.violation("sleeps and handovers change no answer", difference)
  })
}

const disturb = (trial: Trial, wanted: string | undefined): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { run, run: { design, fleet, stage: { draws } } } = trial
    if (design.hasBusyHandover) yield* trial.within("calls end", handOverWhileBusy(run, trial.allParts))
    if (design.hasTrouble) yield* trial.within("calls end", getStuck(run))
    for (let left = draws.between(2, 3); left > 0; left--) {
      const possible = disturbances.filter((kind) => columns[kind].isPossible?.(trial.run) ?? true)
      // what concerns two releases needs a rollout first, and would otherwise be rare
      const rollouts = possible.filter((kind) => kind === "deploy" || kind === "rollback")
      const drawn = draws.pick(rollouts.length > 0 && draws.chance(0.15) ? rollouts : possible)
      const kind = possible.find((one) => one === wanted) ?? drawn
      if (kind === "rollback" && fleet.release === 1) {
        yield* trial.round("deploy")
        // no call is under way between two rounds, so the node that only calls loses no outcome
        if (draws.chance(0.5)) yield* trial.within("nodes stop", fleet.restart(caller, 1))
        left--
      }
      yield* trial.round(kind)
    }
  })

type Calls = History["calls"]

const callsInTurn = 24

/**
 * Makes one call after the other, and adds them to `answered`. The script has a random stream of its own, so both runs of
 * the metamorphic judge draw the same calls.
 */
const playInTurn = (trial: Trial, isRestless: boolean, answered: Calls): Effect.Effect<void> =>
  trial.within(
    "calls end",
    Effect.gen(function*() {
      const { design, history, script, stage: { draws, setting: { options: { sleepAfter = 0 } } } } = trial.run
      script.themes = ["deletion"]
      for (let i = 0; i < callsInTurn; i++) {
        const [use, last] = [trial.drawUse(script.draws.pick(design.actors)), history.steps.at(-1)]
        // a deleted actor that stays awake differs most easily from one that is loaded again
        const isDue = isRestless && last !== undefined && draws.chance(last.plan.deletes ? 0.6 : 0.15)
        if (!isDue) yield* use
        else if (sleepAfter > 0 && draws.chance(0.7)) yield* Effect.delay(use, sleepAfter + design.tempo / 4)
        else yield* together([handOver(trial.run, last), Effect.delay(use, draws.size(1, design.tempo))])
      }
      for (const actor of design.actors) yield* trial.run.clients.call(script.reading(actor, "ask"))
      for (const call of history.calls) answered.push(call)
    })
  )

const differenceOf = (expected: Calls, found: Calls): string | undefined => {
  for (const [i, { answer, plan }] of found.entries()) {
    const [own, other] = [answer?.seen.join(), expected[i]?.answer?.seen.join()]
    if (own !== other) return `${describe(plan)} gave ${own} with them, and ${other} without`
  }
  return undefined
}
